import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { storedEventOf } from '../../codecs/evolution/event-rows.js';
import type { EventOrigin } from '../../codecs/evolution/migration-steps.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { toIds } from '../../codecs/evolution/to-ids.js';
import { isOmitted, unknownValuesOf } from '../../codecs/evolution/unknown-values.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import type { Identity, Kind } from '../../codecs/schema-history/schema-history.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { RowSchema, StoreSchema } from '../../codecs/schema/store-schema.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { withUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../log/format/schema-notes.js';
import {
  decodeSnapshot,
  readSnapshotHeader,
  verifyChecksum,
  type SnapshotFile,
} from '../../log/format/snapshot-decoder.js';
import { snapshotSchema } from '../../log/format/stored-schemas.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { NO_ROWS } from '../../snapshots/snapshot-loader.js';
import { LostValues } from './lost-values.js';
import { stepProbe } from './step-probe.js';
import { isDefined, type UnaccountedName } from './stored-names.js';

/** Looks at one stored row, or at the data of one stored event. */
type Visit = (row: Row, origin?: EventOrigin) => void;

/** Finds out which names have stored data that no step converts. It ends as soon as that is known of all. */
export class NameSearch {
  readonly #names: readonly UnaccountedName[];
  readonly #current: CurrentSchema;
  /** The names that are still in doubt. A field that a step gets is so until the step uses it for some row. */
  readonly #left: Set<UnaccountedName>;
  readonly #stored = new Set<UnaccountedName>();
  readonly #lost = new LostValues();

  constructor(names: readonly UnaccountedName[], current: CurrentSchema) {
    this.#names = names;
    this.#current = current;
    this.#left = new Set(names);
  }

  get found(): readonly UnaccountedName[] {
    return this.#names.flatMap((one): readonly UnaccountedName[] => {
      if (isDefined(one)) return this.#lost.fieldsOf(one).map((field) => ({ ...one, field }));
      return this.#stored.has(one) && (one.problem !== 'unused' || this.#left.has(one)) ? [one] : [];
    });
  }

  /** Searches the newest snapshot and the retained batches. @throws (rejects) `Damaged` */
  async searchLog(log: ReadableLog, codec: ByteCodec): Promise<void> {
    try {
      const newest = this.#left.size > 0 ? await snapshotSchema(log) : undefined;
      if (newest !== undefined) {
        const file = readSnapshotHeader(await log.shelf.open(newest.offset), [json, codec]);
        for (const steps of [verifyChecksum(file), this.searchSnapshot(file)])
          for await (const _ of inSlices(steps, SLICE_MS, platform));
      }
      if (this.#left.size > 0 && log.floor <= log.head) await this.#searchBatches(log, codec);
    } catch (error) {
      throw toMemoirError(error, 'the log');
    }
  }

  *searchSnapshot(file: SnapshotFile): Generator<undefined> {
    const { tables } = this.#visitsOf(file.schema);
    if (tables.size === 0) return;
    const steps = decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), {
      ...NO_ROWS,
      wants: ({ table }) => tables.has(table!),
      row: (row, { table }) => tables.get(table!)?.(row),
    });
    while (this.#left.size > 0 && steps.next().done !== true) yield;
  }

  /** Searches the rows of a running store, which has the schema `written`. */
  *searchRows(written: StoreSchema, engine: Engine): Generator<undefined> {
    for (const [table, visit] of this.#visitsOf(written).tables) {
      const rows = engine.tables.get(table)?.rows ?? [];
      for (let slot = 0; slot < rows.length && this.#left.size > 0; slot++) {
        const row = rows.at(slot);
        if (row !== undefined) visit(row);
        yield;
      }
    }
  }

  async #searchBatches(log: ReadableLog, codec: ByteCodec): Promise<void> {
    const searches = new Map<string, (body: Uint8Array) => void>();
    for await (const { body, schema } of log.read(log.floor)) {
      searches.getOrInsertComputed(schema.fingerprint, () => this.#batchSearch(schema, codec))(body);
      if (this.#left.size === 0) return;
    }
  }

  #batchSearch({ notes }: WrittenSchema, codec: ByteCodec): (body: Uint8Array) => void {
    const written = schemaInNotes(notes);
    const { tables, events } = this.#visitsOf(written);
    if (tables.size + events.size === 0) return () => undefined;
    const decoder = new BatchDecoder(unconvertedReaders(codecOf(notes, codec), written));
    return (body) => {
      const batch = decoder.decode(body);
      for (const { type, data } of batch.events) events.get(type)?.(data, batch);
      for (const { table, before, after } of batch.changes)
        for (const row of [before, after]) if (row !== undefined) tables.get(table)?.(row);
    };
  }

  /** The visits for the tables and event types of a schema that can have one of the names. */
  #visitsOf(written: StoreSchema): Record<Kind, ReadonlyMap<string, Visit>> {
    const mapping = SchemaMapping.of(written, this.#current);
    const visitsOf = (kind: Kind, all: readonly RowSchema[] = []): Map<string, Visit> =>
      new Map(
        all.flatMap((one) => {
          const visit = this.#visitOf(mapping, kind, mapping.storedId(kind, one.name), mapping.asWritten(one));
          return visit === undefined ? [] : [[one.name, visit] as const];
        }),
      );
    const tables = visitsOf('tables', written.tables);
    if (this.#names.some(({ kind }) => kind === 'events'))
      for (const { name } of written.tables.filter(systemTable)) tables.set(name, this.#visitOfEventRows(mapping));
    return { tables, events: visitsOf('events', written.events) };
  }

  /** Timers, deliveries and streams as state keep events in rows. */
  #visitOfEventRows(mapping: SchemaMapping): Visit {
    const visits = new Map<string, Visit | undefined>();
    return (row) => {
      const { type, version, data } = withUnknownFields(row);
      if (typeof type !== 'string' || typeof version !== 'number' || !isPlainObject(data)) return;
      const visit = visits.getOrInsertComputed(`${version} ${type}`, () => {
        const { id, writer } = storedEventOf(mapping, { type, version });
        return this.#visitOf(mapping, 'events', id, writer);
      });
      visit?.(data, row as Row & EventOrigin);
    };
  }

  #visitOf(mapping: SchemaMapping, kind: Kind, id: string, writer: ResolvedDefinition): Visit | undefined {
    const all = [...this.#left].filter((one) => one.kind === kind && one.identities[0]!.ids.includes(id));
    if (all.length === 0) return undefined;
    const names = all.filter((one) => !isDefined(one));
    const defined = all.filter(isDefined);
    const findLost = defined.length === 0 ? undefined : this.#lost.visitOf(mapping, writer, defined);
    if (names.length === 0) return findLost;
    const withIds = toIds(writer);
    const given = names.filter(({ problem }) => problem === 'unused');
    const probes = new Map(given.map((name) => [name, stepProbe(mapping, writer, name)]));
    return (stored, origin) => {
      findLost?.(stored, origin);
      const row = withIds(stored, unknownValuesOf(stored));
      for (const name of names.filter((one) => this.#left.has(one))) {
        if (hasValue(row, name.identities.slice(1))) this.#stored.add(name);
        if (probes.get(name)?.(stored, origin) ?? this.#stored.has(name)) this.#left.delete(name);
      }
    };
  }
}

/** True if there is a value at the end of a path of fields. Lists, maps and recursive types are no part of a path. */
function hasValue(value: unknown, path: readonly Identity[]): boolean {
  if (value === undefined || isOmitted(value)) return false;
  const [field, ...rest] = path;
  if (field === undefined) return true;
  if (Array.isArray(value)) return value.some((item) => hasValue(item, path));
  if (!isPlainObject(value)) return false;
  if (field.ids.some((id) => hasValue(getOwn(value, id), rest))) return true;
  return Object.values(value).some((item) => hasValue(item, path));
}
