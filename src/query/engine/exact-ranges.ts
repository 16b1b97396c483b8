// The ranges of an ordinary plan may hold rows that do not meet the condition. Exact ranges hold none of those, so
// their rows need no test.

import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import type { TableStatistics } from '../../engine/views/statistics.js';
import type { Condition } from '../checked-query.js';
import { isComparison } from './comparisons.js';
import { compileCondition, conjunctsOf } from './condition.js';
import { topLevelField } from './index-coverage.js';
import { keyFor, scansFor, type Scan } from './index-scan.js';
import type { Read } from './plan-types.js';
import { typeOf } from './values.js';

type Bounds = Scan['bounds'];

/** A scan whose ranges hold exactly the rows of a read, each once. */
export interface ExactRanges {
  readonly scan: Scan;
  /** The bounds of the scan, narrowed to one type. */
  readonly bounds: Bounds;
  /** The prefixes for the key of a lookup. */
  prefixesFor(key: Key): readonly Key[];
}

const FIRST_DATE = new Date(-8.64e15);
const LAST_DATE = new Date(8.64e15);

/** Where the values of each type begin and end in an index. A comparison holds only within the type of its value. */
const TYPE_BOUNDS: Readonly<Partial<Record<string, readonly [low: Bounds, high: Bounds]>>> = {
  boolean: [{ gte: false }, { lte: true }],
  number: [{ gte: -Infinity }, { lte: Infinity }],
  bigint: [{ gt: Infinity }, { lt: FIRST_DATE }],
  date: [{ gte: FIRST_DATE }, { lte: LAST_DATE }],
  string: [{ gte: '' }, {}],
};

/** The parts of a read's condition that can reject a row. */
export function filtersOf({ where }: Read): readonly Condition[] {
  return conjunctsOf(where).filter((part) => part.kind !== 'custom' || part.alwaysHolds !== true);
}

/** Finds an index scan that satisfies the whole condition and the order of a read; undefined if there is none. */
export function exactRangesOf(read: Read, table: TableStatistics): ExactRanges | undefined {
  const filters = filtersOf(read);
  for (const { scan, position } of scansFor(read, table)) {
    const index = table.indexes[position]!.plan;
    if (index.lower || scan.sorted.length < (read.order?.length ?? 0)) continue;
    const ranges = index.kind === 'each' ? onElement(scan, filters) : onFields(scan, index, filters, table);
    if (ranges !== undefined) return ranges;
  }
  return undefined;
}

/** Exact ranges on an `each` index. Only a single element qualifies, because several could match the same row. */
function onElement(scan: Scan, [some, another]: readonly Condition[]): ExactRanges | undefined {
  const [prefix, secondPrefix] = scan.prefixes;
  if (some?.kind !== 'some' || another !== undefined || prefix?.length !== 1 || secondPrefix !== undefined)
    return undefined;
  const element = keyFor(prefix, []);
  const prefixes = compileCondition(some.where)(element[0]) ? [element] : [];
  return { scan, bounds: {}, prefixesFor: () => prefixes };
}

function onFields(
  scan: Scan,
  { named }: IndexDefinition,
  filters: readonly Condition[],
  { definition }: TableStatistics,
): ExactRanges | undefined {
  const fixed = named.slice(0, scan.prefixes[0]?.length);
  const onFixed = filters.filter((filter) => fixed.some((field) => isOn(filter, field)));
  const others = filters.filter((filter) => !onFixed.includes(filter));
  const bounds = exactBounds(scan.bounds, [...named, ...definition.primaryKey][fixed.length]!, others);
  if (bounds === undefined) return undefined;
  // The prefix fixes these fields for all rows of a range, so test the prefix once instead of each row.
  const test = compileCondition({ kind: 'and', of: onFixed });
  const matches = (prefix: Key): boolean =>
    onFixed.length === 0 || test(Object.fromEntries(fixed.map((field, i) => [field, prefix[i]])));
  return { scan, bounds, prefixesFor: (key) => scan.prefixes.map((prefix) => keyFor(prefix, key)).filter(matches) };
}

/** Undefined unless each condition is one of the bounds on the field, and all have one type. */
function exactBounds(bounds: Bounds, field: string, conditions: readonly Condition[]): Bounds | undefined {
  if (conditions.length === 0) return {};
  const given: Record<string, unknown> = {};
  for (const condition of conditions) {
    if (!isComparison(condition) || condition.ignoreCase || !isOn(condition, field)) return undefined;
    if (bounds[condition.kind as keyof Bounds] !== condition.value) return undefined;
    given[condition.kind] = condition.value;
  }
  const [type, anotherType] = new Set(Object.values(given).map(typeOf));
  const [low, high] = TYPE_BOUNDS[type!] ?? [];
  if (low === undefined || anotherType !== undefined) return undefined;
  const hasLow = 'gt' in given || 'gte' in given;
  const hasHigh = 'lt' in given || 'lte' in given;
  return { ...(!hasLow && low), ...(!hasHigh && high), ...given };
}

function isOn(condition: Condition, field: string): boolean {
  if (condition.kind === 'not') return isOn(condition.of, field);
  return 'path' in condition && topLevelField(condition.path) === field;
}
