import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { isKeyPart, type Key, type KeyPart } from '../../codecs/keys/key.js';
import { WITH_PRIMARY_KEY, type TableStatistics } from '../../projections/views/statistics.js';
import type { Comparison, Condition, Membership, Path } from '../checked-query.js';
import { conjunctsOf } from './condition.js';
import type { IndexScan, PrefixPart, Read } from './plan-types.js';
import { idOf } from './values.js';

type Leaf = Membership | Comparison;

/** Lists in several fields of an index multiply. Beyond this many ranges, the later fields are left to the filter. */
const RANGES_MAX = 1000;

/** A lookup reads its ranges again for each key, so a long list is left to the filter. */
const LOOKUP_RANGES_MAX = 64;

/** Finding the start of a range takes about as long as reading this many rows. */
const SEEK_COST = 4;

/** The field of a path, if an index can have it. */
export function fieldOf(path: Path): string | undefined {
  return path.length === 1 ? path[0] : undefined;
}

/** The conditions that only values of keys can meet, and no missing ones. */
export function leavesOf(conjuncts: readonly Condition[], skipsNull = false): readonly Leaf[] {
  return conjuncts.filter((one): one is Leaf => {
    if (one.kind === 'in') return one.values.every((value) => isKeyPart(value) && (value !== null || !skipsNull));
    return 'value' in one && isKeyPart(one.value);
  });
}

/** True if every row has a value in the field. */
export function isRequired({ shape }: TableDefinition, name: string | undefined, skipsNull = false): boolean {
  return (shape.kind === 'union' ? shape.branches : [shape]).every((branch) => {
    const field = branch.kind === 'record' ? branch.fields.find((one) => one.name === name) : undefined;
    return field?.optional === false && !(skipsNull ? /union|null|plain/ : /plain/).test(field.shape.kind);
  });
}

type Scan = Omit<IndexScan, 'rows' | 'cost'>;

/** The scans that can serve a read depend only on the indexes, so they are found once. Their sizes are not kept. */
const known = new WeakMap<Read, WeakMap<object, readonly (Scan | undefined)[]>>();

/** Plans a scan of each index that can serve a read. */
export function planScans(read: Read, table: TableStatistics): IndexScan[] {
  const { indexes, definition } = table;
  const byIndexes = known.get(read) ?? new WeakMap<object, readonly (Scan | undefined)[]>();
  const scans = byIndexes.get(indexes) ?? indexes.map(({ plan }) => scanOf(plan, read, definition));
  known.set(read, byIndexes.set(indexes, scans));
  const plans: IndexScan[] = [];
  scans.forEach((scan, i) => {
    if (scan === undefined) return;
    const { kind, index, prefixes, bounds, isUnique, reverse, sorted } = scan;
    let rows = 0;
    for (const prefix of prefixes) {
      if (isUnique) rows++;
      // The key is not known yet: assume that its first part leaves a hundredth, and each further one a fifth.
      else if (read.key.length > 0) rows += table.rows / 20 / 5 ** prefix.length + 1;
      else if (prefix.length + Object.keys(bounds).length === 0) rows = table.rows;
      else rows += table.entries(indexes[i]!, rangeOf(keyFor(prefix, []), bounds));
    }
    const cost = rows + SEEK_COST * prefixes.length;
    plans.push({ kind, index, prefixes, bounds, isUnique, reverse, sorted, rows, cost });
  });
  return plans;
}

/** Undefined if the index may lack rows of the read, or does not begin with its key. */
function scanOf(index: IndexDefinition, read: Read, table: TableDefinition): Scan | undefined {
  const { name, kind, named, unique, fold } = index;
  const leaves = leavesByField(index, read, table);
  if (leaves === undefined) return undefined;
  const isLower = fold('A') !== 'A';
  const isEach = kind === 'each';
  const usable = (field: string | undefined): readonly Leaf[] =>
    leaves(field).filter((one) => (isLower ? one.kind === 'in' || one.kind === 'startsWith' : !one.ignoreCase));
  const keyFields = isLower || isEach ? [] : read.key;
  const { prefixes, length } = prefixesOf(index, keyFields, usable);
  if (!read.key.every((field, at) => named.slice(0, length).includes(field) && keyFields.indexOf(field) === at))
    return undefined;
  // Entries with equal keys are in the order of the primary key.
  const parts = [...named, ...(isLower || kind === 'primaryKey' ? [] : table.primaryKey)];
  const isUnique = unique && length === named.length;
  const bounds = boundsOf(isUnique || (isEach && length > 0) || length === parts.length ? [] : usable(parts[length]));

  const order = orderOf(read, isLower ? [] : isEach ? [undefined, ...parts.slice(1)] : parts, length);
  return { kind: 'scan', index: name, prefixes, bounds, isUnique, ...order };
}

/** The conditions on each field of an index. Undefined if they do not rule out the rows that the index lacks. */
function leavesByField(
  { kind, named, partial, sparse, skipsNull }: IndexDefinition,
  { where, key }: Read,
  table: TableDefinition,
): ((field: string | undefined) => readonly Leaf[]) | undefined {
  if (partial) return undefined;
  const conjuncts = conjunctsOf(where);
  if (kind === 'each') {
    // Different elements may meet two conditions, so only one of them can narrow the range.
    const found = conjuncts
      .map((one) => (one.kind === 'some' && fieldOf(one.path) === named[0] ? conjunctsOf(one.where) : []))
      .map((inner) => leavesOf(inner, skipsNull).filter(({ path }) => path.length === 0))
      .find((inner) => inner.length > 0);
    return found && (() => found);
  }
  const all = leavesOf(conjuncts, skipsNull);
  const on = (field: string | undefined): readonly Leaf[] => all.filter(({ path }) => fieldOf(path) === field);
  const isPresent = (field: string): boolean =>
    key.includes(field) || on(field).length > 0 || isRequired(table, field, skipsNull);
  return kind === 'primaryKey' || (kind === 'on' && (!sparse || named.every(isPresent))) ? on : undefined;
}

function prefixesOf(
  { named, fold }: IndexDefinition,
  key: readonly string[],
  leaves: (field: string) => readonly Leaf[],
): { readonly prefixes: IndexScan['prefixes']; readonly length: number } {
  let prefixes: IndexScan['prefixes'] = [[]];
  let length = 0;
  for (const field of named) {
    let parts: readonly PrefixPart[] = [{ at: key.indexOf(field) }];
    if (!key.includes(field)) {
      const lists = leaves(field).flatMap((one) => (one.kind === 'in' ? [one.values as Key] : []));
      const values = lists.sort((a, b) => a.length - b.length)[0]?.map(fold);
      if (values === undefined) break;
      parts = [...new Map(values.map((value) => [idOf(value), { value }])).values()];
    }
    const rangesMax = key.length > 0 ? LOOKUP_RANGES_MAX : prefixes.length > 1 ? RANGES_MAX : Infinity;
    if (parts.length > 1 && prefixes.length * parts.length > rangesMax) break;
    prefixes = prefixes.flatMap((prefix) => parts.map((part) => [...prefix, part]));
    length++;
  }
  return { prefixes, length };
}

function boundsOf(leaves: readonly Leaf[]): IndexScan['bounds'] {
  const bounds: Record<string, KeyPart> = {};
  for (const kinds of [/^gt/, /^lt/, /^starts/]) {
    const leaf = leaves.find(({ kind }) => kinds.test(kind)) as Comparison | undefined;
    if (leaf !== undefined) bounds[leaf.kind] = leaf.value as KeyPart;
  }
  // Nulls come first, and are less than nothing.
  return ('lt' in bounds || 'lte' in bounds) && !('gte' in bounds) ? { gt: null, ...bounds } : bounds;
}

/** The leading terms of the order that a range has, if the first `length` of its key's parts are fixed. */
function orderOf(
  { order = [] }: Read,
  parts: readonly (string | undefined)[],
  length: number,
): Pick<IndexScan, 'sorted' | 'reverse'> {
  const free = [...new Set(parts)].filter((part) => parts.indexOf(part) >= length);
  const sorted: number[] = [];
  let reverse: boolean | undefined;
  for (const { path, descending } of order) {
    const at = path.length === 1 ? parts.indexOf(path[0]) : -1;
    if (at < 0 || (at >= length && (free.shift() !== path[0] || (reverse ??= descending) !== descending))) break;
    sorted.push(at);
  }
  return { sorted, reverse: reverse ?? false };
}

/** A prefix with the values of a lookup's key. */
export function keyFor(prefix: readonly PrefixPart[], key: Key): KeyPart[] {
  return prefix.map((part) => ('at' in part ? key[part.at]! : part.value));
}

export function rangeOf(prefix: Key, bounds: IndexScan['bounds']): Record<string, unknown> {
  const range: Record<string, unknown> = { prefix, [WITH_PRIMARY_KEY]: true };
  for (const kind in bounds) range[kind] = [...prefix, bounds[kind as 'gt']];
  return range;
}
