// Kafka partitions and compacts by the bytes of a key, which include its schema. So those bytes depend only on the
// dialect and the names, types and values of the primary key's fields, and no version of memoir may change them.

import { flatFields, getOwn, MemoirError, show, type FlatField, type TableSchema } from '../../core/facade.js';
import type { ConnectDialect, ConnectType } from './connect-types.js';
import type { DebeziumChange } from './debezium.js';
import type { Fields } from './untagged-json.js';

interface Column {
  readonly field: string;
  /** The field's name in the records. */
  readonly name: string;
  readonly type: ConnectType;
  readonly optional: boolean;
}

interface Envelope extends Pick<DebeziumChange, 'op' | 'source'> {
  /** The rows, as JSON. */
  readonly before: string;
  readonly after: string;
}

const SOURCE_FIELDS = [
  { field: 'connector', type: 'string' },
  { field: 'name', type: 'string' },
  { field: 'table', type: 'string' },
  { field: 'lineage', type: 'string' },
  { field: 'offset', type: 'int64' },
  { field: 'snapshot', type: 'string' },
  { field: 'ts_ms', type: 'int64' },
];

/** Writes the keys and values of a table's records as JSON, each in the form `{ schema, payload }`. */
export class ConnectTable {
  readonly #name: string;
  readonly #dialect: ConnectDialect;
  readonly #columns: readonly Column[];
  readonly #keyColumns: readonly Column[];
  /** The texts before the payloads. */
  readonly #keyPrefix: string;
  readonly #valuePrefix: string;

  constructor({ name, row, primaryKey }: TableSchema, dialect: ConnectDialect) {
    this.#name = name;
    this.#dialect = dialect;
    this.#columns = flatFields(row).map((field) => columnOf(field, primaryKey, dialect));
    this.#keyColumns = primaryKey.map((part) => this.#columns.find(({ field }) => field === part)!);
    this.#keyPrefix = prefixOf(structSchema('memoir.Key', this.#keyColumns));
    this.#valuePrefix = prefixOf(envelopeSchema(dialect.namespace(name), this.#columns));
  }

  /** @param key a value, or a list of values */
  key(key: unknown): string {
    const parts: readonly unknown[] = Array.isArray(key) ? key : [key];
    if (!this.#dialect.allowsNullInKey && parts.includes(null)) throw this.#nullInKey(parts.indexOf(null));
    const members = this.#keyColumns.map((column, i) => this.#member(column, parts[i]));
    return `${this.#keyPrefix}{${members.join(',')}}}`;
  }

  /** Whether a record's key has the schema of this table's keys. */
  isOwnKey(key: unknown): boolean {
    return typeof key === 'string' && key.startsWith(this.#keyPrefix);
  }

  /** The row with only the fields of a record's key. Parsing the key would round its bigints. */
  rowOfKey(key: string): string {
    return key.slice(this.#keyPrefix.length, -1);
  }

  row(row: Fields): string {
    const members = this.#columns.map((column) => this.#member(column, getOwn(row, column.field)));
    return `{${members.join(',')}}`;
  }

  value({ op, source, before, after }: Envelope): string {
    const metadata = `"source":${JSON.stringify(source)},"op":"${op}","ts_ms":${source.ts_ms}`;
    return `${this.#valuePrefix}{"before":${before},"after":${after},${metadata}}}`;
  }

  #member({ field, name, type, optional }: Column, value: unknown): string {
    const isNull = value === undefined || value === null;
    const fits = isNull ? optional : type.accepts(value);
    if (!fits) {
      const message =
        `table ${show(this.#name)}: the value of ${show(field)} does not fit Kafka Connect's type ` +
        `${type.schema.name ?? type.schema.type}; correct the row, and reload the subscription`;
      throw new MemoirError('RowInvalid', message, { table: this.#name, path: field });
    }
    return `${JSON.stringify(name)}:${isNull ? 'null' : type.write(value)}`;
  }

  #nullInKey(position: number): MemoirError {
    const { field } = this.#keyColumns[position]!;
    const message =
      `table ${show(this.#name)}: the key field ${show(field)} is null, which a primary key in SQL cannot be; ` +
      'give the row another key or leave it out with `where`, and reload the subscription';
    return new MemoirError('RowInvalid', message, { table: this.#name, path: field });
  }
}

/** Fields outside the key are optional, so that a delete record needs only a key, and a sink can add columns. */
function columnOf(flat: FlatField, primaryKey: readonly string[], dialect: ConnectDialect): Column {
  const { name: field, kind, isNullable } = flat;
  const name = dialect.columnName(field);
  if (!primaryKey.includes(field)) return { field, name, type: dialect.valueTypes[kind], optional: true };
  return { field, name, type: dialect.keyTypes(primaryKey.length)[kind], optional: isNullable };
}

function prefixOf(schema: object): string {
  return `{"schema":${JSON.stringify(schema)},"payload":`;
}

function structSchema(name: string, columns: readonly Column[]): object {
  const fields = columns.map((column) => ({ field: column.name, ...column.type.schema, optional: column.optional }));
  return { type: 'struct', name, fields };
}

/** Debezium's sink and transforms recognise a change by the ending `.Envelope` of its schema's name. */
function envelopeSchema(namespace: string, columns: readonly Column[]): object {
  const row = { ...structSchema(`${namespace}.Value`, columns), optional: true };
  const fields = [
    { field: 'before', ...row },
    { field: 'after', ...row },
    { field: 'source', type: 'struct', name: 'memoir.Source', fields: SOURCE_FIELDS },
    { field: 'op', type: 'string' },
    { field: 'ts_ms', type: 'int64' },
  ];
  return { type: 'struct', name: `${namespace}.Envelope`, fields };
}
