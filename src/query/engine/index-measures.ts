// Counts, minima and maxima that indexes give without a pass over the rows.

import type { Key } from '../../codecs/keys/key.js';
import type { Steps } from '../../platform/async/steps.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import { MEASURES_AT_ONCE, type Grouping, type Measure, type Source } from '../checked-query.js';
import { completeIndex } from './deferred-indexes.js';
import { exactRangesOf, filtersOf, type ExactRanges } from './exact-ranges.js';
import { topLevelField } from './index-coverage.js';
import { rangeOf } from './index-scan.js';
import { each, retried } from './pausing.js';
import type { Read } from './plan-types.js';
import { compileSteps } from './read.js';
import { readerOf, type Run } from './run.js';
import { compareValues, isJoinable, withoutNegativeZero } from './values.js';

/** A measure with its plan for one view. */
export interface PlannedMeasure {
  /** Undefined for the count of a whole table. */
  readonly ranges: ExactRanges | undefined;
  read(run: Run, key: Key): Steps<unknown>;
}

type MeasurePlanner = (view: object) => PlannedMeasure | undefined;

const INDEXED_KINDS: ReadonlySet<Measure['kind']> = new Set(['count', 'min', 'max']);

/** Compiles the number of rows that a source has for a key. It reads them only if no index can count them. */
export function compileCount({ table, where, key }: Source): (run: Run, key?: Key) => Steps<number> {
  const source = { table, where, key };
  const fromIndexes = compileIndexMeasures(source, { keys: [], measures: [{ name: '', kind: 'count' }] });
  const find = compileSteps(source);
  return function* (run, values) {
    const results = yield* fromIndexes(run, values);
    if (results !== undefined) return results[0] as number;
    let count = 0;
    yield* find(run, values, undefined, Infinity, () => count++);
    return count;
  };
}

/** Returns the result of each measure for a key, or undefined if the rows must be read. */
export type ReadMeasures = (run: Run, key?: Key) => Steps<readonly unknown[] | undefined>;

export function compileIndexMeasures(source: Source, grouping: Pick<Grouping, 'keys' | 'measures'>): ReadMeasures {
  const planAll = compilePlanner(source, grouping);
  const plan = ({ view }: Run) => planAll(view) ?? null;
  return function* (run, key = []) {
    if (key.length < source.key.length || !key.every(isJoinable)) return undefined;
    const isFirst = !run.has(plan);
    const planned = run.once(plan, plan);
    if (planned === null) return undefined;
    if (isFirst)
      for (const { ranges } of planned) if (ranges) yield* completeIndex(run, source.table, ranges.scan.index);
    const results: unknown[] = [];
    for (const measure of planned) results.push(yield* measure.read(run, key));
    return results;
  };
}

/** Plans to compute measures from indexes alone. All must qualify, since a row scan for one also gives the rest. */
export function compilePlanner(
  source: Source,
  { keys, measures }: Pick<Grouping, 'keys' | 'measures'>,
): (view: object) => readonly PlannedMeasure[] | undefined {
  const isIndexable = ({ kind, column }: Measure): boolean => INDEXED_KINDS.has(kind) && column?.via[0] === undefined;
  const hasFew = measures.length > 0 && measures.length <= MEASURES_AT_ONCE;
  if (keys.length > 0 || !hasFew || !measures.every(isIndexable)) return () => undefined;
  const planners = measures.map((measure) => measurePlanner(source, measure));
  return (view) => {
    const planned = planners.map((plan) => plan(view));
    return planned.every((one) => one !== undefined) ? planned : undefined;
  };
}

function measurePlanner({ table, where, key }: Source, { kind, column }: Measure): MeasurePlanner {
  const order = column === undefined ? [] : [{ path: column.path, descending: false }];
  const read: Read = { table, where, key, order, measured: column && topLevelField(column.path) };
  const isWholeTable = column === undefined && key.length === 0 && filtersOf(read).length === 0;
  return (view) => {
    const reader = readerOf(view, table);
    if (isWholeTable) return { ranges: undefined, read: () => retried(() => reader.size) };
    if (kind === 'count' && !reader.countsEntries) return undefined;
    const ranges = exactRangesOf(read, reader.statistics);
    if (ranges === undefined || !isFieldInReach(ranges)) return undefined;
    const measure =
      kind === 'count' ? counter(reader, ranges) : extremeFinder(reader, ranges, read.measured!, kind === 'max');
    return { ranges, read: measure };
  };
}

/** True if the measured field is in the prefix or follows it directly, so that a range can leave out its nulls. */
function isFieldInReach({ scan: { sorted, prefixes } }: ExactRanges): boolean {
  return sorted.every((position) => position <= (prefixes[0]?.length ?? Infinity));
}

/** The arguments of `scan` for the ranges of a key, without the rows in which the measured field is null. */
function rangesFor(ranges: ExactRanges, key: Key): Record<string, unknown>[] {
  const { scan, bounds } = ranges;
  const [position] = scan.sorted;
  const hasBounds = Object.keys(bounds).length > 0;
  return ranges
    .prefixesFor(key)
    .filter((prefix) => position === undefined || prefix[position] !== null)
    .map((prefix) => rangeOf(prefix, position === prefix.length && !hasBounds ? { gt: null } : bounds));
}

function counter(reader: UntypedTableReader, ranges: ExactRanges): PlannedMeasure['read'] {
  return function* ({ meter }, key) {
    let count = 0;
    yield* each(meter, rangesFor(ranges, key), (range) => (count += reader.count(ranges.scan.index, range)));
    return count;
  };
}

/** Finds a minimum or maximum by reading only the first or last row of each range. */
function extremeFinder(
  reader: UntypedTableReader,
  ranges: ExactRanges,
  field: string,
  isMax: boolean,
): PlannedMeasure['read'] {
  return function* ({ meter }, key) {
    const ends: unknown[] = [];
    yield* each(meter, rangesFor(ranges, key), (range) => {
      for (const row of reader.scan(ranges.scan.index, { ...range, reverse: isMax, limit: 1 })) ends.push(row[field]);
    });
    return withoutNegativeZero(ends.sort(compareValues).at(isMax ? -1 : 0) ?? null);
  };
}
