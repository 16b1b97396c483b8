import { generateShared } from '../../platform/runtime/generated-code.js';
import type { Shape } from './shape.js';

/** Prefetches records into the CPU cache. The returned number is meaningless. */
export type PrefetchRecords = (values: readonly unknown[]) => number;

/**
 * Compiles a function that prefetches records in one tight loop, so that their cache misses overlap. The caller must
 * store the returned number, or V8 optimises the reads away.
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
