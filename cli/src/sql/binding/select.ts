// Binding turns the syntax tree into a `Select`. It reads the schema, and asks the tables for the types of plain data.
//
// Execution can rely on these rules:
// - Every column belongs to a source of its own `select` or of an enclosing one. Those of enclosing ones are listed in
//   `outerColumns`, also when only a subquery reads them.
// - Every source has its own slot, across all subqueries.
// - Aliases, numbers of output columns, `*`, `using` and `between` are expanded.
// - Operands have types that their operators accept. Only the values of an `any` need a check when a row is read.
// - Aggregates occur only in the select list, `having` and `order by`, and never within each other. A `select` that has
//   one, or has `having`, has a `groupBy`.
// - With `distinct`, rows with equal outputs have equal sort keys.
// - There is at least one output column, and the numbers of nodes, tables and columns are within `LIMITS`.
//
// Binding does not check that a column outside an aggregate has one value in each group: that depends on the rows.
import type { Node, SelectStmt, SortBy } from 'libpg-query';

import { formatCount, LIMITS } from '../limits.js';
import { refusal, unsupported } from '../refusal.js';
import {
  aggregateIn,
  columnsIn,
  expressionsIn,
  isSameExpression,
  isSubquery,
  type Clauses,
  type Expression,
  type Output,
  type Select,
  type SortKey,
  type Source,
  type Table,
} from '../statement.js';
import type { Syntax } from '../syntax/parse.js';
import { startOf } from '../syntax/tree.js';
import { checkClauses } from '../syntax/unsupported.js';
import { checkNoAggregate } from './aggregates.js';
import type { Context } from './context.js';
import { bindExpression } from './expressions.js';
import { bindConditions, bindFrom } from './from.js';
import { totalSize } from './nodes.js';
import { Scope } from './scope.js';
import { bindSelectList, outputByName, outputByNumber, tooManyColumns } from './select-list.js';
import { asCondition } from './types.js';

export interface Statement {
  readonly select: Select;
  /** The sources of the `select` and of its subqueries, by slot. */
  readonly sources: readonly Source[];
}

/** Checks a statement against the tables. @throws `Failure` */
export function bind({ select, tokens }: Syntax, tables: readonly Table[]): Statement {
  const sources: Source[] = [];
  const scope = new Scope(undefined);
  const context = { tokens, tables, sources, scope, depth: 0, location: 0, bindSubquery: bindSelect };
  return { select: bindSelect(select, context), sources };
}

function bindSelect(node: SelectStmt, outer: Context): Select {
  checkClauses(outer.tokens, node, outer.location);
  checkKeyCount(node.groupClause, outer);
  checkKeyCount(node.sortClause, outer);
  const context = { ...outer, scope: new Scope(outer.scope) };
  const clauses = bindClauses(node, context);
  const isDistinct = node.distinctClause !== undefined;
  if (isDistinct) checkDistinctOrder(clauses);
  const expressions = expressionsIn(clauses);
  const size = totalSize(expressions);
  if (size > LIMITS.parts)
    throw refusal(expressions.at(-1)!.place, `the statement has more than ${formatCount(LIMITS.parts)} parts`);
  const { sources } = context.scope;
  return {
    ...clauses,
    sources,
    isDistinct,
    limit: bindRowCount(node.limitCount, 'LIMIT', context) ?? Infinity,
    offset: bindRowCount(node.limitOffset, 'OFFSET', context) ?? 0,
    outerColumns: expressions.flatMap(columnsIn).filter(({ source }) => !sources.includes(source)),
    size,
  };
}

function checkKeyCount(keys: readonly Node[] | undefined, { tokens }: Context): void {
  const firstBeyondLimit = keys?.[LIMITS.columns];
  if (firstBeyondLimit !== undefined) throw tooManyColumns(tokens.place(startOf(firstBeyondLimit)));
}

/** The order matters: `from` puts the tables in scope, and the select list its aliases. */
function bindClauses(node: SelectStmt, context: Context): Clauses {
  const { fromClause = [], targetList, whereClause, groupClause = [], havingClause, sortClause = [] } = node;
  const from = bindFrom(fromClause, context);
  const { outputs, aliases } = bindSelectList(targetList!, context);
  context.scope.aliases = aliases;
  const where = whereClause === undefined ? [] : bindConditions(whereClause, 'WHERE', context);
  const groupKeys = groupClause.map((key) => bindGroupKey(key, outputs, context));
  const having = havingClause === undefined ? undefined : asCondition(bindExpression(havingClause, context));
  const orderBy = sortClause.map((key) => bindSortKey((key as { SortBy: SortBy }).SortBy, outputs, context));
  const hasAggregate = [...outputs, ...orderBy].some(({ expression }) => aggregateIn(expression) !== undefined);
  const isGrouped = groupKeys.length > 0 || having !== undefined || hasAggregate;
  return {
    leftJoins: from.leftJoins,
    conditions: [...from.conditions, ...where],
    groupBy: isGrouped ? groupKeys : undefined,
    having,
    outputs,
    orderBy,
  };
}

function bindGroupKey(node: Node, outputs: readonly Output[], context: Context): Expression {
  const key = outputByNumber(node, outputs, context) ?? bindExpression(node, context);
  checkNoAggregate(key, 'GROUP BY');
  return key;
}

function bindSortKey(sort: SortBy, outputs: readonly Output[], context: Context): SortKey {
  if (sort.sortby_dir === 'SORTBY_USING') throw unsupported(context.tokens.place(sort.location), 'ORDER BY with USING');
  const node = sort.node!;
  const expression =
    outputByNumber(node, outputs, context) ?? outputByName(node, outputs, context) ?? bindExpression(node, context);
  const isDescending = sort.sortby_dir === 'SORTBY_DESC';
  // By default, null is the smallest value, as in SQLite. In PostgreSQL it is the largest.
  if (sort.sortby_nulls === 'SORTBY_NULLS_DEFAULT') return { expression, isDescending, hasNullsFirst: !isDescending };
  return { expression, isDescending, hasNullsFirst: sort.sortby_nulls === 'SORTBY_NULLS_FIRST' };
}

/** With `distinct`, a sort key must follow from the outputs. Otherwise a row would have several places in the order. */
function checkDistinctOrder({ outputs, orderBy }: Clauses): void {
  const followsFromOutputs = (part: Expression): boolean => {
    if (outputs.some(({ expression }) => isSameExpression(expression, part))) return true;
    const readsRows = part.kind === 'column' || part.kind === 'aggregate' || isSubquery(part);
    return !readsRows && part.operands.every(followsFromOutputs);
  };
  for (const { expression } of orderBy)
    if (!followsFromOutputs(expression))
      throw refusal(expression.place, 'with DISTINCT, ORDER BY needs a column of the result');
}

/** Undefined if the clause is absent or has no effect: `limit all`, null, and as in SQLite a negative number. */
function bindRowCount(node: Node | undefined, clause: 'LIMIT' | 'OFFSET', context: Context): number | undefined {
  if (node === undefined) return undefined;
  const bound = 'A_Const' in node ? bindExpression(node, context) : undefined;
  if (bound?.kind !== 'constant' || !['null', 'integer', 'bigint'].includes(bound.type))
    throw refusal(context.tokens.place(startOf(node)), `${clause} needs a whole number`);
  if (bound.value === null) return undefined;
  const count = Number(bound.value);
  return count < 0 ? undefined : count;
}
