import type { Node, ResTarget, SelectStmt, SortBy } from 'libpg-query';

import type { TableSchema } from '../../data/schema.js';
import { formatCount, LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import {
  aggregateIn,
  columnsIn,
  isSame,
  type Column,
  type Expression,
  type Ordering,
  type Output,
  type Select,
  type Source,
} from '../statement.js';
import type { Syntax } from '../syntax/parse.js';
import { checkClauses, namesIn, startOf } from '../syntax/unsupported.js';
import type { Context } from './context.js';
import { bindExpression, withoutAggregate } from './expressions.js';
import { bindConditions, bindFrom } from './from.js';
import { named, Scope } from './scope.js';
import { asCondition } from './types.js';

export interface Statement {
  readonly select: Select;
  /** The sources of the `select` and of its subqueries, by slot. */
  readonly sources: readonly Source[];
}

/** Checks a statement against the tables. @throws `Failure` */
export function bind({ select, tokens }: Syntax, tables: readonly TableSchema[]): Statement {
  const sources: Source[] = [];
  const scope = new Scope(undefined);
  const context = { tokens, tables, sources, scope, depth: 0, location: 0, bindSubquery: bindSelect };
  return { select: bindSelect(select, context), sources };
}

function bindSelect(node: SelectStmt, outer: Context): Select {
  checkClauses(outer.tokens, node, outer.location);
  for (const terms of [node.groupClause, node.sortClause]) {
    const extra = terms?.[LIMITS.columns];
    if (extra !== undefined) throw tooManyColumns(outer.tokens.place(startOf(extra)));
  }
  const scope = new Scope(outer.scope);
  const context = { ...outer, scope };
  const { leftJoins, conditions: joinConditions } = bindFrom(node.fromClause ?? [], context);
  const outputs = bindOutputs(node.targetList!, context);
  const conditions = [
    ...joinConditions,
    ...(node.whereClause ? bindConditions(node.whereClause, 'WHERE', context) : []),
  ];
  const keys = (node.groupClause ?? []).map((key) =>
    withoutAggregate(outputAt(key, outputs, context) ?? bindExpression(key, context), 'GROUP BY'),
  );
  const having = node.havingClause && asCondition(bindExpression(node.havingClause, context));
  const orderBy = (node.sortClause ?? []).map((key) =>
    bindOrdering((key as { SortBy: SortBy }).SortBy, outputs, context),
  );
  const isDistinct = node.distinctClause !== undefined;
  if (isDistinct) checkDistinctOrder(orderBy, outputs);
  const results = [...outputs, ...orderBy].map(({ expression }) => expression);
  const isGrouped = keys.length > 0 || having !== undefined || results.some((result) => aggregateIn(result));
  const all = [...[...leftJoins.values()].flat(), ...conditions, ...keys, ...(having ? [having] : []), ...results];
  const size = all.reduce((sum, one) => sum + one.size, 0);
  if (size > LIMITS.parts)
    throw refusal(all.at(-1)!.place, `the statement has more than ${formatCount(LIMITS.parts)} parts`);
  return {
    sources: scope.sources,
    leftJoins,
    conditions,
    groupBy: isGrouped ? keys : undefined,
    having,
    outputs,
    isDistinct,
    orderBy,
    limit: bindCount(node.limitCount, 'LIMIT', context) ?? Infinity,
    offset: bindCount(node.limitOffset, 'OFFSET', context) ?? 0,
    outerColumns: all.flatMap(columnsIn).filter(({ source }) => !scope.sources.includes(source)),
    size,
  };
}

/** Binds the columns of a `select`, and makes their aliases known to its other clauses. */
function bindOutputs(nodes: readonly Node[], context: Context): readonly Output[] {
  const outputs: Output[] = [];
  const aliases: Output[] = [];
  for (const node of nodes) {
    const target = (node as { ResTarget: ResTarget }).ResTarget;
    outputs.push(...bindOutput(target, context));
    if (target.name !== undefined) aliases.push(outputs.at(-1)!);
    if (outputs.length > LIMITS.columns) throw tooManyColumns(context.tokens.place(target.location));
  }
  context.scope.aliases = aliases;
  return outputs;
}

function tooManyColumns(place: Place): Error {
  return refusal(place, `there are more than ${formatCount(LIMITS.columns)} columns`);
}

function bindOutput({ name, val, location = -1 }: ResTarget, context: Context): readonly Output[] {
  const { tokens, scope } = context;
  const place = tokens.place(location);
  const names = 'ColumnRef' in val! ? namesIn(val.ColumnRef.fields) : [];
  if (names.includes(undefined) && name === undefined) {
    if (names.length > 2) throw unsupported(place, '* within a column');
    const [table] = tokens.spell(location, names.slice(0, -1) as string[]);
    return scope.star(table, place).map(columnOutput);
  }
  const expression = bindExpression(val!, { ...context, location });
  if (name === undefined && expression.kind === 'column') return [columnOutput(expression)];
  const { text, lastName } = tokens.column(location);
  return [{ name: name === undefined ? text : lastName, expression }];
}

function columnOutput(expression: Column): Output {
  return { name: expression.path.join('.'), expression };
}

/** The column that a number in `group by` or `order by` stands for. */
function outputAt(node: Node, outputs: readonly Output[], { tokens }: Context): Expression | undefined {
  if (!('A_Const' in node) || node.A_Const.ival === undefined) return undefined;
  const { ival: position = 0 } = node.A_Const.ival;
  const output = outputs[position - 1];
  if (output !== undefined) return output.expression;
  throw refusal(tokens.place(node.A_Const.location), `there is no column ${position}: SELECT has ${outputs.length}`);
}

function bindOrdering(sort: SortBy, outputs: readonly Output[], context: Context): Ordering {
  const { tokens } = context;
  const node = sort.node!;
  if (sort.sortby_dir === 'SORTBY_USING') throw unsupported(tokens.place(sort.location), 'ORDER BY with USING');
  const isDescending = sort.sortby_dir === 'SORTBY_DESC';
  const isUsual = sort.sortby_nulls === 'SORTBY_NULLS_DEFAULT';
  return {
    expression:
      outputAt(node, outputs, context) ?? outputNamed(node, outputs, context) ?? bindExpression(node, context),
    isDescending,
    hasNullsFirst: isUsual ? !isDescending : sort.sortby_nulls === 'SORTBY_NULLS_FIRST',
  };
}

/** In `order by`, a name by itself means a column of the result rather than one of a table. */
function outputNamed(node: Node, outputs: readonly Output[], { tokens, scope }: Context): Expression | undefined {
  if (!('ColumnRef' in node)) return undefined;
  const { fields, location = 0 } = node.ColumnRef;
  const [folded, ...rest] = namesIn(fields);
  if (folded === undefined || rest.length > 0) return undefined;
  const [name] = tokens.spell(location, [folded]);
  const place = tokens.place(location);
  const alias = named(scope.aliases, name!, place);
  if (alias !== undefined) return alias.expression;
  const [first, ...others] = outputs.filter((output) => output.name.toLowerCase() === name!.toLowerCase());
  const isUnique = others.every((other) => isSame(other.expression, first!.expression));
  return isUnique ? first?.expression : undefined;
}

/** Duplicates must have the same place in the order. */
function checkDistinctOrder(orderBy: readonly Ordering[], outputs: readonly Output[]): void {
  const isDetermined = (part: Expression): boolean =>
    outputs.some(({ expression }) => isSame(expression, part)) ||
    (part.kind !== 'column' && part.kind !== 'aggregate' && !('select' in part) && part.operands.every(isDetermined));
  const other = orderBy.find(({ expression }) => !isDetermined(expression));
  if (other !== undefined)
    throw refusal(other.expression.place, 'with DISTINCT, ORDER BY needs a column of the result');
}

/** Undefined for `limit all`, and for a negative number, which SQLite reads so. */
function bindCount(node: Node | undefined, clause: string, context: Context): number | undefined {
  if (node === undefined) return undefined;
  const count = 'A_Const' in node ? bindExpression(node, context) : undefined;
  if (count?.kind !== 'constant' || !['null', 'integer', 'bigint'].includes(count.type))
    throw refusal(context.tokens.place(startOf(node)), `${clause} needs a whole number`);
  return count.value === null || Number(count.value) < 0 ? undefined : Number(count.value);
}
