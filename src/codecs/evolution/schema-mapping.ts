import { addRelease, inferHistory } from '../schema-history/add-release.js';
import { ResolvedDefinition, rootIdentityOf, rootIdOf } from '../schema-history/resolved-definition.js';
import {
  findIdentity,
  hasName,
  nameOfId,
  numberedId,
  type Kind,
  type RootIdentity,
  type SchemaHistory,
  type SchemaRecord,
} from '../schema-history/schema-history.js';
import type { RowSchema, StoreSchema, TableSchema } from '../schema/store-schema.js';
import type { CurrentRowSchema, CurrentSchema, CurrentTableSchema } from './current-schema.js';
import { isTimersTable, withoutTimers } from '../schema/timers-schema.js';
import { systemTable } from '../schema/table-roles.js';

/** Keyed by the current schema first: stores share stored schemas, which must not keep any store alive. */
const mappings = new WeakMap<CurrentSchema, WeakMap<StoreSchema, { version: number; mapping: SchemaMapping }>>();

/** How the tables and event types of stored data correspond to those that are defined now. */
export class SchemaMapping {
  readonly written: StoreSchema;
  readonly current: CurrentSchema;
  readonly history: SchemaHistory;
  readonly #ofWriter: SchemaRecord;
  readonly #ofReader: SchemaRecord;
  readonly #defined = new Map<RootIdentity | undefined, CurrentRowSchema>();

  private constructor(written: StoreSchema, current: CurrentSchema) {
    this.written = written;
    this.current = current;
    // If the reader has no schema history, build one from two releases: the writer's and the reader's.
    this.#ofReader =
      current.releases?.of(current) ?? addRelease(inferHistory([written]), { ...current, prefersOwnNames: true });
    this.history = this.#ofReader.history;
    this.#ofWriter = { ids: {}, release: -1, ...written.record, history: this.history };
    const recorded = { tables: withoutTimers(current.tables), events: current.events ?? [] };
    for (const kind of ['tables', 'events'] as const)
      for (const one of recorded[kind]) this.#defined.set(rootIdentityOf(one.name, kind, this.#ofReader), one);
  }

  /** @throws `SchemaIncompatible` if this release is incompatible with the schema history of the data */
  static of(written: StoreSchema, current: CurrentSchema): SchemaMapping {
    current.releases?.learn(written);
    const version = current.releases?.version ?? 0;
    const byWritten = mappings.getOrInsertComputed(current, () => new WeakMap());
    const known = byWritten.get(written);
    if (known?.version === version) return known.mapping;
    const mapping = new SchemaMapping(written, current);
    byWritten.set(written, { version, mapping });
    return mapping;
  }

  /** Returns the current table for the name of a stored table, following renames. */
  tableOf(stored: string): CurrentTableSchema | undefined {
    if (this.written.tables.some((table) => table.name === stored && isTimersTable(table)))
      return this.current.tables.find(({ name }) => name === stored);
    return this.#defined.get(this.identityOf('tables', stored)) as CurrentTableSchema | undefined;
  }

  eventOf(stored: string): CurrentRowSchema | undefined {
    return this.#defined.get(this.identityOf('events', stored));
  }

  /** Returns the stored definition that corresponds to a current table or event type. */
  storedAs(now: CurrentRowSchema): RowSchema | undefined {
    const kind = kindOf(now);
    return this.written[kind]?.find(({ name }) => this.#defined.get(this.identityOf(kind, name)) === now);
  }

  /** The event type with an id. */
  eventWithId(id: string): CurrentRowSchema | undefined {
    return this.#defined.get(findIdentity(this.history.events, id));
  }

  /** True if migration steps may convert stored events, in batches or in rows. */
  get hasEventSteps(): boolean {
    const stored = new Map(this.written.events?.map(({ name, version }) => [this.eventOf(name), version]));
    // Rows can have events of a type that their writer did not define.
    const unknown = this.written.tables.some(systemTable) ? 1 : Infinity;
    return this.current.events?.some((now) => (stored.get(now) ?? unknown) < now.version) === true;
  }

  identityOf(kind: Kind, stored: string): RootIdentity | undefined {
    return rootIdentityOf(stored, kind, this.#ofWriter);
  }

  /** A table's first id, which is the same under all names that the table has had. */
  firstIdOf(stored: string): string {
    return this.identityOf('tables', stored)?.ids[0] ?? this.storedId('tables', stored);
  }

  isDropped(kind: Kind, stored: string): boolean {
    return this.identityOf(kind, stored)?.dropped !== undefined;
  }

  storedId(kind: Kind, stored: string): string {
    return rootIdOf(stored, kind, this.#ofWriter.ids);
  }

  /** Returns a name for storing an undefined table or event type, which collides with no defined name. */
  spareName(kind: Kind, id: string): string {
    const own = findIdentity(this.history[kind], id);
    const isTaken = id === nameOfId(id) && this.history[kind].some((other) => other !== own && hasName(other, id));
    const isOfTimers = kind === 'tables' && this.current.tables.find(isTimersTable)?.name === id;
    return isTaken || isOfTimers ? numberedId(id, 1) : id;
  }

  asWritten(stored: RowSchema | TableSchema): ResolvedDefinition {
    return ResolvedDefinition.of(stored, kindOf(stored), this.#ofWriter);
  }

  asDefined(now: RowSchema | TableSchema): ResolvedDefinition {
    return ResolvedDefinition.of(now, kindOf(now), this.#ofReader);
  }
}

function kindOf(definition: RowSchema | TableSchema): Kind {
  return 'primaryKey' in definition ? 'tables' : 'events';
}
