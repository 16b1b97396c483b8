import * as t from 'io-ts';

import { invalidDefinition as invalid, show } from '../../../platform/errors.js';
import { compareKeys, type KeyPart } from '../../../codecs/keys/key.js';
import type { TypeOf } from '../../../codecs/values/codec.js';
import type { Events } from '../../../codecs/definitions/event-types.js';
import { eventCodecOf } from '../../events/event.js';
import { rowFields } from '../../../codecs/definitions/row-fields.js';
import { plainTable } from '../../../codecs/definitions/table.js';
import type { Table } from '../../../codecs/definitions/table-types.js';
import { sumOrAverage } from '../../../projections/views/exact-sum.js';
import { readyMadeProjection } from '../definition/projection.js';
import type { FoldedBatch, Projection } from '../definition/projection-types.js';
import type { FoldedTable, FoldTables, Row } from './fold-tables.js';
import { onlyEntry } from './group-by.js';
import { measuredCodecs, measureParameters, measuresOf, NullCount, readsNull } from './measures.js';
import type { Measured, Measures, NamedMeasure } from './measures.js';

/** A row of `window`: a time window, and the measures of its events. */
export type Windowed<R, M> = {
  /** The start of the window, in milliseconds since 1970: a multiple of its length. */
  readonly start: number;
} & Measured<R, M>;

export interface WindowOptions<N extends string, E extends Events, M> {
  /** The name of the projection and of its table. */
  readonly name: N;
  /** The event to aggregate, by its type in the store. */
  readonly of: E;
  /** The length of a window, in milliseconds. */
  readonly every: number;
  /** The number of windows to keep, including the current one; all by default. */
  readonly keep?: number;
  /** The values to compute for each window, by field name. */
  readonly measures: M;
  readonly version?: number;
}

/**
 * Defines a projection that aggregates events of one type in tumbling windows (of equal length), by the commit time of
 * their batches. Windows without events have no row. An event costs a few writes, besides removing expired windows.
 *
 * @param options the event, the length of a window, and the measures; see {@link WindowOptions}
 * @returns the projection, whose table has the same name
 * @throws `DefinitionInvalid` with the path of the invalid option
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { count, sum, window } from 'memoir/folds';
 *
 * const OrderPaid = t.strict({ cents: t.Int });
 * const minutes = window({
 *   name: 'minutes',
 *   of: { OrderPaid },
 *   every: 60_000,
 *   keep: 60,
 *   measures: { payments: count(), cents: sum('cents') },
 * });
 * const tables = { orders: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const store = createStore({ tables, events: { OrderPaid }, projections: [minutes], clock: () => 90_000 });
 * store.transact((tx) => tx.emit('OrderPaid', { cents: 300 }));
 * store.transact((tx) => tx.emit('OrderPaid', { cents: 200 }));
 * console.log(store.now().minutes.get(60_000)); // { start: 60000, payments: 2, cents: 500 }
 * ```
 */
export function window<
  const N extends string,
  const E extends Events,
  const M extends Measures<R>,
  R = TypeOf<E[keyof E]>,
>(options: WindowOptions<N, E, M>): Projection<FoldedTable<N, Windowed<R, M>, number>, Readonly<Record<never, never>>> {
  const { name, of, every, keep = Infinity, version = 1 } = options;
  if (!Number.isSafeInteger(every) || every < 1)
    throw invalid('every', `must be a whole number of milliseconds from 1, got ${show(every)}`);
  if (keep !== Infinity && (!Number.isSafeInteger(keep) || keep < 1))
    throw invalid('keep', `must be a whole number from 1, got ${show(keep)}`);
  const [type, codec] = onlyEntry('of', of, 'event by its type, as in { OrderPaid }');
  const fields = rowFields(eventCodecOf('of', codec));
  const measures = measuresOf(options.measures, fields);
  const taken = measures.find(([measure]) => measure === 'start' || measure === ROWS);
  if (taken !== undefined) throw invalid(`measures.${taken[0]}`, 'has a reserved name. Rename the measure');
  const averages = measures.filter(([, { measure }]) => measure === 'average');
  const sums = averages.map(([measure]) => [sumOf(measure), t.number]);
  const nulls = averages.filter(([, one]) => readsNull(one, fields)).map(([measure]) => [nullsOf(measure), NullCount]);
  const states = `${name}.sums`;
  const byStart = (props: t.Props): Table =>
    plainTable(t.strict({ start: t.number, ...props }), { primaryKey: 'start' });
  const tables = {
    [name]: byStart(measuredCodecs(measures, fields)),
    [states]: byStart({ [ROWS]: t.number, ...(Object.fromEntries([...sums, ...nulls]) as t.Props) }),
  };
  const fold = (tx: FoldTables, { data }: { readonly data: Row }, { at }: FoldedBatch): void => {
    const start = Math.floor(at / every) * every;
    const own = tx[name]!;
    const state = tx[states]!;
    const previous = own.get(start);
    if (previous === undefined && keep !== Infinity)
      for (const one of [own, state]) one.deleteRange({ lte: [start - keep * every] });
    const [results, next] = addEvent(measures, data, previous, state.get(start));
    state.put({ start, ...next });
    own.put({ start, ...results });
  };
  return readyMadeProjection(
    { name, version, events: of, tables, indexes: {}, on: { [type]: fold } },
    { ...measureParameters(measures, fields, { every }), details: keep },
  );
}

/** The field with the number of events in a window. */
const ROWS = 'rows';

/** Adds an event to a window: returns the new results, and the sums and row count that they are computed from. */
function addEvent(measures: readonly NamedMeasure[], data: Row, previous: Row = {}, state: Row = {}): [Row, Row] {
  const rows = ((state[ROWS] ?? 0) as number) + 1;
  const sums: Record<string, unknown> = { [ROWS]: rows };
  const results: Record<string, unknown> = {};
  for (const [name, { measure, field }] of measures) {
    const value = (data[field] ?? null) as KeyPart;
    const present = (previous[name] ?? null) as KeyPart;
    if (measure === 'count') results[name] = rows;
    else if (measure === 'average') {
      const sum = ((state[sumOf(name)] ?? 0) as number) + ((value ?? 0) as number);
      const nulls = ((state[nullsOf(name)] ?? 0) as number) + (value === null ? 1 : 0);
      sums[sumOf(name)] = sum;
      if (nulls > 0) sums[nullsOf(name)] = nulls;
      results[name] = sumOrAverage(measure, sum, rows - nulls);
    } else if (value === null) results[name] = present;
    else if (measure === 'sum') results[name] = ((present ?? 0) as number) + (value as number);
    else {
      const order = compareKeys([value], [present]);
      results[name] = present === null || (measure === 'min' ? order < 0 : order > 0) ? value : present;
    }
  }
  return [results, sums];
}

function sumOf(measure: string): string {
  return `sum of ${measure}`;
}

function nullsOf(measure: string): string {
  return `nulls of ${measure}`;
}
