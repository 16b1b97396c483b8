// The envelope is the payload of "Data change events" in the manual of Debezium's connector for PostgreSQL:
// https://debezium.io/documentation/reference/stable/connectors/postgresql.html#postgresql-events

import { systemTableOfChange, type AnyChange } from '../../core/facade.js';
import { encodeRow } from './encode-value.js';
import {
  checkInput,
  formatSettings,
  type BatchOrMessage,
  type FormatInput,
  type TypedBatch,
  type FormatOptions,
  type FormatSettings,
} from './format-input.js';
import { messageId } from './message-id.js';
import { toJson } from './untagged-json.js';

/** A change in Debezium's envelope, with an id and a key for the broker. */
export interface DebeziumChange {
  /** The same in each delivery of this change, and different for all others. At most 49 ASCII characters. */
  readonly id: string;
  /** The primary key of the row: a value, or a list if it has several fields. Null for `t`. */
  readonly key: unknown;
  /** Create, update, delete, read (a row of a load), or truncate (a reset). */
  readonly op: 'c' | 'u' | 'd' | 'r' | 't';
  /** If an erasure hides the row: only the fields of its key, or null with the option `encode`. */
  readonly before: Readonly<Record<string, unknown>> | null;
  readonly after: Readonly<Record<string, unknown>> | null;
  readonly source: {
    readonly connector: 'memoir';
    /** The option `source`. */
    readonly name: string;
    readonly table: string;
    readonly lineage: string;
    readonly offset: number;
    /** Whether the change is part of a load. */
    readonly snapshot: 'true' | 'false';
    /** The time of the batch, in milliseconds since 1970. */
    readonly ts_ms: number;
  };
  /** The same as `source.ts_ms`, so that a repeated delivery is equal to the first. */
  readonly ts_ms: number;
}

const OPERATIONS = { insert: 'c', update: 'u', delete: 'd' } as const;

export function operationOf(change: AnyChange, { load }: BatchOrMessage): DebeziumChange['op'] {
  return load === undefined ? OPERATIONS[change.kind] : 'r';
}

export function sourceOf(table: string, batch: BatchOrMessage, settings: FormatSettings): DebeziumChange['source'] {
  const { source: name, lineage } = settings;
  const snapshot = batch.load === undefined ? 'false' : 'true';
  return { connector: 'memoir', name, table, lineage, offset: batch.offset, snapshot, ts_ms: batch.at };
}

/**
 * Converts the changes of a batch to Debezium's envelope, ready for `JSON.stringify`. A reset of a subscription
 * becomes a truncation of each of its tables. Other markers, and changes of system tables, give nothing.
 *
 * For Kafka, use `toKafkaConnect`: Kafka Connect needs schemas, and a compacted topic refuses a truncation.
 *
 * A change has another `id` if its row enters or leaves a subscription's `where`.
 *
 * @throws `OptionInvalid`, also if neither the batch nor the options have a `lineage`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { toDebezium } from 'memoir/formats';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * const [change] = toDebezium(store.batch(1), { lineage: store.lineage });
 * console.log(change?.op, change?.source.table, change?.after); // c tasks { id: 't1' }
 * ```
 */
export function toDebezium(batch: FormatInput | TypedBatch, options: FormatOptions = {}): DebeziumChange[] {
  checkInput('toDebezium', batch);
  if (!('changes' in batch)) return [];
  const settings = formatSettings('toDebezium', batch, options);
  const { offset, at, load } = batch;
  const envelope = (op: DebeziumChange['op'], table: string, change?: AnyChange): DebeziumChange => ({
    // Identify a change by its row, not its list index, which filters and erasures can shift. Include `op`, because the
    // same update is a deletion for a filter that the row leaves.
    id: messageId(settings.lineage, offset, ['change', load ?? null, op, table, change?.key ?? null]),
    key: toJson(change?.key),
    op,
    // A codec cannot encode a row that has only its key.
    before: change?.isErased === true && options.encode ? null : encodeRow(table, change?.before, options),
    after: encodeRow(table, change?.after, options),
    source: sourceOf(table, batch, settings),
    ts_ms: at,
  });
  if (batch.marker === 'reset') return (batch.tables ?? []).map((table) => envelope('t', table));
  return batch.changes
    .filter((change) => systemTableOfChange(change) === undefined)
    .map((change) => envelope(operationOf(change, batch), change.table, change));
}
