import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { Key, KeyPart } from '../../codecs/keys/key.js';
import { WITH_PRIMARY_KEY, type TableStatistics } from '../../engine/views/statistics.js';
import { INEQUALITIES, isComparison, isInequality } from './comparisons.js';
import { conditionsFor, topLevelField, type ConditionsOn, type KeyCondition } from './index-coverage.js';
import type { IndexScan, Plan, PrefixPart, Read } from './plan-types.js';
import { idOf } from './values.js';

/** The limit on ranges from the cross product of several `in` lists. Beyond it, later fields are only filtered. */
const RANGES_MAX = 1000;

/** The limit on ranges for a join lookup, which rereads them for each key. Longer `in` lists are only filtered. */
const LOOKUP_RANGES_MAX = 64;

/** Finding the start of a range takes about as long as reading this many rows. */
const SEEK_COST = 4;

type Indexes = TableStatistics['indexes'];

/** A scan without its estimates. */
export type Scan = Omit<IndexScan, 'rows' | 'cost'>;

/** The scans that can serve a read, each with the position of its index in the list. */
type Scans = readonly { readonly scan: Scan; readonly position: number }[];

/** The scans for a read depend only on the list of indexes, so they are found once. Estimates change with the rows. */
const cachedScans = new WeakMap<Read, WeakMap<Indexes, Scans>>();

/** Plans each scan that can serve a read. */
export function planScans(read: Read, table: TableStatistics): IndexScan[] {
  return scansFor(read, table).map(({ scan, position }) => {
    const { kind, index, prefixes, bounds, isUnique, reverse, sorted } = scan;
    const rows = estimateRows(scan, read, table, table.indexes[position]!);
    const cost = rows + SEEK_COST * prefixes.length;
    return { kind, index, prefixes, bounds, isUnique, reverse, sorted, rows, cost };
  });
}

export function scansFor(read: Read, { indexes, definition }: TableStatistics): Scans {
  if (read.isTemporary) return findScans(read, indexes, definition);
  let byIndexes = cachedScans.get(read);
  if (byIndexes === undefined) {
    byIndexes = new WeakMap();
    cachedScans.set(read, byIndexes);
  }
  let scans = byIndexes.get(indexes);
  if (scans === undefined) {
    scans = findScans(read, indexes, definition);
    // Do not cache scans with many ranges: a live query would hold their memory for its whole lifetime.
    if (scans.every(({ scan }) => scan.prefixes.length <= LOOKUP_RANGES_MAX)) byIndexes.set(indexes, scans);
  }
  return scans;
}

/** It runs for each alternative of an `or` in each run, so it and its parts avoid `flatMap`, which is slow in V8. */
function findScans(read: Read, indexes: Indexes, definition: TableDefinition): Scans {
  const scans: Scans[number][] = [];
  for (const [position, { plan }] of indexes.entries())
    for (const conditionsOn of conditionsFor(plan, read, definition)) {
      const scan = scanOf(plan, conditionsOn, read, definition);
      if (scan !== undefined) scans.push({ scan, position });
    }
  return scans;
}

function estimateRows(scan: Scan, read: Read, table: TableStatistics, index: Indexes[number]): number {
  if (scan.isUnique) return scan.prefixes.length;
  if (isFullScan(scan)) return table.rows;
  let rows = 0;
  for (const prefix of scan.prefixes) {
    if (read.key.length > 0) rows += guessLookupRows(table.rows, prefix.length);
    else rows += table.entries(index, rangeOf(keyFor(prefix, []), scan.bounds));
  }
  return rows;
}

/** Estimates the rows per lookup, assuming a selectivity of 1/100 for the first key part and 1/5 for each other. */
function guessLookupRows(tableRows: number, prefixLength: number): number {
  return tableRows / 20 / 5 ** prefixLength + 1;
}

/** True if a scan has one range, which is the whole index. */
export function isFullScan({ prefixes, bounds }: Scan): boolean {
  return prefixes[0]?.length === 0 && Object.keys(bounds).length === 0;
}

/** True if a plan looks up one key of a unique index, and so finds one row at most. */
export function isSingleLookup(plan: Plan): plan is IndexScan & { readonly isUnique: true } {
  return plan.kind === 'scan' && plan.isUnique && plan.prefixes.length === 1;
}

/** The number of leading terms of the read's order that each range of a plan is sorted by. */
export function sortedTermsOf(plan: Plan): number {
  return plan.kind === 'scan' ? plan.sorted.length : 0;
}

/** Undefined if the index does not begin with the key of the read. */
function scanOf(
  index: IndexDefinition,
  conditionsOn: ConditionsOn,
  read: Read,
  table: TableDefinition,
): Scan | undefined {
  const { name, kind, named, unique } = index;
  if (read.key.length > 0 && !canLookUp(index, read.key)) return undefined;
  const usableOn: ConditionsOn = (field) => conditionsOn(field).filter((condition) => fitsCase(index, condition));

  const { prefixes, prefixLength } = prefixesOf(index, read.key, usableOn);
  const fixedFields = named.slice(0, prefixLength);
  if (!read.key.every((field) => fixedFields.includes(field))) return undefined;
  const isUnique = unique && prefixLength === named.length;

  // Entries with equal keys are in the order of the primary key, so a range can continue into its fields.
  const entryFields = kind === 'primaryKey' || index.lower ? named : [...named, ...table.primaryKey];
  // The conditions for an `each` index are on the element, so they cannot bound the primary key that follows it.
  const boundedField = (kind === 'each' ? named : entryFields)[prefixLength];
  const bounds = isUnique || boundedField === undefined ? {} : boundsOf(usableOn(boundedField));

  const { sorted, reverse } = orderOf(read, sortFieldsOf(index, entryFields), prefixLength);
  return { kind: 'scan', index: name, prefixes, bounds, isUnique, sorted, reverse };
}

/** True if an index can match a join key exactly. That is required, because the executor does not recheck it. */
function canLookUp(index: IndexDefinition, key: readonly string[]): boolean {
  const repeatsField = new Set(key).size < key.length;
  return index.kind !== 'each' && !index.lower && !repeatsField;
}

/** True if an index's case suits a condition. Lower-casing preserves equality and prefixes, but not order. */
function fitsCase(index: IndexDefinition, { kind, ignoreCase }: KeyCondition): boolean {
  return index.lower ? kind === 'in' || kind === 'startsWith' : !ignoreCase;
}

interface Prefixes {
  readonly prefixes: IndexScan['prefixes'];
  /** The length of each prefix. It is set even if an empty `in` list leaves no prefixes. */
  readonly prefixLength: number;
}

/** All combinations of the values that the key and the conditions allow in the leading fields of an index. */
function prefixesOf(index: IndexDefinition, key: readonly string[], conditionsOn: ConditionsOn): Prefixes {
  let prefixes: IndexScan['prefixes'] = [[]];
  let prefixLength = 0;
  for (const field of index.named) {
    const choices = key.includes(field) ? [{ at: key.indexOf(field) }] : allowedValues(index, conditionsOn(field));
    if (choices === undefined) break;
    const multiplies = choices.length > 1;
    if (multiplies && prefixes.length * choices.length > rangesMax(key, prefixes.length)) break;
    const longer: PrefixPart[][] = [];
    for (const prefix of prefixes) for (const choice of choices) longer.push([...prefix, choice]);
    prefixes = longer;
    prefixLength++;
  }
  return { prefixes, prefixLength };
}

/** The distinct values of the shortest `in` list, as the index stores them. Undefined if there is no such list. */
function allowedValues({ fold }: IndexDefinition, conditions: readonly KeyCondition[]): PrefixPart[] | undefined {
  const lists = conditions.filter((condition) => condition.kind === 'in').map(({ values }) => values as Key);
  const [shortest] = lists.sort((a, b) => a.length - b.length);
  if (shortest === undefined) return undefined;
  if (shortest.length === 1) return [{ value: fold(shortest[0]!) }];
  const byId = new Map(shortest.map(fold).map((value) => [idOf(value), { value }]));
  return [...byId.values()];
}

function rangesMax(key: readonly string[], rangesSoFar: number): number {
  if (key.length > 0) return LOOKUP_RANGES_MAX;
  // A single `in` list needs no limit, because its ranges are bounded by the size of the query.
  return rangesSoFar > 1 ? RANGES_MAX : Infinity;
}

/** The first lower bound, the first upper bound and the first `startsWith` among the conditions on a field. */
function boundsOf(conditions: readonly KeyCondition[]): IndexScan['bounds'] {
  const comparisons = conditions.filter(isComparison);
  if (comparisons.length === 0) return {};
  const low = comparisons.find(({ kind }) => isInequality(kind) && INEQUALITIES[kind].bounds === 'low');
  const high = comparisons.find(({ kind }) => isInequality(kind) && INEQUALITIES[kind].bounds === 'high');
  const start = comparisons.find(({ kind }) => kind === 'startsWith');
  const bounds: Record<string, KeyPart> = {};
  // Nulls come first in an index, but meet no comparison: skip them.
  if (low === undefined && high !== undefined) bounds['gt'] = null;
  for (const bound of [low, high, start]) if (bound !== undefined) bounds[bound.kind] = bound.value as KeyPart;
  return bounds;
}

/** For each part of an entry, the field that it sorts rows by. Undefined for an element, which is not a field. */
type SortFields = readonly (string | undefined)[];

function sortFieldsOf(index: IndexDefinition, entryFields: readonly string[]): SortFields {
  if (index.lower) return [];
  return index.kind === 'each' ? [undefined, ...entryFields.slice(1)] : entryFields;
}

/** The leading terms of a read's order that each range is sorted by, and the direction in which to scan for that. */
function orderOf({ order = [] }: Read, fields: SortFields, prefixLength: number): Pick<Scan, 'sorted' | 'reverse'> {
  if (order.length === 0) return { sorted: [], reverse: false };
  const varying = [...new Set(fields)].filter((field) => fields.indexOf(field) >= prefixLength);
  const sorted: number[] = [];
  let reverse: boolean | undefined;
  for (const { path, descending } of order) {
    const field = topLevelField(path);
    if (field === undefined || !fields.includes(field)) break;
    const position = fields.indexOf(field);
    // A field of the prefix has one value in a range, so it fits any place and direction. The others must come in the
    // order of the index, and all in one direction.
    if (position >= prefixLength) {
      const next = varying.shift();
      if (field !== next) break;
      reverse ??= descending;
      if (descending !== reverse) break;
    }
    sorted.push(position);
  }
  return { sorted, reverse: reverse ?? false };
}

/** Builds a scan prefix by filling in the values of a lookup's key. */
export function keyFor(prefix: readonly PrefixPart[], key: Key): KeyPart[] {
  return prefix.map((part) => ('at' in part ? key[part.at]! : part.value));
}

/** The argument of `scan` for a prefix, and for bounds on the part that follows it. */
export function rangeOf(prefix: Key, bounds: IndexScan['bounds']): Record<string, unknown> {
  const range: Record<string, unknown> = { prefix, [WITH_PRIMARY_KEY]: true };
  for (const kind in bounds) range[kind] = [...prefix, bounds[kind as keyof typeof bounds]];
  return range;
}
