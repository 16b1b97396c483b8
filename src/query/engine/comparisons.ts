import type { Comparison, Condition } from '../checked-query.js';

/** The four comparisons by order: which end of a range each one bounds, and whether the range includes that bound. */
export const INEQUALITIES = {
  gt: { bounds: 'low', isInclusive: false },
  gte: { bounds: 'low', isInclusive: true },
  lt: { bounds: 'high', isInclusive: false },
  lte: { bounds: 'high', isInclusive: true },
} as const;

export type Inequality = keyof typeof INEQUALITIES;

export function isInequality(kind: string): kind is Inequality {
  return Object.hasOwn(INEQUALITIES, kind);
}

/** True for a comparison by order, and for one of strings such as `contains`. */
export function isComparison(condition: Condition): condition is Comparison {
  return 'value' in condition;
}
