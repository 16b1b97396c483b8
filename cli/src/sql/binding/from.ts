import type { JoinExpr, Node, RangeVar } from 'libpg-query';

import { LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import { conjunctsOf, type Column, type Expression, type Source } from '../statement.js';
import type { Tokens } from '../syntax/tokens.js';
import { isWordUser, namesIn, startOf } from '../syntax/tree.js';
import { unsupportedNode } from '../syntax/unsupported.js';
import { checkNoAggregate } from './aggregates.js';
import { findColumn } from './columns.js';
import type { Context } from './context.js';
import { bindExpression } from './expressions.js';
import { findByName, listNames } from './names.js';
import { comparison } from './operators.js';
import { asCondition } from './types.js';

export interface From {
  /** The right side of each left join, with its conditions. */
  readonly leftJoins: ReadonlyMap<Source, readonly Expression[]>;
  /** The conditions of the inner joins. */
  readonly conditions: readonly Expression[];
}

/** A name in `using`, with the column that it means in the tables before the join. */
interface UsingColumn {
  readonly name: string;
  readonly left: Column | undefined;
  readonly place: Place;
}

/** Adds the tables of a `from` to the scope, and returns how they are joined. @throws `Failure` */
export function bindFrom(items: readonly Node[], context: Context): From {
  const leftJoins = new Map<Source, readonly Expression[]>();
  const conditions: Expression[] = [];
  for (const item of items) {
    const { firstTable, joins } = flattenJoins(item);
    addTable(firstTable, context);
    let previousTable = firstTable;
    for (const join of joins) {
      checkJoin(join, startOf(previousTable) ?? context.location, context.tokens);
      const { source, on } = addJoinedTable(join, context);
      if (join.jointype === 'JOIN_LEFT') leftJoins.set(source, on);
      else conditions.push(...on);
      previousTable = join.rarg!;
    }
  }
  return { leftJoins, conditions };
}

/** The conditions that a clause joins with `and`. @throws `Failure` */
export function bindConditions(node: Node, clause: 'ON' | 'WHERE', context: Context): readonly Expression[] {
  const condition = asCondition(bindExpression(node, context));
  checkNoAggregate(condition, clause);
  return conjunctsOf(condition);
}

/** The joins in the order in which they are written. The tree has `a join b join c` as `(a join b) join c`. */
function flattenJoins(item: Node): { readonly firstTable: Node; readonly joins: readonly JoinExpr[] } {
  const joins: JoinExpr[] = [];
  let left = item;
  while ('JoinExpr' in left) {
    joins.push(left.JoinExpr);
    left = left.JoinExpr.larg!;
  }
  return { firstTable: left, joins: joins.reverse() };
}

/** Refuses the joins that are not supported. @param start the location of the table before the join */
function checkJoin(join: JoinExpr, start: number, tokens: Tokens): void {
  const refuse = (what: string, keyword: string, advice?: string): never => {
    throw unsupported(tokens.place(tokens.findKeyword(start, keyword)), what, advice);
  };
  if (join.jointype === 'JOIN_RIGHT') refuse('RIGHT JOIN', 'right', 'swap the tables, and use LEFT JOIN');
  if (join.jointype === 'JOIN_FULL') refuse('FULL JOIN', 'full');
  if (join.isNatural === true) refuse('NATURAL JOIN', 'natural', 'name the columns with ON or USING');
  if (join.alias !== undefined || join.join_using_alias !== undefined) refuse('an alias for a join', 'join');
  if ('JoinExpr' in join.rarg!) refuse('a join within a join', 'join');
}

/** Adds the right side of a join to the scope, and binds its `using` or `on`. */
function addJoinedTable(
  join: JoinExpr,
  context: Context,
): { readonly source: Source; readonly on: readonly Expression[] } {
  // Once the scope has the right table, the names in `using` are ambiguous.
  const usingColumns = resolveUsing(join, context);
  const source = addTable(join.rarg!, context);
  if (join.quals !== undefined) return { source, on: bindConditions(join.quals, 'ON', context) };
  return { source, on: usingColumns.map((column) => bindUsingColumn(column, source, context)) };
}

function resolveUsing({ rarg, usingClause }: JoinExpr, { tokens, scope, location }: Context): readonly UsingColumn[] {
  if (usingClause === undefined) return [];
  const keyword = tokens.findKeyword(startOf(rarg!) ?? location, 'using');
  const place = tokens.place(keyword);
  return tokens
    .spell(keyword, namesIn(usingClause))
    .map((name) => ({ name, left: scope.ownColumn(name, place), place }));
}

function bindUsingColumn({ name, left, place }: UsingColumn, source: Source, { scope }: Context): Expression {
  const right = findColumn(source, name, place);
  if (left === undefined || right === undefined) throw refusal(place, `USING needs a column ${name} on both sides`);
  scope.merge(right);
  return comparison('=', left, right, place);
}

function addTable(node: Node, context: Context): Source {
  const { tokens, tables, sources, scope } = context;
  const reference = 'RangeVar' in node ? node.RangeVar : tableNamedUser(node);
  if (reference === undefined) throw unsupportedNode(tokens, node, context.location);
  const { relname, schemaname, alias, location = context.location } = reference;
  const place = tokens.place(location);
  if (schemaname !== undefined) throw unsupported(place, 'a schema', 'put a name that has a point in double quotes');
  if (alias?.colnames !== undefined) throw unsupported(place, 'a list of columns after an alias');
  if (sources.length === LIMITS.tables) throw refusal(place, `the statement has more than ${LIMITS.tables} tables`);
  const [name, aliasName] = tokens.spell(location, alias === undefined ? [relname!] : [relname!, alias.aliasname!]);
  const table = findByName(tables, name!, place);
  if (table === undefined) throw refusal(place, `there is no table ${name}: there are ${listNames(tables)}`);
  const source = { slot: sources.length, table, name: aliasName ?? table.name, place };
  sources.push(source);
  scope.add(source);
  return source;
}

/** The table reference for `from user`, which PostgreSQL reads as the call of a function. Undefined for other nodes. */
function tableNamedUser(node: Node): RangeVar | undefined {
  if (!('RangeFunction' in node)) return undefined;
  const { functions, alias } = node.RangeFunction;
  // Each function is a list of its call and its column definitions.
  const first = functions?.[0];
  const call = first !== undefined && 'List' in first ? first.List.items?.[0] : undefined;
  if (call === undefined || !isWordUser(call)) return undefined;
  const reference = { relname: 'user', location: call.SQLValueFunction.location! };
  return alias === undefined ? reference : { ...reference, alias };
}
