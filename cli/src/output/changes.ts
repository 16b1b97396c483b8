import type { Key } from 'memoir';
import { encodeKey, equalPlain } from 'memoir/internal';

import { encodePlain, JsonValues } from './json-values.js';
import type { Row, StoreSchema } from '../data/schema.js';
import type { AnyBatch } from '../data/source.js';
import type { Terminal } from './terminal.js';
import { shownText } from './text-table.js';

/** A change of any table. */
export interface AnyChange {
  readonly table: string;
  readonly key: unknown;
  readonly kind: 'insert' | 'update' | 'delete';
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

export function changesOf({ changes }: AnyBatch): readonly AnyChange[] {
  return changes as readonly AnyChange[];
}

/** A string that only equal keys have. */
export function keyId(key: unknown): string {
  return Buffer.from(encodeKey((Array.isArray(key) ? key : [key]) as unknown as Key)).toString('latin1');
}

/** One line for people: for an update, only the fields that differ. */
export function changeText(terminal: Terminal, { table, key, kind, before, after }: AnyChange): string {
  const show = (value: unknown): string => (value === undefined ? '(none)' : shownText(terminal, value));
  const what = `${kind} ${table} ${show(key)}`;
  if (before === undefined || after === undefined) {
    if (kind === 'delete') return what;
    const fields = Object.entries(after!).filter(([, value]) => value !== undefined);
    return `${what}  { ${fields.map(([name, value]) => `${name}: ${show(value)}`).join(', ')} }`;
  }
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])];
  const different = names.filter((name) => !equalPlain(before[name], after[name]));
  return `${what}  ${different.map((name) => `${name}: ${show(before[name])} → ${show(after[name])}`).join(', ')}`;
}

/** Writes batches and changes as JSON. */
export class ChangeJson {
  readonly #tables: ReadonlyMap<string, JsonValues>;
  readonly #events: ReadonlyMap<string, JsonValues>;

  constructor({ tables, events }: StoreSchema) {
    this.#tables = new Map(tables.map(({ name, row }) => [name, new JsonValues(row)]));
    this.#events = new Map(events.map(({ name, row }) => [name, new JsonValues(row)]));
  }

  row(table: string, row: Row | undefined): unknown {
    return row && this.#tables.get(table)!.toJson(row);
  }

  change({ table, key, kind, before, after }: AnyChange): unknown {
    return { table, key: plainKey(key), kind, before: this.row(table, before), after: this.row(table, after) };
  }

  batch(batch: AnyBatch, changes: readonly AnyChange[]): unknown {
    const { offset, at, id, meta, events } = batch;
    return {
      offset,
      at: new Date(at).toISOString(),
      id,
      meta: encodePlain(meta),
      changes: changes.map((change) => this.change(change)),
      events: (
        events as unknown as readonly { readonly type: string; readonly data: unknown; readonly stream?: string }[]
      ).map(({ type, data, stream }) => ({ type, data: this.#events.get(type)!.toJson(data), stream })),
    };
  }
}

/** Parts of a key that JSON lacks are written as in rows. */
function plainKey(key: unknown): unknown {
  if (Array.isArray(key)) return key.map(plainKey);
  if (key instanceof Date) return key.toISOString();
  if (key instanceof Uint8Array) return Buffer.from(key).toString('base64url');
  return typeof key === 'bigint' ? String(key) : key;
}
