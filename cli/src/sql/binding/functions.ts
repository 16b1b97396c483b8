import type { FuncCall } from 'libpg-query';

import { refusal, unsupported, type Place } from '../refusal.js';
import type { Expression, FunctionName, Type } from '../statement.js';
import { namesIn } from '../syntax/tree.js';
import { aggregate, AGGREGATES } from './aggregates.js';
import { asText } from './casts.js';
import { placeOf, type Context } from './context.js';
import { expression } from './nodes.js';
import { checkType, NUMERIC, numericType } from './types.js';

type CalledName = Exclude<FunctionName, '||'>;

/** The numbers of arguments that each scalar function takes. */
const ARITIES: Readonly<Record<CalledName, readonly number[]>> = {
  abs: [1],
  round: [1, 2],
  lower: [1],
  upper: [1],
  length: [1],
  substr: [2, 3],
  date: [1, 2],
};
const SCALARS = Object.keys(ARITIES) as readonly CalledName[];

/** `coalesce` and `nullif` have nodes of their own in the syntax tree. */
const ALL_NAMES = [...AGGREGATES, ...SCALARS, 'coalesce', 'nullif'].sort();

/** @param bindArguments is called only if the function is supported @throws `Failure` */
export function bindCall(call: FuncCall, bindArguments: () => readonly Expression[], context: Context): Expression {
  const { tokens, location } = context;
  const place = placeOf(context);
  const called = namesIn(call.funcname).join('.');
  checkClausesOfCall(call, called, context);
  const aggregateName = AGGREGATES.find((known) => known === called);
  if (aggregateName !== undefined) return aggregate(aggregateName, call, bindArguments(), context);
  const name = SCALARS.find((known) => known === called);
  if (name === undefined) {
    // The parser renames the functions that have a syntax of their own, such as `trim`.
    const typed = call.funcformat === 'COERCE_SQL_SYNTAX' ? tokens.at(location)!.text : called;
    throw unsupported(place, `the function ${typed}()`, `there are ${ALL_NAMES.join(', ')}`);
  }
  if (call.agg_distinct === true) throw unsupported(place, `DISTINCT in ${name}()`);
  const counts = ARITIES[name];
  if (!counts.includes(call.args?.length ?? 0))
    throw refusal(place, `${name}() takes ${counts.length === 1 ? 'one value' : `${counts.join(' or ')} values`}`);
  return scalar(name, bindArguments(), place);
}

function checkClausesOfCall(call: FuncCall, name: string, context: Context): void {
  const { tokens, location } = context;
  if (call.over !== undefined) throw unsupported(tokens.place(tokens.findKeyword(location, 'over')), 'a window (OVER)');
  if (call.agg_filter !== undefined) throw unsupported(tokens.place(tokens.findKeyword(location, 'filter')), 'FILTER');
  if (call.agg_order !== undefined) throw unsupported(placeOf(context), `ORDER BY in ${name}()`);
  if (call.func_variadic === true) throw unsupported(placeOf(context), 'VARIADIC');
}

/** Applies a scalar function to the right number of operands. @throws `Failure` */
export function scalar(name: FunctionName, given: readonly Expression[], place: Place): Expression {
  const [first, ...rest] = given as [Expression, ...Expression[]];
  const result = (type: Type, operands = given) => expression({ kind: 'function', name }, type, place, operands);
  switch (name) {
    case '||':
    case 'lower':
    case 'upper':
      return result('text', given.map(asText));
    case 'abs':
      return result(numericType(given, 'abs()'));
    case 'round':
      checkNumbers(given, name);
      return result('number');
    case 'length':
      return result('integer', [asTextOrBytes(first)]);
    case 'substr':
      checkNumbers(rest, name);
      return result(first.type === 'bytes' ? 'bytes' : 'text', [asTextOrBytes(first), ...rest]);
    case 'date':
      checkDate(first, rest[0]);
      return result('text');
  }
}

function asTextOrBytes(operand: Expression): Expression {
  return operand.type === 'bytes' ? operand : asText(operand);
}

function checkNumbers(operands: readonly Expression[], name: FunctionName): void {
  for (const operand of operands) checkType(operand, NUMERIC, `${name}() needs a number`);
}

function checkDate(time: Expression, modifier: Expression | undefined): void {
  if (modifier === undefined)
    return checkType(time, ['date', 'text'], "date() needs a time, or seconds and 'unixepoch'");
  if (modifier.kind !== 'constant' || modifier.value !== 'unixepoch')
    throw unsupported(modifier.place, "a modifier of date() other than 'unixepoch'");
  checkNumbers([time], 'date');
}
