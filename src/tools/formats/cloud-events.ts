// CloudEvents 1.0 in its JSON format, with the extensions `sequence` and `partitionkey`. See spec.md, formats and
// extensions in https://github.com/cloudevents/spec/tree/v1.0.2/cloudevents. Names of attributes have only lower-case
// letters and digits. Integers have only 32 bits, so offsets and positions are strings.

import { encodeData } from './encode-value.js';
import { checkInput, formatSettings, type FormatInput, type TypedBatch, type FormatOptions } from './format-input.js';
import { messageId } from './message-id.js';

/** An event in the JSON format of CloudEvents 1.0. */
export type CloudEvent = {
  readonly specversion: '1.0';
  /** The same in each delivery of this event, and different for all others. At most 49 ASCII characters. */
  readonly id: string;
  /** The option `source`. */
  readonly source: string;
  readonly type: string;
  /** The time of the batch, in ISO 8601. */
  readonly time: string;
  readonly lineage: string;
  /** A string that sorts the events of one lineage in log order. The values have gaps. */
  readonly sequence: string;
  /** The name of the event's stream, if it has one. */
  readonly subject?: string;
  /** The same as `subject`, so that a broker keeps the order of a stream. */
  readonly partitionkey?: string;
  /** The position of the event in its stream. */
  readonly streamposition?: string;
  readonly datacontenttype: 'application/json';
  readonly data: Readonly<Record<string, unknown>>;
};

/** Enough for every safe integer, and for every index of an array. */
const OFFSET_DIGITS = 16;
const INDEX_DIGITS = 10;

/**
 * Converts the events of a batch to CloudEvents, ready for `JSON.stringify`. Markers give nothing.
 *
 * @throws `OptionInvalid`, also if neither the batch nor the options have a `lineage`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { toCloudEvents } from 'memoir/formats';
 *
 * const orders = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { orders }, events: { Paid: t.strict({ cents: t.Int }) } });
 * store.transact((tx) => tx.emit('Paid', { cents: 1250 }, { stream: 'order-7' }));
 * const [event] = toCloudEvents(store.batch(1), { lineage: store.lineage, source: '/shop' });
 * console.log(event?.type, event?.subject, event?.data); // Paid order-7 { cents: 1250 }
 * ```
 */
export function toCloudEvents(batch: FormatInput | TypedBatch, options: FormatOptions = {}): CloudEvent[] {
  checkInput('toCloudEvents', batch);
  if (!('events' in batch)) return [];
  const { lineage, source } = formatSettings('toCloudEvents', batch, options);
  const { offset, at } = batch;
  const countOfType = new Map<string, number>();
  return batch.events.map(({ type, data, stream, position }, index) => {
    // Number the events per type, to get stable ids: filters select whole types, and an erasure removes no event.
    const number = (countOfType.get(type) ?? 0) + 1;
    countOfType.set(type, number);
    return {
      specversion: '1.0',
      id: messageId(lineage, offset, ['event', type, number]),
      source,
      type,
      time: new Date(at).toISOString(),
      lineage,
      sequence: `${String(offset).padStart(OFFSET_DIGITS, '0')}-${String(index).padStart(INDEX_DIGITS, '0')}`,
      ...(stream !== undefined && { subject: stream, partitionkey: stream, streamposition: String(position) }),
      datacontenttype: 'application/json',
      data: encodeData(type, data, options),
    };
  });
}
