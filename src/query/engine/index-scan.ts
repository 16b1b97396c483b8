import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { isKeyPart, type Key, type KeyPart } from '../../codecs/keys/key.js';
import { WITH_PRIMARY_KEY, type TableStatistics } from '../../projections/queries/statistics.js';
import type { Comparison, Condition, Membership, Path } from '../checked-query.js';
import { conjunctsOf } from './condition.js';
import type { IndexScan, PrefixPart, Read } from './plan-types.js';
import { idOf } from './values.js';

type Leaf = Membership | Comparison;

/** Lists in several fields of an index multiply. Beyond this many ranges, the later fields are left to the filter. */
const RANGES_MAX = 1000;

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

/** Plans a scan of one index. Undefined if the index may lack rows of the read, or does not begin with its key. */
export function planScan(
  index: TableStatistics['indexes'][number],
  read: Read,
  table: TableStatistics,
): IndexScan | undefined {
  const { name, kind, named, unique, fold } = index.plan;
  const leaves = leavesByField(index.plan, read, table.definition);
  if (leaves === undefined) return undefined;
  const isLower = fold('A') !== 'A';
  const isEach = kind === 'each';
  const usable = (field: string | undefined): readonly Leaf[] =>
    leaves(field).filter((one) => (isLower ? one.kind === 'in' || one.kind === 'startsWith' : !one.ignoreCase));
  const keyFields = isLower || isEach ? [] : read.key;
  const { prefixes, length } = prefixesOf(index.plan, keyFields, usable);
  if (!read.key.every((field, at) => named.slice(0, length).includes(field) && keyFields.indexOf(field) === at))
    return undefined;
  // Entries with equal keys are in the order of the primary key.
  const parts = [...named, ...(isLower || kind === 'primaryKey' ? [] : table.definition.primaryKey)];
  const isUnique = unique && length === named.length;
  const bounds = boundsOf(isUnique || (isEach && length > 0) || length === parts.length ? [] : usable(parts[length]));
  let rows = 0;
  if (isUnique) rows = prefixes.length;
  else if (read.key.length > 0) rows = (prefixes.length * Math.max(table.rows, 1e5)) / 100 / 5 ** (length - 1);
  else for (const prefix of prefixes) rows += table.entries(index, rangeOf(keyFor(prefix, []), bounds));
  const order = orderOf(read, isLower ? [] : isEach ? [undefined, ...parts.slice(1)] : parts, length);
  const cost = rows + SEEK_COST * prefixes.length;
  return { kind: 'scan', index: name, prefixes, bounds, isUnique, ...order, rows, cost };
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
    if (prefixes.length > 1 && parts.length > 1 && prefixes.length * parts.length > RANGES_MAX) break;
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
  for (const [kind, value] of Object.entries(bounds)) range[kind] = [...prefix, value];
  return range;
}
