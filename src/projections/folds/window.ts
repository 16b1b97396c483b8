import * as t from 'io-ts';

import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { compareParts, type KeyPart } from '../../codecs/keys/key.js';
import type { TypeOf } from '../../codecs/values/codec.js';
import type { Events } from '../../codecs/definitions/event-types.js';
import { eventCodecOf } from '../../codecs/definitions/event.js';
import { rowFields, type RowFields } from '../../codecs/definitions/row-fields.js';
import { plainTable } from '../../codecs/definitions/table.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { sumOrAverage } from '../../engine/views/exact-sum.js';
import { checkProjectionOptions, readyMadeProjection } from '../definition/projection.js';
import type { FoldedBatch, KeepRowsOption, Projection } from '../definition/projection-types.js';
import { numberIn, onlyEntry, type FoldedTable, type FoldTables, type Row } from './fold-tables.js';
import { measuredCodecs, measureParameters, measuresOf, NullCount, readsNull } from './measures.js';
import type { Measured, Measures, NamedMeasure } from './measures.js';

/** A row of `window`: a time window, and the measures of its events. */
export type Windowed<R, M> = {
  /** The start of the window, in milliseconds since 1970: a multiple of its length. */
  readonly start: number;
} & Measured<R, M>;

/** Options of `window`. */
export interface WindowOptions<N extends string, E extends Events, M> extends KeepRowsOption {
  /** The name of the projection and of its table. */
  readonly name: N;
  /** The event to aggregate, as an object with one property that has the event's type in the store: `{ OrderPaid }`. */
  readonly of: E;
  /** The length of a window, in milliseconds. */
  readonly every: number;
  /** The number of windows to keep, including the current one; all by default. */
  readonly keep?: number;
  /** The values to compute for each window, by field name. */
  readonly measures: M;
  /** Increase it when you change the definition, so that results of the old one are not reused. Default: 1. */
  readonly version?: number;
  /** `'retained'` allows a build without the log's first batches, as for `projection`. Default: `'log'`. */
  readonly from?: 'log' | 'retained';
}

const OPTIONS = ['name', 'of', 'every', 'keep', 'measures', 'version', 'from', 'keepRows'];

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
  checkProjectionOptions('window', options, OPTIONS);
  const { name, of, every, keep = Infinity, version = 1, from = 'log', keepRows = false } = options;
  if (!['log', 'retained'].includes(from)) throw invalid('from', `must be 'log' or 'retained', got ${show(from)}`);
  if (!Number.isSafeInteger(every) || every < 1)
    throw invalid('every', `must be a whole number of milliseconds from 1, got ${show(every)}`);
  if (keep !== Infinity && (!Number.isSafeInteger(keep) || keep < 1))
    throw invalid('keep', `must be a whole number from 1, got ${show(keep)}`);
  const [type, codec] = onlyEntry('of', of, 'event by its type, as in { OrderPaid }');
  const fields = rowFields(eventCodecOf('of', codec));
  const measures = measuresOf(options.measures, fields);
  const taken = measures.find(([measure]) => measure === 'start' || measure === ROWS);
  if (taken !== undefined) throw invalid(`measures.${taken[0]}`, 'has a reserved name. Rename the measure');
  const stateTable = `${name}.sums`;
  const tables = {
    [name]: tableByStart(measuredCodecs(measures, fields)),
    [stateTable]: tableByStart(stateCodecs(measures, fields)),
  };
  const fold = (tx: FoldTables, { data }: { readonly data: Row }, { at }: FoldedBatch): void => {
    const start = Math.floor(at / every) * every;
    const results = tx[name]!;
    const states = tx[stateTable]!;
    const previous = results.get(start);
    const isNewWindow = previous === undefined;
    if (isNewWindow && keep !== Infinity) {
      const expired = { lte: [start - keep * every] };
      results.deleteRange(expired);
      states.deleteRange(expired);
    }
    const state = stateAfter(measures, states.get(start), data);
    states.put({ start, ...state });
    results.put({ start, ...resultsAfter(measures, previous, state, data) });
  };
  return readyMadeProjection(
    { name, version, from, keepRows, events: of, tables, indexes: {}, on: { [type]: fold } },
    { ...measureParameters(measures, fields, { every }), details: keep, constants: keep },
  );
}

/** The field with the number of events in a window. */
const ROWS = 'rows';

function tableByStart(props: t.Props): Table {
  return plainTable(t.strict({ start: t.number, ...props }), { primaryKey: 'start' });
}

/** A window's state has what its result row lacks: the event count, and the sum and null count of each average. */
function stateCodecs(measures: readonly NamedMeasure[], fields: RowFields): t.Props {
  const averages = measures.filter(([, { measure }]) => measure === 'average');
  const codecs: t.Props = { [ROWS]: t.number };
  for (const [name] of averages) codecs[sumOf(name)] = t.number;
  for (const [name, average] of averages) if (readsNull(average, fields)) codecs[nullsOf(name)] = NullCount;
  return codecs;
}

/** Adds an event to the state of a window. */
function stateAfter(measures: readonly NamedMeasure[], previous: Row | undefined, data: Row): Row {
  const state: Record<string, number> = { [ROWS]: numberIn(previous, ROWS) + 1 };
  for (const [name, { measure, field }] of measures) {
    if (measure !== 'average') continue;
    const value = (data[field] ?? null) as number | null;
    state[sumOf(name)] = numberIn(previous, sumOf(name)) + (value ?? 0);
    const nulls = numberIn(previous, nullsOf(name)) + (value === null ? 1 : 0);
    if (nulls > 0) state[nullsOf(name)] = nulls;
  }
  return state;
}

/** Adds an event to the results of a window. `state` already includes the event. */
function resultsAfter(measures: readonly NamedMeasure[], previous: Row | undefined, state: Row, data: Row): Row {
  const rows = numberIn(state, ROWS);
  const results: Record<string, unknown> = {};
  for (const [name, { measure, field }] of measures) {
    if (measure === 'count') {
      results[name] = rows;
    } else if (measure === 'average') {
      const values = rows - numberIn(state, nullsOf(name));
      results[name] = sumOrAverage(measure, numberIn(state, sumOf(name)), values);
    } else {
      const result = (previous?.[name] ?? null) as KeyPart;
      results[name] = combine(measure, result, (data[field] ?? null) as KeyPart);
    }
  }
  return results;
}

/** Adds a value to a measure that needs no state besides its result, which is null until there is a value. */
function combine(measure: 'sum' | 'min' | 'max', result: KeyPart, value: KeyPart): KeyPart {
  if (value === null) return result;
  if (measure === 'sum') return ((result ?? 0) as number) + (value as number);
  if (result === null) return value;
  const order = compareParts(value, result);
  const isBetter = measure === 'min' ? order < 0 : order > 0;
  return isBetter ? value : result;
}

function sumOf(measure: string): string {
  return `sum of ${measure}`;
}

function nullsOf(measure: string): string {
  return `nulls of ${measure}`;
}
