// Creates the nodes of bound expressions. All of them come from `expression`, which enforces the limit on their size.
import type { A_Const } from 'libpg-query';

import { formatCount, LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import type { Expression, Operation, Type, Value } from '../statement.js';

const INTEGER = /^\s*[-+]?\d+\s*$/;
/** The parser gives `x'00ff'` as `x00ff`. */
const WHOLE_BYTES = /^x([\da-f]{2})*$/i;

/** @throws `Failure` if the expression is too large */
export function expression(
  operation: Operation,
  type: Type,
  place: Place,
  operands: readonly Expression[] = [],
): Expression {
  let size = 1 + totalSize(operands);
  if ('select' in operation) size += operation.select.size;
  if (size > LIMITS.parts) throw refusal(place, `the expression has more than ${formatCount(LIMITS.parts)} parts`);
  return { ...operation, type, place, operands, size };
}

export function totalSize(expressions: readonly Expression[]): number {
  return expressions.reduce((sum, { size }) => sum + size, 0);
}

export function constant(value: Value, type: Type, place: Place): Expression {
  return expression({ kind: 'constant', value }, type, place);
}

/** A constant of the syntax tree, which leaves out values that are 0, false or empty. */
export function bindConstant({ ival, fval, sval, boolval, bsval }: A_Const, place: Place): Expression {
  if (ival !== undefined) return constant(ival.ival ?? 0, 'integer', place);
  if (fval !== undefined) return numberConstant(fval.fval!.replaceAll('_', ''), place);
  if (sval !== undefined) return constant(sval.sval ?? '', 'text', place);
  if (boolval !== undefined) return constant(boolval.boolval ?? false, 'boolean', place);
  if (bsval !== undefined) return bytesConstant(bsval.bsval!, place);
  return constant(null, 'null', place);
}

/** A number as SQL writes it. Without a point or an exponent it is an integer, and keeps all its digits. */
export function numberConstant(text: string, place: Place): Expression {
  const number = Number(text);
  if (Number.isNaN(number)) throw refusal(place, `${text} is not a decimal number`);
  const isInteger = INTEGER.test(text) && Number.isFinite(number);
  // Adding 0 turns −0 into 0.
  if (!isInteger) return constant(number + 0, 'number', place);
  return Number.isSafeInteger(number) ? constant(number, 'integer', place) : constant(BigInt(text), 'bigint', place);
}

function bytesConstant(bitString: string, place: Place): Expression {
  if (!WHOLE_BYTES.test(bitString)) throw unsupported(place, 'a string of bits', "write bytes as x'00ff'");
  return constant(new Uint8Array(Buffer.from(bitString.slice(1), 'hex')), 'bytes', place);
}
