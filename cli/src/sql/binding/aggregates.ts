import type { FuncCall } from 'libpg-query';

import { refusal, unsupported } from '../refusal.js';
import { aggregateIn, columnsIn, type AggregateName, type Expression, type Type } from '../statement.js';
import { placeOf, type Context } from './context.js';
import { expression } from './nodes.js';
import { numericType } from './types.js';

export const AGGREGATES: readonly AggregateName[] = ['count', 'sum', 'avg', 'min', 'max'];

/** Applies an aggregate function to the bound arguments of its call. @throws `Failure` */
export function aggregate(
  name: AggregateName,
  call: FuncCall,
  operands: readonly Expression[],
  context: Context,
): Expression {
  const place = placeOf(context);
  for (const operand of operands) checkNoAggregate(operand, `${name}()`);
  const isCountStar = name === 'count' && call.agg_star === true;
  if (operands.length !== 1 && !isCountStar) throw refusal(place, `${name}() takes one value`);
  // In SQL, an aggregate that has only outer references belongs to the enclosing query, and groups the rows there.
  const columns = operands.flatMap(columnsIn);
  if (columns.length > 0 && columns.every(({ source }) => !context.scope.sources.includes(source)))
    throw unsupported(place, `${name}() of the columns of an enclosing query`);
  const isDistinct = call.agg_distinct === true;
  return expression({ kind: 'aggregate', name, isDistinct }, resultType(name, operands), place, operands);
}

/** @throws `Failure` if the expression has an aggregate outside its subqueries */
export function checkNoAggregate(bound: Expression, clause: string): void {
  const found = aggregateIn(bound);
  if (found === undefined) return;
  const advice = clause === 'WHERE' ? ': use HAVING' : '';
  throw refusal(found.place, `${found.name}() cannot be used in ${clause}${advice}`);
}

function resultType(name: AggregateName, operands: readonly Expression[]): Type {
  if (name === 'count') return 'integer';
  if (name === 'min' || name === 'max') return operands[0]!.type;
  const typeOfSum = numericType(operands, `${name}()`);
  return name === 'sum' ? typeOfSum : 'number';
}
