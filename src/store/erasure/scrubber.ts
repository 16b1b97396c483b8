import { EVENTS_TABLE } from '../../codecs/evolution/event-rows.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { copyPlain, setOwn } from '../../codecs/values/plain-data.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import {
  createBatch,
  kindOf,
  tupleOf,
  type AnyBatch,
  type AnyChange,
  type AnyEvent,
  type Meta,
} from '../../log/batch.js';
import type { TableState } from '../../projections/tables/table-state.js';
import { DELIVERIES_TABLE } from '../../txn/effects/outbox-tables.js';
import type { EventDefinitions } from '../../txn/emitted-events.js';
import type { StoreParts } from '../store-parts.js';
import { byteSearch, textOfKey, type ByteSearch } from './byte-search.js';
import type { ReplacementCheck } from './check-replacements.js';
import { erasesOf, isNamedIn, keyId, type ErasurePlan, type RowPatch } from './erasure-plan.js';
import { isKeyText } from './old-texts.js';
import { isDerivedIn } from './plan-erasure.js';
import { fieldsIn, TextReplacer, type IsField } from './text-replacer.js';

type Row = Readonly<Record<string, unknown>>;

/** How the names of stored rows correspond to those of the definitions. */
export interface StoredNames {
  /** The present name of a stored table; undefined if it is not defined. */
  readonly tableOf: (stored: string) => string | undefined;
  /** The stored name of a field. */
  readonly fieldIn: (stored: string, field: string) => string;
}

const SAME_NAMES: StoredNames = { tableOf: (stored) => stored, fieldIn: (_, field) => field };

/** Rows of other tables that are reported. */
const REMAINING_MAX = 1000;

/** Changes batches and rows as if the erased values had never been there. */
export class Scrubber {
  /** The batch that erases. Later ones are left as they are. */
  last = Infinity;
  /** The offsets of the batches that have changed. */
  readonly changed = new Set<number>();
  /** Rows of other tables that have one of the texts, by their keys. */
  readonly remaining = new Map<string, { readonly table: string; readonly key: unknown }>();
  /** False for encoded batches that certainly stay as they are. */
  readonly mayChange: ByteSearch;
  /** Set until it is certain that all replaced data are valid. */
  check: ReplacementCheck | undefined;
  readonly #plan: ErasurePlan;
  readonly #tables: StoreParts['engine']['tables'];
  readonly #isDerived: (table: string) => boolean;
  readonly #events: EventDefinitions;
  readonly #fields = new Map<Shape, IsField>();
  /** By table and `keyId`. */
  readonly #patches = new Map<string, Map<string, RowPatch>>();
  /** By table, the defaults of its fields. */
  readonly #defaults = new Map<string, ReadonlyMap<string, unknown>>();
  /** For all events, and for those about the erased row. */
  readonly #everywhere: TextReplacer;
  readonly #nearby: TextReplacer;
  /** Finds the key of that row. */
  readonly #keys: TextReplacer;

  constructor(plan: ErasurePlan, parts: Pick<StoreParts, 'projector' | 'settings' | 'engine'>) {
    const { tables } = parts.engine;
    this.#plan = plan;
    this.#tables = tables;
    this.#isDerived = isDerivedIn(parts);
    this.#events = parts.settings.events;
    const keysOfRows = plan.patches.map(({ table, key }) => textOfKey(tables.get(table)!, key));
    const searched = [...keysOfRows, ...plan.texts.map(({ old }) => old)];
    this.mayChange = searched.includes(undefined) ? () => true : byteSearch(searched as string[]);
    for (const patch of plan.patches) {
      const byKey = this.#patches.get(patch.table) ?? new Map<string, RowPatch>();
      this.#patches.set(patch.table, byKey.set(keyId(patch.table, patch.key), patch));
      this.#defaults.set(patch.table, defaultsOf(tables.get(patch.table)!));
    }
    const texts = plan.texts.map(({ old, by, isEverywhere }) => ({ pair: [old, by] as const, isEverywhere }));
    this.#everywhere = new TextReplacer(texts.filter((one) => one.isEverywhere).map(({ pair }) => pair));
    this.#nearby = new TextReplacer(texts.map(({ pair }) => pair));
    const keys = tupleOf(plan.patches[0].key).filter(isKeyText);
    this.#keys = new TextReplacer(keys.map((part) => [part, '']));
  }

  /** True if a name has an old value, such as that of an event stream. */
  isNamedAfter(name: string): boolean {
    return this.#everywhere.isIn(name);
  }

  /** Replaces the texts that are searched for everywhere. */
  withoutTexts<A>(value: A): A {
    return this.#everywhere.replace(value);
  }

  /** Returns the same batch if it has no erased value. */
  batch(batch: AnyBatch, names = SAME_NAMES): AnyBatch {
    if (batch.offset > this.last) return batch;
    const [target] = this.#plan.patches;
    const changes = mapChanged(batch.changes, (change) => this.#change(change, names));
    const inTable = batch.changes.filter(({ table }) => names.tableOf(table) === target.table);
    // A batch that changed others, too, may have their texts.
    const isOwn = inTable.length === 1 && this.#patchOf(target.table, inTable[0]!.key) === target;
    const events = mapChanged(batch.events, (event) => this.#event(event, isOwn));
    const meta = this.#meta(batch, isOwn);
    const isIdGone = batch.id !== undefined && this.isNamedAfter(batch.id);
    if (changes === batch.changes && events === batch.events && meta === batch.meta && !isIdGone) return batch;
    this.changed.add(batch.offset);
    const { id, hasGeneratedId } = isIdGone ? { id: undefined, hasGeneratedId: undefined } : batch;
    return createBatch({ ...batch, id, hasGeneratedId, changes, events, meta });
  }

  /** Returns the same row if it has no erased value, and undefined if it goes. */
  row(stored: string, key: unknown, row: Row, names = SAME_NAMES): Row | undefined {
    const table = names.tableOf(stored);
    if (table === undefined) {
      this.#report(stored, key, row);
      return row;
    }
    const patch = this.#patchOf(table, key);
    if (patch !== undefined && patch.fields === undefined) return undefined;
    const defaults = this.#defaults.get(table);
    const nameOf = (field: string): string => names.fieldIn(stored, field);
    const patched = patch === undefined ? row : patchedRow(row, patch, defaults!, nameOf);
    let scrubbed = patched;
    if (this.#isDerived(table)) {
      if (this.#everywhere.isIn(key)) return undefined;
      scrubbed = this.#everywhere.replace(patched, this.#fieldsOfRow(table, patched));
    } else this.#report(table, key, patched);
    if (scrubbed === row) return row;
    this.check?.row(table, row, scrubbed);
    keepUnknownFields(row, scrubbed);
    return scrubbed;
  }

  /** Takes note of a row that has one of the texts and stays as it is. */
  #report(table: string, key: unknown, row: Row): void {
    if (this.remaining.size < REMAINING_MAX && this.#everywhere.isIn(row))
      this.remaining.set(`${table} ${keyId(table, key)}`, { table, key });
  }

  #patchOf(table: string | undefined, key: unknown): RowPatch | undefined {
    const byKey = table === undefined ? undefined : this.#patches.get(table);
    return byKey?.get(keyId(table!, key));
  }

  #change(change: AnyChange, names: StoredNames): AnyChange | undefined {
    const { table, key } = change;
    const before = change.before && this.row(table, key, change.before, names);
    const after = change.after && this.row(table, key, change.after, names);
    if (before === change.before && after === change.after) return change;
    return before === undefined && after === undefined
      ? undefined
      : { table, key, kind: kindOf(before, after), before, after };
  }

  /** The texts to replace in data: all, if they are about the erased row. */
  #textsFor(data: unknown, isOwn: boolean, isField?: IsField): TextReplacer {
    const isAbout = isOwn || this.#everywhere.isIn(data, isField) || this.#keys.isIn(data, isField);
    return isAbout ? this.#nearby : this.#everywhere;
  }

  /** Undefined for an event type that the store does not define. */
  #fieldsOfEvent(type: string): IsField | undefined {
    const definition = this.#events.get(type) ?? [...this.#events.values()].find((one) => one.aliases.includes(type));
    return definition && this.#fieldsIn(definition.shape);
  }

  #fieldsOfRow(table: string, row: Row): IsField | undefined {
    if (table !== DELIVERIES_TABLE && table !== EVENTS_TABLE)
      return this.#fieldsIn(this.#tables.get(table)!.definition.shape);
    const ofEvent = this.#fieldsOfEvent(row['type'] as string);
    return ofEvent && ((name) => Object.hasOwn(row, name) || ofEvent(name));
  }

  #fieldsIn(shape: Shape): IsField {
    let fields = this.#fields.get(shape);
    if (fields === undefined) this.#fields.set(shape, (fields = fieldsIn(shape)));
    return fields;
  }

  /** An event that was in a stream with an old value in its name is in no stream. */
  #event(event: AnyEvent, isOwn: boolean): AnyEvent {
    const isField = this.#fieldsOfEvent(event.type);
    const data = this.#textsFor([event.stream, event.data], isOwn, isField).replace(event.data, isField);
    if (data !== event.data) this.check?.event(event.type, event.data, data);
    const isNameless = event.stream !== undefined && this.isNamedAfter(event.stream);
    if (isNameless) return { ...event, data, stream: undefined, position: undefined };
    return data === event.data ? event : { ...event, data };
  }

  #meta(batch: AnyBatch, isOwn: boolean): Meta {
    const own = erasesOf(batch);
    const [target] = this.#plan.patches;
    const { erases: _, ...given } = batch.meta;
    const texts = this.#textsFor(given, isOwn);
    if (own?.old !== undefined && batch.offset === this.last) {
      const { table, key, fields, rows } = own;
      return { ...texts.replace(given), erases: fields === undefined ? { table, rows } : { table, key, fields } };
    }
    const { erases } = batch.meta;
    if (target.fields !== undefined || !isNamedIn(erases, target)) return texts.replace(batch.meta);
    // An earlier erasure of fields of this row.
    const { key: _key, ...rest } = erases;
    return texts.replace({ ...batch.meta, erases: rest });
  }
}

function defaultsOf({ definition: { shape } }: TableState): ReadonlyMap<string, unknown> {
  const fields = shape.kind === 'record' ? shape.fields : [];
  return new Map(fields.flatMap(({ name, fallback }) => (fallback === undefined ? [] : [[name, fallback]])));
}

/**
 * Sets the fields that the row has. Defaults stay: a row that was stored without the field has no place for another
 * value, and gets the default whenever it is read.
 */
function patchedRow(
  row: Row,
  { fields }: RowPatch,
  defaults: ReadonlyMap<string, unknown>,
  nameOf: (field: string) => string,
): Row {
  let copy: Record<string, unknown> | undefined;
  for (const [field, value] of fields!) {
    const name = nameOf(field);
    if (!Object.hasOwn(row, name) || equalPlain(row[name], value)) continue;
    if (defaults.has(field) && equalPlain(row[name], defaults.get(field))) continue;
    copy ??= { ...row };
    // Dates and bytes are copied, since a reader can change them.
    if (value === undefined) Reflect.deleteProperty(copy, name);
    else setOwn(copy, name, copyPlain(value, 'RowInvalid'));
  }
  return copy ?? row;
}

/** Returns the same list if no item changes. Leaves out those for which `change` returns undefined. */
function mapChanged<A>(items: readonly A[], change: (item: A) => A | undefined): readonly A[] {
  const changed = items.map(change);
  if (changed.every((item, i) => item === items[i])) return items;
  return changed.filter((item) => item !== undefined);
}
