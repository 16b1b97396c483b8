// Stored text takes no further memory when a statement holds it, but computed text does. These functions measure it for
// the budget, in values.
import type { Expression, Value } from '../statement.js';
import type { Evaluate, Execution } from './execution.js';

const CHARACTERS_PER_VALUE = 16;

/** Measures a value of an expression. */
export function textSizeOf(expression: Expression): (value: Value) => number {
  if (!computesText(expression)) return () => 0;
  return (value) => (typeof value === 'string' ? Math.floor(value.length / CHARACTERS_PER_VALUE) : 0);
}

/** Measures a row that has a value for each expression. */
export function textSizeOfRow(expressions: readonly Expression[]): (row: readonly Value[]) => number {
  if (!expressions.some(computesText)) return () => 0;
  const sizes = expressions.map(textSizeOf);
  return (row) => sizes.reduce((sum, sizeOf, i) => sum + sizeOf(row[i]!), 0);
}

/** Evaluates the compiled forms of some expressions. A single row can exceed the budget, so it is held as it grows. */
export function compileRow(
  expressions: readonly Expression[],
  columns: readonly Evaluate[],
  { budget }: Execution,
): () => Value[] {
  if (!expressions.some(computesText)) return () => columns.map((evaluate) => evaluate());
  const sizes = expressions.map(textSizeOf);
  const sizeOfRow = textSizeOfRow(expressions);
  return () => {
    const row = columns.map((evaluate, i) => {
      const value = evaluate();
      budget.hold(sizes[i]!(value), expressions[i]!.place);
      return value;
    });
    budget.release(sizeOfRow(row));
    return row;
  };
}

function computesText(expression: Expression): boolean {
  if (expression.type !== 'text' && expression.type !== 'any') return false;
  if (expression.kind === 'scalarSelect') return computesText(expression.select.outputs[0]!.expression);
  return expression.kind === 'function' || expression.operands.some(computesText);
}
