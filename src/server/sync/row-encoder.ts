import { toWire } from '../../protocol/wire-values.js';
import type { Selection } from '../../entries/internal.js';
import type { Row } from '../access/policy.js';
import { without } from '../access/rights.js';
import type { UserQuery } from '../access/user-query.js';

/** A row as clients get it. */
export interface EncodedRow {
  /** Unique among the rows of all tables. */
  readonly id: string;
  /** The client's name for it. */
  readonly table: string;
  /** The JSON of its key, and of its visible fields. */
  readonly key: string;
  readonly text: string;
  readonly hash: number;
}

export type EncodeRow = (row: Row) => EncodedRow;

/** Encodes a stored row once for all subscriptions that hide the same fields, and have the same definition. */
export class RowEncoder {
  readonly #caches = new Map<string, WeakMap<Row, EncodedRow>>();

  /** Returns the encoder for the results of a part of a `rowSelection`. */
  for({ table, with: included }: Selection, query: UserQuery): EncodeRow {
    const { rights } = query;
    const translation = query.translationOf(table);
    const hidden = translation?.hidden(rights);
    const mayLack = (field: string): boolean => hidden!.includes(field);
    const omitted = [...rights.of(table).hidden, ...included.map(({ name }) => name)];
    const name = JSON.stringify([table, omitted, translation?.key]);
    return (row) => {
      let cache = this.#caches.get(name);
      if (cache === undefined) this.#caches.set(name, (cache = new WeakMap()));
      let encoded = cache.get(row);
      if (encoded === undefined) {
        const key = JSON.stringify(toWire(rights.keyOf(table, row)));
        const visible = without(row, omitted);
        const text = JSON.stringify(toWire(translation?.translate(visible, mayLack) ?? visible));
        encoded = { id: key + table, table: translation?.name ?? table, key, text, hash: hashOf(text) };
        cache.set(row, encoded);
      }
      return encoded;
    };
  }

  /** Without this, the text of a row would stay in memory for as long as the row. */
  forget(): void {
    this.#caches.clear();
  }
}

/** FNV-1a, with a last step that spreads its bits, because these hashes are added up. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return hash ^ (hash >>> 13);
}
