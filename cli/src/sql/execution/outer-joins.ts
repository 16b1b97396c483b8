import type { Expression, Select, Source } from '../statement.js';

/**
 * Turns a left join into an inner join if a condition rejects the null-extended rows that it adds. The result is the
 * same, and its table can then come anywhere in the order.
 */
export function reduceOuterJoins(select: Select): Pick<Select, 'conditions' | 'leftJoins'> {
  const conditions = [...select.conditions];
  const leftJoins = new Map(select.leftJoins);
  // From the last to the first, because the `on` of a reduced join may reject the null-extended rows of an earlier one.
  for (const [source, on] of [...leftJoins].reverse()) {
    if (!conditions.some((condition) => isStrictIn(condition, source))) continue;
    leftJoins.delete(source);
    conditions.push(...on);
  }
  return { conditions, leftJoins };
}

/** True if the expression is null whenever all columns of the source are. False if that is not certain. */
function isStrictIn(expression: Expression, source: Source): boolean {
  const isStrict = (operand: Expression): boolean => isStrictIn(operand, source);
  switch (expression.kind) {
    case 'column':
      return expression.source === source;
    case 'comparison':
      return expression.operator !== 'is' && expression.operands.some(isStrict);
    case 'arithmetic':
    case 'cast':
    case 'function':
    case 'like':
    case 'not':
      return expression.operands.some(isStrict);
    case 'in':
      return isStrict(expression.operands[0]!);
    default:
      return false;
  }
}
