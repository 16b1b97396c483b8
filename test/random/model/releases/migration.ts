import type { Migration } from './definitions.js';

export type Data = Record<string, unknown>;

export interface BatchFacts {
  readonly at: number;
  readonly meta: Data;
}

/** The code of a step, for the store and the model. It stays as it was written, whatever later releases change. */
export function migrate({ source, target, formula, suffix }: Migration, data: Data, batch?: BatchFacts): Data {
  if (source === undefined) return { ...data, [target]: `${String(batch?.meta['actor'])} at ${batch?.at}` };
  const { [source]: value, ...rest } = data;
  if (value === undefined) return rest;
  // Like a step that parses an address, it cannot handle every text.
  if (formula === 'parse' && (value as string).startsWith('erased')) throw new Error(`cannot parse ${value as string}`);
  return { ...rest, [target]: formula === 'tenfold' ? Number(value) * 10 : `${value as string} ${suffix}` };
}
