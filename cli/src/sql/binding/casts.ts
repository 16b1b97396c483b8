import type { TypeName } from 'libpg-query';

import { unsupported } from '../refusal.js';
import type { CastType, Expression } from '../statement.js';
import { namesIn } from '../syntax/tree.js';
import type { Context } from './context.js';
import { expression } from './nodes.js';
import { checkType, NUMERIC } from './types.js';

/** The cast types, by the parser's names: `integer` becomes `int4`, for example. */
const CAST_TYPES: ReadonlyMap<string, CastType> = new Map([
  ['int2', 'integer'],
  ['int4', 'integer'],
  ['int8', 'integer'],
  ['float4', 'number'],
  ['float8', 'number'],
  ['double', 'number'],
  ['text', 'text'],
  ['varchar', 'text'],
]);

/** @throws `Failure` for other types, whose names SQLite misreads: `cast('2026-03-01' as date)` is 2026 there */
export function castTypeOf({ names, typmods, arrayBounds, location }: TypeName, { tokens }: Context): CastType {
  const place = tokens.place(location);
  const type = CAST_TYPES.get(namesIn(names).at(-1)!);
  if (type === undefined)
    throw unsupported(place, `CAST to ${tokens.at(location)!.text}`, 'use integer, real, text, or the function date()');
  if (typmods !== undefined) throw unsupported(place, 'a type with a length', 'use substr()');
  if (arrayBounds !== undefined) throw unsupported(place, 'CAST to an array');
  return type;
}

/** @throws `Failure` */
export function cast(operand: Expression, type: CastType, place = operand.place): Expression {
  if (operand.type === 'null') return operand;
  if (type === 'text') checkType(operand, [...NUMERIC, 'text', 'date'], 'expected text, a number or a time');
  else checkType(operand, [...NUMERIC, 'text'], 'expected a number or text');
  return expression({ kind: 'cast' }, type, place, [type === 'text' ? withResultsAsText(operand) : operand]);
}

/** An operand of `||` or of a function on text. @throws `Failure` */
export function asText(operand: Expression): Expression {
  return operand.type === 'text' ? operand : cast(operand, 'text');
}

/** Converts each result of `case` and `coalesce` by its own type, so that an integer does not get a point. */
function withResultsAsText(choice: Expression): Expression {
  if (choice.kind !== 'case' && choice.kind !== 'coalesce') return choice;
  if (choice.type !== 'number' && choice.type !== 'any') return choice;
  const firstResult = choice.kind === 'case' ? choice.conditionCount : 0;
  const operands = choice.operands.map((operand, i) => (i < firstResult ? operand : asText(operand)));
  return expression(choice, 'text', choice.place, operands);
}
