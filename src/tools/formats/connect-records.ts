import {
  checkOptions,
  getOwn,
  isPlainObject,
  MemoirError,
  show,
  systemTableOfChange,
  type AnyChange,
} from '../../core/facade.js';
import { internalsOf, SETUP } from '../../store/facade.js';
import { POSTGRES } from './connect-postgres.js';
import { ConnectTable } from './connect-table.js';
import { UNESCAPED, type ConnectDialect } from './connect-types.js';
import { operationOf, sourceOf, type DebeziumChange } from './debezium.js';
import { checkInput, formatSettings, type FormatInput, type TypedBatch, type FormatOptions } from './format-input.js';

/** A record for a Kafka topic. Send its key and its value unchanged, in UTF-8. */
export interface KafkaMessage {
  /** The table of the row. Each table needs a topic of its own. */
  readonly table: string;
  /** The fields of the primary key, as JSON with a schema. */
  readonly key: string;
  /** Debezium's envelope, as JSON with a schema. Absent in a tombstone. */
  readonly value?: string;
}

/** Options of `toKafkaConnect`. */
export interface KafkaConnectOptions extends Pick<FormatOptions, 'source'> {
  /** The store that the changes come from, such as `node.store` in a cluster. Its tables determine the schemas. */
  readonly store: { readonly lineage: string };
  /**
   * By table: the keys that its topic has, and that the current load has not sent. They are checked at the marker
   * `reset`, and deleted at `loaded`. Required for a load. With `{}`, rows that a load lacks stay in the topic, even
   * erased ones.
   */
  readonly staleKeys?: Readonly<Record<string, ReadonlySet<string> | readonly string[]>>;
  /**
   * Escapes what would stop Debezium's JDBC sink on PostgreSQL. Different names and keys stay different. The sink also
   * needs `quote.identifiers`. Changing this option can change keys, so it needs a new topic. Default: no escaping.
   *
   * - In text, also within JSON, NUL becomes `␀`. An original `␀` or `␛` gets a `␛` in front.
   * - In a field's name, these become `%` and a hexadecimal code: `"`, `%`, control characters, lone surrogates, a
   *   space at either end, and a backtick or `[` at the start. So `a"b` becomes `a%22b`.
   * - The empty name and those of system columns, such as `xmin` and `ctid`, gain a `_`. So do `_`, `xmin_` and so on.
   * - A name above 63 bytes is cut, and ends with a digest. So is text in a key's field, above its equal share
   *   of 2,400 bytes. To have the whole value in the copy, repeat it in a field outside the key.
   * - A null in a key throws `RowInvalid`.
   *
   * PostgreSQL still limits a table to 1,600 columns, and its key to 32.
   */
  readonly escapeFor?: 'postgres';
}

type Source = DebeziumChange['source'];

/**
 * Converts the changes of a batch, or of a subscription's message, to records for Kafka Connect's `JsonConverter`.
 * A deletion gives a delete record and a tombstone. So does each of `staleKeys` at the end of a load. Other markers,
 * and changes of system tables, give nothing. The manual's Kafka recipe is a complete publisher.
 *
 * @throws `OptionInvalid`; `RowInvalid` if a value does not fit its type, such as an integer beyond 64 bits;
 * `SchemaIncompatible` if a stale key has another format or belongs to another primary key
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { toKafkaConnect } from 'memoir/formats';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * store.transact((tx) => tx.tasks.delete('t1'));
 * for (const { value } of toKafkaConnect(store.batch(2), { store }))
 *   console.log(value ? JSON.parse(value).payload.op : 'tombstone'); // d, then tombstone
 * ```
 */
export function toKafkaConnect(batch: FormatInput | TypedBatch, options: KafkaConnectOptions): KafkaMessage[] {
  checkInput('toKafkaConnect', batch);
  checkOptions('toKafkaConnect', options, ['store', 'source', 'staleKeys', 'escapeFor']);
  const { store, staleKeys = {}, escapeFor, ...others } = options;
  const tableNamed = tablesOf(store, dialectOf(escapeFor));
  checkStaleKeys(staleKeys, tableNamed);
  if (!('changes' in batch)) return [];
  const settings = formatSettings('toKafkaConnect', batch, { ...others, lineage: store.lineage });

  if (batch.marker === 'reset' || batch.marker === 'loaded')
    return (batch.tables ?? []).flatMap((name) => {
      const table = tableNamed(name);
      const keys = staleKeysOf(name, options);
      if (!keys.every((key) => table.isOwnKey(key))) throw incompatibleTopic(name);
      if (batch.marker === 'reset') return [];
      return keys.flatMap((key) => deletion(table, sourceOf(name, batch, settings), key, table.rowOfKey(key)));
    });

  return batch.changes
    .filter((change) => systemTableOfChange(change) === undefined)
    .flatMap((change) => {
      const source = sourceOf(change.table, batch, settings);
      return recordsOf(tableNamed(change.table), source, operationOf(change, batch), change);
    });
}

function recordsOf(table: ConnectTable, source: Source, op: DebeziumChange['op'], change: AnyChange): KafkaMessage[] {
  const key = table.key(change.key);
  const before = change.before === undefined ? 'null' : table.row(change.before);
  if (change.after === undefined) return deletion(table, source, key, before);
  return [{ table: source.table, key, value: table.value({ op, source, before, after: table.row(change.after) }) }];
}

/** Compaction needs the tombstone. Flink and `ExtractNewRecordState` ignore it, and need the delete record. */
function deletion(table: ConnectTable, source: Source, key: string, before: string): KafkaMessage[] {
  const tombstone = { table: source.table, key };
  return [{ ...tombstone, value: table.value({ op: 'd', source, before, after: 'null' }) }, tombstone];
}

function dialectOf(escapeFor: unknown): ConnectDialect {
  if (escapeFor === undefined) return UNESCAPED;
  if (escapeFor === 'postgres') return POSTGRES;
  throw invalid('escapeFor', `escapeFor must be 'postgres', got ${show(escapeFor)}`);
}

function tablesOf(store: unknown, dialect: ConnectDialect): (name: string) => ConnectTable {
  const setup = internalsOf(store)[SETUP]?.();
  if (setup === undefined) throw invalid('store', 'store must be a store of the entry `memoir`');
  const tables = new Map<string, ConnectTable>();
  return (name) =>
    tables.getOrInsertComputed(name, () => {
      const schema = setup.schema.tables.find((table) => table.name === name);
      if (schema === undefined) throw invalid('store', `the store has no table ${show(name)}`);
      return new ConnectTable(schema, dialect);
    });
}

function checkStaleKeys(staleKeys: unknown, checkTable: (name: string) => unknown): void {
  if (!isPlainObject(staleKeys)) throw invalid('staleKeys', 'staleKeys must be an object, such as { prices: keys }');
  for (const name of Object.keys(staleKeys)) checkTable(name);
}

function staleKeysOf(table: string, { staleKeys }: KafkaConnectOptions): string[] {
  if (staleKeys === undefined) {
    const message =
      'a load needs staleKeys, or deleted and erased rows stay in the topic. ' +
      "Pass the topic's keys, as in the manual's Kafka recipe, or {} if you remove such rows in another way";
    throw invalid('staleKeys', message);
  }
  const keys = [...((getOwn(staleKeys, table) ?? []) as Iterable<unknown>)];
  if (keys.every((key) => typeof key === 'string')) return keys;
  throw invalid('staleKeys', `staleKeys.${table} must have the records' keys as strings; decode bytes as UTF-8`);
}

function invalid(path: string, message: string): MemoirError {
  return new MemoirError('OptionInvalid', `toKafkaConnect: ${message}`, { path });
}

/** A sink compares the values of keys, so deleting a key of another schema could delete a current row. */
function incompatibleTopic(table: string): MemoirError {
  const message =
    `table ${show(table)}: its topic has keys of another format, or of another primary key; ` +
    'publish to a new topic under a new name, and delete the old topic';
  return new MemoirError('SchemaIncompatible', message, { table });
}
