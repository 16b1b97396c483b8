import { encodePlain, JsonValues } from '../output/json-values.js';
import { printable } from '../output/terminal.js';
import type { Expression, Output, Value } from './statement.js';

/** Writes rows as JSON objects. An object of JavaScript would move keys such as "1" to the front. */
export function jsonRow(columns: readonly Output[]): (row: readonly Value[]) => string {
  const keys = columns.map(({ name }) => JSON.stringify(name));
  const encoders = columns.map(({ expression }) => encoderOf(expression));
  return (row) => {
    const members = row.map((value, i) => `${keys[i]}:${JSON.stringify(value === null ? null : encoders[i]!(value))}`);
    // The escapes of `printable` are valid in JSON.
    return printable(`{${members.join(',')}}`);
  };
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
  // An integer that has outgrown a number keeps its digits.
  return (value) => (typeof value === 'bigint' ? String(value) : encodePlain(value));
}
