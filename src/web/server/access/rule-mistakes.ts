// Tells the operator about mistakes in `access`. Each is reported once for a table, so clients cannot cause more.

import { isPlainObject, MemoirError, type TableDefinition, type Warn } from '../../../core/facade.js';
import type { AnyServeOptions } from '../options.js';

export function warnOfMissingRule(warn: Warn, table: string): void {
  warn(
    'RuleMissing',
    { table, path: `access.${table}` },
    () =>
      `a client has asked for ${table}, and was refused because that table has no rule: add one to \`access\`, ` +
      `or \`${table}: { read: false }\` if no user may read its rows`,
  );
}

/** Rules are validated as queries. Rewrites such a query's error to name `read` and `hide` of the rule. */
export function invalidRule(table: string, cause: unknown): unknown {
  if (!(cause instanceof MemoirError) || cause.reason !== 'QueryInvalid') return cause;
  const part = cause.message
    .slice(`${table}.`.length)
    .replace(/^where/, 'read')
    .replace(/^select/, 'hide');
  return ruleError(table, part, { cause });
}

/** @param problem begins with the part of the rule, such as `hide` */
export function ruleError(table: string, problem: string, details?: { readonly cause: unknown }): MemoirError {
  const path = `access.${table}`;
  return new MemoirError('DefinitionInvalid', `${path}.${problem}`, { reason: 'RuleInvalid', table, path, ...details });
}

/** Refuses null in a valid condition: a user without a team would see all rows without one. */
export function refuseNull(table: string, condition: unknown, at = 'read'): void {
  if (condition === null) {
    const advice = 'For a user without this value, leave the alternative out or return false';
    throw ruleError(table, `${at}: is null. ${advice}. To test for null, write { isNull: true } or { isNull: false }`);
  }
  if (!Array.isArray(condition) && !isPlainObject(condition)) return;
  for (const [name, part] of Object.entries(condition)) refuseNull(table, part, `${at}.${name}`);
}

/** Refuses a rule without `hide` for a built-in fold that may show hidden fields, also through other folds. */
export function refuseHiddenCopies(
  access: NonNullable<AnyServeOptions['access']>,
  tables: ReadonlyMap<string, TableDefinition>,
): void {
  const hiddenSourceOf = (fold: string): string | undefined => {
    for (const { table, fields } of tables.get(fold)?.foldedFrom ?? []) {
      const { hide = [] } = access[table] ?? {};
      const isRead = (field: string): boolean => fields?.includes(field) ?? true;
      const mayShow = typeof hide === 'function' ? fields?.length !== 0 : hide.some(isRead);
      const source = mayShow ? table : hiddenSourceOf(table);
      if (source !== undefined) return source;
    }
    return undefined;
  };
  for (const [table, rule] of Object.entries(access)) {
    const source = rule!.hide === undefined && rule!.read !== false ? hiddenSourceOf(table) : undefined;
    if (source === undefined) continue;
    const example = tables.get(table)!.nests === undefined ? '' : ", each as 'row.field'";
    const advice = `List the fields to hide${example}, or write \`hide: []\` if its readers may see all`;
    throw ruleError(table, `hide: is missing, and ${table} may show fields that are hidden in ${source}. ${advice}`);
  }
}

/**
 * Refuses a `hide` of a fold that lacks a field which is known to show a hidden one, unless it is a constant `[]`.
 *
 * @param listOf calls a `hide` function for a user. Without it, only constant lists are compared
 */
export function refuseIncompleteHide(
  name: string,
  access: NonNullable<AnyServeOptions['access']>,
  tables: ReadonlyMap<string, TableDefinition>,
  listOf?: (hide: unknown) => readonly string[],
): void {
  const hiddenIn = (table: string): readonly string[] => {
    const { hide } = access[table] ?? {};
    if (typeof hide === 'function') return [...(listOf?.(hide) ?? []), ...inheritedBy(table)];
    return hide?.length === 0 ? [] : [...(hide ?? []), ...inheritedBy(table)];
  };
  const inheritedBy = (fold: string): readonly string[] => {
    const { nests, foldedFrom = [] } = tables.get(fold) ?? {};
    if (nests !== undefined) return hiddenIn(nests.table).map((field) => `${nests.field}.${field}`);
    return foldedFrom.flatMap(({ table, shownAs = [] }) => {
      const hidden = hiddenIn(table).map((path) => `.${path}`);
      return shownAs.filter(([field]) => hidden.some((path) => path.endsWith(`.${field}`))).map(([, own]) => own);
    });
  };
  const { read, hide = [] } = access[name]!;
  const listed = typeof hide === 'function' ? listOf?.(hide) : hide.length === 0 ? undefined : hide;
  if (read === false || listed === undefined) return;
  const isListed = (path: string): boolean => listed.some((one: string) => `${path}.`.startsWith(`${one}.`));
  const missing = [...new Set(inheritedBy(name))].filter((path) => !isListed(path));
  if (missing.length === 0) return;
  const advice = 'Add them. If all its readers may see all of it, as they must for a key, write `hide: []`';
  throw ruleError(name, `hide: lacks ${JSON.stringify(missing)}, which show hidden fields of its source. ${advice}`);
}

/** Wraps `onError` to report only the first `RuleInvalid` per table: a faulty rule function fails in every request. */
export function withoutRepeatedRuleErrors(onError: (error: unknown) => void): (error: unknown) => void {
  const reported = new Set<string | undefined>();
  return (error) => {
    if (error instanceof MemoirError && error.reason === 'RuleInvalid') {
      if (reported.has(error.table)) return;
      reported.add(error.table);
    }
    onError(error);
  };
}
