import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { joinRows } from '../../codecs/evolution/schema-resolution.js';
import { compareKeys, toKey, type Key } from '../../codecs/keys/key.js';
import { encodeKey } from '../../codecs/keys/key-encoding.js';
import type { TableSchema } from '../../codecs/schema/store-schema.js';
import { tupleOf } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';

interface UnknownTable {
  /** The newest schema that its rows were written with. */
  written: TableSchema;
  /** A schema for all of its rows; undefined if there is none. */
  joined: TableSchema | undefined;
  readonly rows: Map<string, { readonly key: Key; readonly row: Row }>;
}

/**
 * The rows of tables that the definitions of a store lack, for example because a newer program has added them. Nobody
 * can read them here, but every snapshot contains them.
 */
export class UnknownTables {
  readonly #tables: Map<string, UnknownTable>;

  constructor(tables: ReadonlyMap<string, UnknownTable> = new Map()) {
    this.#tables = new Map([...tables].map(([name, table]) => [name, { ...table, rows: new Map(table.rows) }]));
  }

  copy(): UnknownTables {
    return new UnknownTables(this.#tables);
  }

  get isEmpty(): boolean {
    return this.#tables.size === 0;
  }

  /** Sets or deletes the row with a key, in the form that callers use. Returns the row that it replaces. */
  put(schema: TableSchema, given: unknown, row: Row | undefined): Row | undefined {
    const { rows } = this.#tableOf(schema);
    const key = toKey(tupleOf(given), { table: schema.name, index: PRIMARY });
    const id = toBase64Url(encodeKey(key));
    const before = rows.get(id)?.row;
    if (row === undefined) rows.delete(id);
    else rows.set(id, { key, row });
    return before;
  }

  delete(table: string): void {
    this.#tables.delete(table);
  }

  /** @throws `SchemaIncompatible` if a table has rows that only a program with its definition can convert */
  schemas(): readonly TableSchema[] {
    return [...this.#tables].map(([name, { joined }]) => {
      if (joined !== undefined) return joined;
      const reason = `${name}: has rows of different versions`;
      throw new MemoirError(
        'SchemaIncompatible',
        `table ${name} is not defined here, and has rows of different versions, which no snapshot can contain: save ` +
          'one with a program that defines the table, or drop it with `drop`',
        { table: name, reasons: [reason] },
      );
    });
  }

  /** The rows in the order of their keys; undefined for a table that is not among these. */
  rowsOf(name: string): readonly Row[] | undefined {
    const table = this.#tables.get(name);
    if (table === undefined) return undefined;
    return [...table.rows.values()].sort((a, b) => compareKeys(a.key, b.key)).map(({ row }) => row);
  }

  #tableOf(schema: TableSchema): UnknownTable {
    const known = this.#tables.get(schema.name);
    if (known === undefined) {
      const table = { written: schema, joined: schema, rows: new Map() };
      this.#tables.set(schema.name, table);
      return table;
    }
    if (known.written === schema) return known;
    known.written = schema;
    known.joined = known.rows.size === 0 ? schema : known.joined && joinSchemas(known.joined, schema);
    return known;
  }
}

/** A schema for rows of both; undefined if there is none. */
function joinSchemas(older: TableSchema, newer: TableSchema): TableSchema | undefined {
  const isSameKey = older.bare === newer.bare && older.primaryKey.join('\0') === newer.primaryKey.join('\0');
  const row = isSameKey && older.version === newer.version ? joinRows(older.row, newer.row) : undefined;
  return row && { ...newer, row };
}
