import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { TableStatistics } from '../../engine/views/statistics.js';
import { isInequality } from './comparisons.js';
import { conjunctsOf } from './condition.js';
import { elementConditionsOf, isRequired, keyConditionsOf, topLevelField } from './index-coverage.js';
import type { KeyCondition } from './index-coverage.js';
import { isFullScan } from './index-scan.js';
import type { Plan, Read } from './plan-types.js';

/** The fields of the best ordinary index for a read. */
interface IdealIndex {
  /** The fields that are compared for equality. They come first, in any order. */
  readonly equal: readonly string[];
  /** The fields of the sort order, or else one field with a range condition. */
  readonly following: readonly string[];
}

/** The definition of the index that a read lacks, as source text. Undefined if no index would improve the plan. */
export function missingIndex(read: Read, plan: Plan, table: TableStatistics): string | undefined {
  if (plan.kind === 'join' || plan.kind === 'union') return undefined;
  if (plan.kind === 'scan' && plan.isUnique) return undefined;
  const { definition, indexes } = table;
  const ideal = idealIndex(read, definition);
  if (!indexes.some((index) => isAsGood(index.plan, ideal, read, definition))) {
    const fields = [...ideal.equal, ...ideal.following];
    const sparse = sparseOption(fields, definition);
    return sparse === '' ? listOf(fields) : `{ on: ${listOf(fields)}${sparse} }`;
  }
  if (plan.kind === 'scan' && isFullScan(plan)) return missingEachIndex(read, table) ?? missingLowerIndex(read, table);
  return undefined;
}

function idealIndex(read: Read, table: TableDefinition): IdealIndex {
  const exact = fieldConditionsOf(read).filter(({ ignoreCase }) => !ignoreCase);
  const listed = exact.filter(({ kind }) => kind === 'in').map(fieldOf);
  const ranged = exact.filter(({ kind }) => isInequality(kind) || kind === 'startsWith').map(fieldOf);
  const equal = [...new Set([...read.key, ...listed])];
  const isInEveryMatch = (field: string): boolean => isRequired(table, field) || ranged.includes(field);
  // Every index ends with the primary key, so its definition need not name that.
  const implied = table.primaryKey.filter((field) => !equal.includes(field));
  const ordered = withoutSuffix(orderFieldsOf(read, equal, isInEveryMatch), implied);
  if (ordered.length > 0) return { equal, following: ordered };
  return { equal, following: ranged.filter((field) => !equal.includes(field)).slice(0, 1) };
}

/** The leading fields of a read's order that one scan can give. Those in `equal` are fixed, and so are left out. */
function orderFieldsOf(read: Read, equal: readonly string[], isInEveryMatch: (field: string) => boolean): string[] {
  const fields: string[] = [];
  let reverse: boolean | undefined;
  for (const { path, descending } of read.order ?? []) {
    const field = topLevelField(path);
    if (field === undefined) break;
    if (equal.includes(field)) continue;
    reverse ??= descending;
    if (descending !== reverse || !isInEveryMatch(field)) break;
    fields.push(field);
  }
  return fields;
}

function withoutSuffix(fields: readonly string[], suffix: readonly string[]): readonly string[] {
  const start = fields.length - suffix.length;
  const hasSuffix = start >= 0 && suffix.every((field, i) => fields[start + i] === field);
  return hasSuffix ? fields.slice(0, start) : fields;
}

/** True if an existing index serves a read as well as the ideal one. */
function isAsGood(index: IndexDefinition, ideal: IdealIndex, read: Read, table: TableDefinition): boolean {
  const { kind, named, partial, sparse } = index;
  const { equal, following } = ideal;
  if ((kind !== 'on' && kind !== 'primaryKey') || partial) return false;
  const isInEveryMatch = (field: string): boolean =>
    equal.includes(field) || following.includes(field) || isRequired(table, field);
  if (sparse && !named.every(isInEveryMatch)) return false;
  const needsExactCase = following.length > 0 || read.key.length > 0;
  if (needsExactCase && index.lower) return false;
  const beginsWithEqual = equal.every((_, i) => equal.includes(named[i]!));
  const nextFields = [...named, ...table.primaryKey].slice(equal.length);
  return beginsWithEqual && following.every((field, i) => nextFields[i] === field);
}

/** An index on the elements of the first array in which the read looks for given values. */
function missingEachIndex(read: Read, { definition, indexes }: TableStatistics): string | undefined {
  const isExactList = ({ kind, ignoreCase }: KeyCondition): boolean => kind === 'in' && !ignoreCase;
  const [field] = conjunctsOf(read.where)
    .filter((part) => part.kind === 'some')
    .filter((some) => some.path.length === 1 && elementConditionsOf(some).some(isExactList))
    .map(fieldOf);
  if (field === undefined) return undefined;
  if (indexes.some(({ plan }) => plan.kind === 'each' && plan.named[0] === field)) return undefined;
  return `{ each: '${field}'${sparseOption([field], definition)} }`;
}

/** An index in lower case on the first field that the read compares with `ignoreCase`. */
function missingLowerIndex(read: Read, { definition, indexes }: TableStatistics): string | undefined {
  const [field] = fieldConditionsOf(read)
    .filter(({ kind, ignoreCase }) => ignoreCase && (kind === 'in' || kind === 'startsWith'))
    .map(fieldOf);
  if (field === undefined) return undefined;
  if (indexes.some(({ plan }) => plan.lower && plan.named[0] === field)) return undefined;
  return `{ on: ${listOf([field])}, lower: true${sparseOption([field], definition)} }`;
}

/** The key conditions of a read that are on whole fields. */
function fieldConditionsOf({ where }: Read): readonly KeyCondition[] {
  return keyConditionsOf(conjunctsOf(where)).filter(({ path }) => path.length === 1);
}

function fieldOf({ path }: Pick<KeyCondition, 'path'>): string {
  return path[0]!;
}

function sparseOption(fields: readonly string[], table: TableDefinition): string {
  return fields.every((field) => isRequired(table, field)) ? '' : ', sparse: true';
}

function listOf(fields: readonly string[]): string {
  return `[${fields.map((field) => `'${field}'`).join(', ')}]`;
}
