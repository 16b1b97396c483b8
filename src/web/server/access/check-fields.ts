import type { Column, Condition, Link, Path, Selection } from '../../../query/facade.js';
import { ProblemError } from '../http/problems.js';
import { startsWith, type Hidden } from './nested-fields.js';

/**
 * Refuses a query that uses a hidden field in any way, since a condition, an order or a join would reveal its values.
 *
 * @returns the tables that the query reads
 */
export function checkFields(selection: Selection, hiddenOf: (table: string) => Hidden): ReadonlySet<string> {
  const tables = new Set<string>();
  function refuse(table: string, field: string | undefined): void {
    if (field === undefined) return;
    const detail = `the field ${field} of ${table} is hidden`;
    throw new ProblemError(403, { code: 'OptionInvalid', reason: 'Forbidden', detail, path: `${table}.${field}` });
  }
  function checkSelected(table: string, fields: readonly string[]): void {
    tables.add(table);
    refuse(
      table,
      hiddenOf(table).fields.find((name) => fields.includes(name)),
    );
  }
  /** A value that is compared must neither lie within a hidden one, nor contain one. */
  function checkPath(table: string, path: Path): void {
    checkSelected(table, path.slice(0, 1));
    const overlaps = (hidden: Path): boolean => startsWith(path, hidden) || startsWith(hidden, path);
    if (path.length > 0) refuse(table, hiddenOf(table).nested.find(overlaps)?.join('.'));
  }
  function check(table: string, fields: readonly string[]): void {
    tables.add(table);
    for (const field of fields) checkPath(table, [field]);
  }
  function checkCondition(table: string, condition: Condition): void {
    if ('path' in condition) checkPath(table, condition.path);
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
    if (column !== undefined) checkPath(column.via.reduce(checkLink, table), column.path);
  }
  function checkSelection({ table, key, where, select = [], order, group, with: included }: Selection): void {
    check(table, key);
    checkSelected(table, select);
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
