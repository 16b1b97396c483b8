import { encodePlain, JsonValues } from '../output/json-values.js';
import { printable } from '../output/terminal.js';
import type { Expression, Output, Value } from './statement.js';

/** Writes rows as JSON. It joins the members itself, because an object moves keys such as "1" to the front. */
export function jsonRow(columns: readonly Output[]): (row: readonly Value[]) => string {
  const keys = columns.map(({ name }) => JSON.stringify(name));
  const encoders = columns.map(({ expression }) => encoderOf(expression));
  const memberOf = (value: Value, column: number): string => {
    const encoded = value === null ? null : encoders[column]!(value);
    return `${keys[column]}:${JSON.stringify(encoded)}`;
  };
  // The escapes of `printable` are valid in JSON.
  return (row) => printable(`{${row.map(memberOf).join(',')}}`);
}

/** Encodes values as `memoir rows --json` does. */
function encoderOf(expression: Expression): (value: Value) => unknown {
  if (expression.kind === 'column') return new JsonValues(expression.source.table.row).of(expression.shape).toJson;
  const { type } = expression;
  if (type === 'any') return encodePlain;
  if (type === 'bigint' || type === 'date' || type === 'bytes') {
    const values = new JsonValues({ kind: type });
    return (value) => values.toJson(value);
  }
  // An integer beyond 2^53 is a bigint. As a string, it keeps all its digits.
  return (value) => (typeof value === 'bigint' ? String(value) : encodePlain(value));
}
