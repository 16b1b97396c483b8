// Scalar functions, `||` and `cast`. All are null if an operand is, and spend for the text that they read.
import { formatCount, LIMITS } from '../limits.js';
import { refusal, type Place } from '../refusal.js';
import type { Expression, ExpressionOf, Type, Value } from '../statement.js';
import { abs, calculateIntegers, round } from './arithmetic.js';
import { dayOf, dayOfSeconds } from './dates.js';
import type { Evaluate, Execution } from './execution.js';
import { length, lower, substr, upper } from './text.js';
import { describeType, type Numeric, toNumeric } from './values.js';

/** The steps of work that a call counts for, and the characters of its operands that count as another one. */
const STEPS_PER_CALL = 0.25;
const CHARACTERS_PER_STEP = 32;

type Call = ExpressionOf<'function' | 'cast'>;
type Implementation = (...values: NonNullable<Value>[]) => Value;

const INTEGER_PREFIX = /^[\t-\r ]*[-+]?\d+/;
const REAL_PREFIX = /^[\t-\r ]*[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?/i;

export function compileCall(call: Call, operands: readonly Evaluate[], { budget }: Execution): Evaluate {
  const apply = implementationOf(call);
  return () => {
    const values = operands.map((evaluate) => evaluate());
    if (!values.every((value) => value !== null)) return null;
    let characters = 0;
    for (const value of values) if (typeof value === 'string') characters += value.length;
    budget.spend(STEPS_PER_CALL + characters / CHARACTERS_PER_STEP, call.place);
    return apply(...values);
  };
}

/** Binding has converted the operands that must be text. */
function implementationOf(call: Call): Implementation {
  const { place, operands, type } = call;
  if (call.kind === 'cast') return (value) => convert(value, operands[0]!, type);
  const real = (value: NonNullable<Value>): number => Number(toNumeric(value, place));
  const whole = (value: NonNullable<Value>): number => Math.trunc(real(value));
  switch (call.name) {
    case '||':
      return (left, right) => concatenate(left as string, right as string, place);
    case 'abs':
      return (value) => abs(toNumeric(value, place));
    case 'round':
      return (value, ...digits) => round(real(value), ...digits.map(whole));
    case 'lower':
      return (text) => lower(text as string);
    case 'upper':
      return (text) => upper(text as string);
    case 'length':
      return (value) => length(value as string | Uint8Array);
    case 'substr':
      return (value, position, ...count) => substr(value as string | Uint8Array, whole(position), ...count.map(whole));
    case 'date':
      return operands.length === 1 ? (time) => dayOf(time, place) : (seconds) => dayOfSeconds(real(seconds), place);
  }
}

function concatenate(left: string, right: string, place: Place): string {
  if (left.length + right.length <= LIMITS.text) return left + right;
  throw refusal(place, `the result of || has more than ${formatCount(LIMITS.text)} characters`);
}

/**
 * Converts a value of an expression, as in https://www.sqlite.org/lang_expr.html#castexpr.
 *
 * @param type a `CastType`
 * @throws `Failure`
 */
function convert(value: NonNullable<Value>, operand: Expression, type: Type): Value {
  if (type === 'text') return toText(value, operand);
  if (type === 'integer') return toInteger(value, operand.place);
  const real = typeof value === 'string' ? (REAL_PREFIX.exec(value)?.[0] ?? 0) : toNumeric(value, operand.place);
  // Adding 0 turns −0 into 0.
  return Number(real) + 0;
}

function toInteger(value: NonNullable<Value>, place: Place): Numeric | null {
  const number = typeof value === 'string' ? (INTEGER_PREFIX.exec(value)?.[0] ?? 0) : toNumeric(value, place);
  if (typeof number === 'bigint') return number;
  // SQLite answers with its largest integer.
  if (Math.abs(Number(number)) > 2 ** 63) throw refusal(place, 'a value is too large for CAST to an integer');
  return calculateIntegers('+', 0, typeof number === 'string' ? BigInt(number) : Math.trunc(number));
}

function toText(value: NonNullable<Value>, { type, place }: Expression): string {
  if (typeof value === 'string') return value;
  if (value instanceof Date) return value.toISOString();
  if (typeof value === 'object')
    throw refusal(place, `expected text, a number or a time, but a row has ${describeType(value)}`);
  const isReal = typeof value === 'number' && (type === 'number' || type === 'any');
  return isReal ? realToText(value) : BigInt(value).toString();
}

/** The form of SQLite's `%!.17g`, with the fewest digits that identify the number. */
function realToText(real: number): string {
  if (!Number.isFinite(real)) return real > 0 ? 'Inf' : '-Inf';
  const withPoint = (digits: string): string => (digits.includes('.') ? digits : `${digits}.0`);
  const [mantissa, exponent] = real.toExponential().split('e') as [string, string];
  if (Number(exponent) >= -4 && Number(exponent) < 17) return withPoint(String(real));
  return `${withPoint(mantissa)}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`;
}
