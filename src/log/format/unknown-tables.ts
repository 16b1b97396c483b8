import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeptSchema, UnknownTable } from '../../codecs/evolution/unknown-table.js';
import { compareKeys, toKey, type Key } from '../../codecs/keys/key.js';
import { encodeKey } from '../../codecs/keys/key-encoding.js';
import { schemaText } from '../../codecs/schema/store-schema.js';
import { tupleOf } from '../batch.js';
import { MemoirError } from '../../platform/errors.js';

interface KeptTable {
  /** The schema with which the table's newest row was written. */
  newest: UnknownTable;
  /** `same` if all rows were written with the schema `newest`, and `versions` if no schema fits them all. */
  mix: 'same' | 'definitions' | 'versions';
  readonly rows: Map<string, { readonly key: Key; readonly row: Row; readonly of: UnknownTable }>;
}

/**
 * The rows of tables that the definitions of a store lack, for example because a newer program has added them. Nobody
 * can read them here, but every snapshot contains them.
 */
export class UnknownTables {
  readonly #tables: Map<string, KeptTable>;

  constructor(tables: ReadonlyMap<string, KeptTable> = new Map()) {
    this.#tables = new Map([...tables].map(([name, table]) => [name, { ...table, rows: new Map(table.rows) }]));
  }

  copy(): UnknownTables {
    return new UnknownTables(this.#tables);
  }

  get isEmpty(): boolean {
    return this.#tables.size === 0;
  }

  get names(): readonly string[] {
    return [...this.#tables.keys()];
  }

  /** @param key in the form that callers use */
  has(table: string, key: unknown): boolean {
    const id = toBase64Url(encodeKey(toKey(tupleOf(key), { table, index: PRIMARY })));
    return this.#tables.get(table)?.rows.has(id) === true;
  }

  /** Sets or deletes the row with a key, in the form that callers use. Returns the row that it replaces. */
  put(of: UnknownTable, given: unknown, row: Row | undefined): Row | undefined {
    const { rows } = this.#tableOf(of);
    const key = toKey(tupleOf(given), { table: of.general.schema.name, index: PRIMARY });
    const id = toBase64Url(encodeKey(key));
    const before = rows.get(id)?.row;
    if (row === undefined) rows.delete(id);
    else rows.set(id, { key, row, of });
    return before;
  }

  /** Removes a table, and returns its rows as they were put. */
  delete(table: string): readonly Row[] {
    const rows = Array.from(this.#tables.get(table)?.rows.values() ?? [], ({ row }) => row);
    this.#tables.delete(table);
    return rows;
  }

  /** The name of the table whose id is one of `ids`. */
  nameWithId(ids: readonly string[]): string | undefined {
    return [...this.#tables].find(([name, { newest }]) => ids.includes(newest.general.ids[''] ?? name))?.[0];
  }

  /** @throws `SchemaIncompatible` if a table has rows that only a program with its definition can convert */
  schemas(): readonly KeptSchema[] {
    return this.names.map((name) => this.schemaOf(name));
  }

  /** The schema of `rowsOf`. @throws as `schemas` */
  schemaOf(name: string): KeptSchema {
    const { newest, mix } = this.#tables.get(name)!;
    if (mix !== 'versions') return mix === 'same' ? newest.asWritten : newest.general;
    const reason = `${name}: has rows of different versions`;
    throw new MemoirError(
      'SchemaIncompatible',
      `table ${name} is not defined here, and has rows of different versions, which no snapshot can contain: save ` +
        'one with a program that defines the table, or drop it with `drop`',
      { table: name, reasons: [reason] },
    );
  }

  /** The rows in the order of their keys; undefined for a table that is not among these. */
  rowsOf(name: string): readonly Row[] | undefined {
    const table = this.#tables.get(name);
    if (table === undefined) return undefined;
    const rows = [...table.rows.values()].sort((a, b) => compareKeys(a.key, b.key));
    return rows.map(({ row, of }) => (table.mix === 'same' ? row : of.generalize(row)));
  }

  #tableOf(of: UnknownTable): KeptTable {
    const { name } = of.general.schema;
    const known = this.#tables.get(name);
    if (known === undefined || known.rows.size === 0) {
      const table: KeptTable = {
        newest: of,
        mix: of.asWritten === of.general ? 'definitions' : 'same',
        rows: new Map(),
      };
      this.#tables.set(name, table);
      return table;
    }
    if (known.newest === of) return known;
    if (!isSame(known.newest.general, of.general)) known.mix = 'versions';
    else if (known.mix === 'same' && !isSame(known.newest.asWritten, of.asWritten)) known.mix = 'definitions';
    known.newest = of;
    return known;
  }
}

function isSame(a: KeptSchema, b: KeptSchema): boolean {
  const textOf = ({ schema, ids }: KeptSchema): string =>
    schemaText({ tables: [schema], events: undefined }) + JSON.stringify(ids);
  return textOf(a) === textOf(b);
}
