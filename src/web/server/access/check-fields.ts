import type { Column, Condition, Link, Selection } from '../../../query/facade.js';
import { ProblemError } from '../http/problems.js';

/**
 * Refuses a query that uses a hidden field in any way, since a condition, an order or a join would reveal its values.
 *
 * @returns the tables that the query reads
 */
export function checkFields(selection: Selection, hiddenOf: (table: string) => readonly string[]): ReadonlySet<string> {
  const tables = new Set<string>();
  function check(table: string, fields: readonly string[]): void {
    tables.add(table);
    const field = hiddenOf(table).find((name) => fields.includes(name));
    if (field === undefined) return;
    const detail = `the field ${field} of ${table} is hidden`;
    throw new ProblemError(403, { code: 'OptionInvalid', reason: 'Forbidden', detail, path: `${table}.${field}` });
  }
  function checkCondition(table: string, condition: Condition): void {
    if ('path' in condition) check(table, condition.path.slice(0, 1));
    else if (condition.kind === 'has') checkLink(table, condition.link);
    else if ('of' in condition) for (const inner of [condition.of].flat()) checkCondition(table, inner);
  }
  function checkLink(parent: string, { table, from, key, where }: Link): string {
    check(parent, from);
    check(table, key);
    checkCondition(table, where);
    return table;
  }
  function checkColumn(table: string, column: Column | undefined): void {
    if (column !== undefined) check(column.via.reduce(checkLink, table), column.path.slice(0, 1));
  }
  function checkSelection({ table, key, where, select = [], order, group, with: included }: Selection): void {
    check(table, [...key, ...select]);
    if (group === undefined) for (const { path, column } of order) checkColumn(table, column ?? { via: [], path });
    checkCondition(table, where);
    for (const { column } of [...(group?.keys ?? []), ...(group?.measures ?? [])]) checkColumn(table, column);
    for (const one of included) {
      check(table, one.from);
      checkSelection(one);
    }
  }
  checkSelection(selection);
  return tables;
}
