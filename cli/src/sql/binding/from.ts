import type { JoinExpr, Node, RangeVar } from 'libpg-query';

import { LIMITS } from '../limits.js';
import { refusal, unsupported } from '../refusal.js';
import { conjunctsOf, type Expression, type Source } from '../statement.js';
import { namesIn, startOf, unsupportedNode } from '../syntax/unsupported.js';
import type { Context } from './context.js';
import { bindExpression, compare, withoutAggregate } from './expressions.js';
import { columnOf, listOf, named } from './scope.js';
import { asCondition } from './types.js';

export interface From {
  readonly leftJoins: Map<Source, readonly Expression[]>;
  /** The conditions of the inner joins. */
  readonly conditions: Expression[];
}

/** Adds the tables of a `from` to the scope, and returns how they are joined. @throws `Failure` */
export function bindFrom(items: readonly Node[], context: Context): From {
  const from: From = { leftJoins: new Map(), conditions: [] };
  for (const item of items) {
    // The tree of `a join b join c` leans to the left.
    const joins: JoinExpr[] = [];
    let first = item;
    for (; 'JoinExpr' in first; first = first.JoinExpr.larg!) joins.push(first.JoinExpr);
    let previous = addTable(first, context);
    for (const join of joins.reverse()) previous = addJoin(join, previous, from, context);
  }
  return from;
}

/** @param previous the location of the table before the join; returns that of its own table */
function addJoin(join: JoinExpr, previous: number, from: From, context: Context): number {
  const { tokens, scope } = context;
  const refuse = (what: string, keyword: string, advice?: string): never => {
    throw unsupported(tokens.place(tokens.find(previous, keyword)), what, advice);
  };
  if (join.jointype === 'JOIN_RIGHT') refuse('RIGHT JOIN', 'right', 'swap the tables, and use LEFT JOIN');
  if (join.jointype === 'JOIN_FULL') refuse('FULL JOIN', 'full');
  if (join.isNatural === true) refuse('NATURAL JOIN', 'natural', 'name the columns with ON or USING');
  if (join.alias !== undefined || join.join_using_alias !== undefined) refuse('an alias for a join', 'join');
  if ('JoinExpr' in join.rarg!) refuse('a join within a join', 'join');
  const location = startOf(join.rarg!) ?? previous;
  const using = tokens.find(location, 'using');
  const place = tokens.place(using);
  const names = tokens.spell(using, namesIn(join.usingClause) as readonly string[]);
  const earlier = names.map((name) => scope.column(name, place));
  addTable(join.rarg!, context);
  const source = scope.sources.at(-1)!;
  const conditions = names.map((name, i) => {
    const left = earlier[i];
    const right = columnOf(source, name, place);
    if (left === undefined || right === undefined) throw refusal(place, `USING needs a column ${name} on both sides`);
    scope.merge(right);
    return compare('=', left, right, place);
  });
  if (join.quals !== undefined) conditions.push(...bindConditions(join.quals, 'ON', context));
  if (join.jointype === 'JOIN_LEFT') from.leftJoins.set(source, conditions);
  else from.conditions.push(...conditions);
  return location;
}

export function bindConditions(node: Node, clause: 'ON' | 'WHERE', context: Context): readonly Expression[] {
  return conjunctsOf(withoutAggregate(asCondition(bindExpression(node, context)), clause));
}

/** Returns the location of the table. */
function addTable(node: Node, { tokens, tables, sources, scope, location: fallback }: Context): number {
  const range = 'RangeVar' in node ? node.RangeVar : tableNamedUser(node);
  if (range === undefined) throw unsupportedNode(tokens, node, fallback);
  const { relname, schemaname, alias, location = fallback } = range;
  const place = tokens.place(location);
  if (schemaname !== undefined) throw unsupported(place, 'a schema', 'put a name that has a point in double quotes');
  if (alias?.colnames !== undefined) throw unsupported(place, 'a list of columns after an alias');
  if (sources.length === LIMITS.tables) throw refusal(place, `the statement has more than ${LIMITS.tables} tables`);
  const [name, aliasName] = tokens.spell(location, alias === undefined ? [relname!] : [relname!, alias.aliasname!]);
  const table = named(tables, name!, place);
  if (table === undefined) throw refusal(place, `there is no table ${name}: there are ${listOf(tables)}`);
  const source = { slot: sources.length, table, name: aliasName ?? table.name, place };
  sources.push(source);
  scope.add(source);
  return location;
}

/** PostgreSQL reads `from user` as the call of a function. */
function tableNamedUser(node: Node): RangeVar | undefined {
  if (!('RangeFunction' in node)) return undefined;
  const { functions: [list] = [], alias } = node.RangeFunction;
  const call = list !== undefined && 'List' in list ? list.List.items?.[0] : undefined;
  if (call === undefined || !('SQLValueFunction' in call) || call.SQLValueFunction.op !== 'SVFOP_USER')
    return undefined;
  return { relname: 'user', location: call.SQLValueFunction.location!, ...(alias && { alias }) };
}
