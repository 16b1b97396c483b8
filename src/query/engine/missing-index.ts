import type { TableStatistics } from '../../projections/views/statistics.js';
import { conjunctsOf } from './condition.js';
import { fieldOf, isRequired, leavesOf } from './index-scan.js';
import type { Plan, Read } from './plan-types.js';

/**
 * The definition of the index that a read lacks, as source text: the fields that are compared for equality, followed
 * by those of the order, or else by one that has a range. Undefined if the plan is as good as an index can make it.
 */
export function missingIndex(read: Read, plan: Plan, { definition, indexes }: TableStatistics): string | undefined {
  if (plan.kind === 'join' || plan.kind === 'union' || (plan.kind === 'scan' && plan.isUnique)) return undefined;
  const conjuncts = conjunctsOf(read.where);
  const leaves = leavesOf(conjuncts).filter(({ path }) => path.length === 1);
  const fieldsWith = (kinds: RegExp, ignoreCase = false): string[] =>
    leaves.filter((one) => kinds.test(one.kind) && !one.ignoreCase !== ignoreCase).map(({ path }) => path[0]!);
  const equal = new Set([...read.key, ...fieldsWith(/^in$/)]);
  const ranged = fieldsWith(/^[gl]t|^starts/);
  const terms = (read.order ?? []).filter(({ path }) => !equal.has(fieldOf(path)!));
  const end = terms.findIndex(({ path, descending }) => {
    const isPresent = isRequired(definition, fieldOf(path)) || ranged.includes(fieldOf(path)!);
    return !isPresent || descending !== terms[0]!.descending;
  });
  const ordered = terms.slice(0, end < 0 ? undefined : end).map(({ path }) => path[0]!);
  // Every index ends with the primary key.
  const { primaryKey } = definition;
  const tail = primaryKey.filter((field) => !equal.has(field));
  if (String(ordered.slice(-tail.length)) === String(tail)) ordered.length -= tail.length;
  const next = ordered.length > 0 ? ordered : ranged.filter((field) => !equal.has(field)).slice(0, 1);
  const fields = [...equal, ...next];
  const isServed = indexes.some(({ plan: { kind, named, partial, sparse, fold } }) => {
    const parts = [...named, ...primaryKey];
    const isWhole = !partial && (!sparse || named.every((one) => fields.includes(one) || isRequired(definition, one)));
    const fits = fields.every((field, i) => (i < equal.size ? equal.has(named[i]!) : parts[i] === field));
    const hasCase = fold('A') === 'A' || next.length + read.key.length === 0;
    return (kind === 'on' || kind === 'primaryKey') && isWhole && fits && hasCase;
  });
  const options = (names: readonly string[]): string =>
    names.every((name) => isRequired(definition, name)) ? '' : ', sparse: true';
  if (!isServed) return options(fields) === '' ? listOf(fields) : `{ on: ${listOf(fields)}${options(fields)} }`;
  if (plan.kind === 'hash' || plan.prefixes[0]?.length !== 0 || Object.keys(plan.bounds).length > 0) return undefined;
  const lower = fieldsWith(/^in$|^starts/, true).slice(0, 1);
  const [each] = conjuncts.flatMap((one) => {
    const inner = one.kind === 'some' ? leavesOf(conjunctsOf(one.where)) : [];
    const isExact = inner.some(({ kind, path, ignoreCase }) => kind === 'in' && path.length === 0 && !ignoreCase);
    return one.kind === 'some' && isExact ? (fieldOf(one.path) ?? []) : [];
  });
  if (each !== undefined && !indexes.some((one) => one.plan.kind === 'each' && one.plan.named[0] === each))
    return `{ each: '${each}'${options([each])} }`;
  if (lower.length > 0 && !indexes.some((one) => one.plan.fold('A') !== 'A' && one.plan.named[0] === lower[0]))
    return `{ on: ${listOf(lower)}, lower: true${options(lower)} }`;
  return undefined;
}

function listOf(fields: readonly string[]): string {
  return `[${fields.map((field) => `'${field}'`).join(', ')}]`;
}
