import type { Migration } from './definitions.js';

export type Data = Record<string, any>;

export interface BatchFacts {
  readonly at: number;
  readonly meta: Data;
}

/** The code of a step, for the store and the model. It stays as it was written, whatever later releases change. */
export function migrate({ source, target, formula, suffix }: Migration, data: Data, batch?: BatchFacts): Data {
  if (source === undefined) return { ...data, [target]: `${batch?.meta['actor']} at ${batch?.at}` };
  const { [source]: value, ...rest } = data;
  if (value === undefined) return rest;
  // Like a step that parses an address, it cannot handle every text.
  if (formula === 'parse' && value.startsWith('erased')) throw new Error(`cannot parse ${value}`);
  return { ...rest, [target]: formula === 'tenfold' ? value * 10 : `${value} ${suffix}` };
}
