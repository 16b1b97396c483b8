// Tells the operator about mistakes in `access`. Each is reported once for a table, so clients cannot cause more.

import { MemoirError, type Warn } from '../../../core/facade.js';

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
  const path = `access.${table}`;
  return new MemoirError('DefinitionInvalid', `${path}.${part}`, { reason: 'RuleInvalid', table, path, cause });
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
