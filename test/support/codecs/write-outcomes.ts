import { MemoirError } from '../../../src/entries/index.js';

/** Text that also shows the order of keys, −0, undefined properties, classes, and what can be modified. */
function describeValue(value: unknown): string {
  if (Object.is(value, -0)) return '-0';
  if (typeof value !== 'object' || value === null) return `${typeof value} ${String(value)}`;
  const parts = value instanceof Date ? [value.getTime()] : Object.entries(value).flat().map(describeValue);
  const isGuarded = value instanceof Date ? value.setTime !== Date.prototype.setTime : Object.isFrozen(value);
  const { name } = (Object.getPrototypeOf(value) as object).constructor;
  return `${isGuarded ? 'read-only ' : ''}${name}(${parts.join(', ')})`;
}

/** The result or the error of a write, as text that two stores can compare. */
export function outcomeOf(run: () => unknown): string {
  try {
    return describeValue(run());
  } catch (error) {
    if (!(error instanceof MemoirError)) throw error;
    const issues = Array.isArray(error.cause) ? error.cause.length : 0;
    return `${error.code} at ${error.path} with ${issues} issues: ${error.message}`;
  }
}
