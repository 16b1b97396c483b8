import { generateShared } from '../../platform/runtime/generated-code.js';
import type { Shape } from './shape.js';

/** Reads the memory of records. Returns a number without a meaning. */
export type PrefetchRecords = (values: readonly unknown[]) => number;

/**
 * Compiles a function that reads the memory of some records, all at once, so that the cache misses overlap. It returns
 * a number to store, since V8 leaves out reads without a use.
 */
export function recordPrefetcher(shape: Shape): PrefetchRecords {
  const fields = shape.kind === 'record' ? shape.fields : [];
  const reads = fields.flatMap(({ name, optional, shape: { kind } }) => {
    if (optional || name in Object.prototype) return [];
    const item = `value[${JSON.stringify(name)}]`;
    if (kind === 'number' || kind === 'int') return [`sum += ${item};`];
    return kind === 'string' || kind === 'list' ? [`sum += ${item}.length;`] : [];
  });
  const code = `(values) => {
    let sum = 0;
    for (let i = 0; i < values.length; i++) { const value = values[i]; ${reads.join(' ')} }
    return sum;
  }`;
  return generateShared<PrefetchRecords>(code, {}) ?? (() => 0);
}
