import { withoutUndefined } from '../../platform/collections/without-undefined.js';
import { show } from '../../platform/errors.js';

/**
 * How much history to keep: `'all'`, or the newest batches that are within all the given limits. `batches` is a count,
 * `bytes` a total size, and `ageMs` an age in ms, measured from the newest batch rather than from the clock.
 */
export type Keep = 'all' | { readonly batches?: number; readonly ageMs?: number; readonly bytes?: number };

/** The default window of a store whose batches come from elsewhere, or are stored there. Other stores keep all. */
export const DEFAULT_KEEP = { batches: 100_000 } as const;

const LIMITS = ['batches', 'ageMs', 'bytes'] as const;

/** Validates `keep` or `retain`; returns the invalid option and what is wrong with it, or undefined. */
export function keepOptionError(
  keep: unknown,
  option = 'keep',
): { readonly path: string; readonly says: string } | undefined {
  if (keep === 'all') return undefined;
  if (typeof keep !== 'object' || keep === null)
    return { path: option, says: `must be 'all' or { batches, ageMs, bytes }, got ${show(keep)}` };
  const entries = Object.entries(withoutUndefined(keep)) as readonly [string, unknown][];
  if (entries.length === 0) return { path: option, says: "must have a limit; use 'all' to keep everything" };
  for (const [name, value] of entries) {
    const path = `${option}.${name}`;
    if (!['batches', 'ageMs', 'bytes'].includes(name))
      return { path, says: 'does not exist; use batches, ageMs or bytes' };
    const isCount = Number.isSafeInteger(value) || value === Infinity;
    if (!isCount || (value as number) < 0) return { path, says: `must be a whole number from 0, got ${show(value)}` };
  }
  return undefined;
}

/** Whether a limit drops batches that another one would retain. */
export function isNarrower(one: Keep, other: Keep): boolean {
  const limitOf = (keep: Keep, name: (typeof LIMITS)[number]): number =>
    keep === 'all' ? Infinity : (keep[name] ?? Infinity);
  return LIMITS.some((name) => limitOf(one, name) < limitOf(other, name));
}

/** Combines two settings, taking the stricter value of each limit. */
export function narrower(one: Keep, other: Keep): Keep {
  if (one === 'all' || other === 'all') return one === 'all' ? other : one;
  const limits = LIMITS.filter((name) => (one[name] ?? other[name]) !== undefined).map(
    (name) => [name, Math.min(one[name] ?? Infinity, other[name] ?? Infinity)] as const,
  );
  return Object.fromEntries(limits);
}
