// Scalar functions, `||` and `cast`. All are null if an operand is, and spend for the text that they read.
import { formatCount, LIMITS } from '../limits.js';
import { refusal, type Place } from '../refusal.js';
import type { ExpressionOf, Value } from '../statement.js';
import { abs, round } from './arithmetic.js';
import { convert } from './casts.js';
import { dayOf, dayOfSeconds } from './dates.js';
import type { Evaluate, Execution } from './execution.js';
import { length, lower, substr, upper } from './text.js';
import { toNumeric } from './values.js';

/** The steps of work that a call counts for, and the characters of its operands that count as another one. */
const STEPS_PER_CALL = 0.25;
const CHARACTERS_PER_STEP = 32;

type Call = ExpressionOf<'function' | 'cast'>;
type Implementation = (...values: NonNullable<Value>[]) => Value;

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
