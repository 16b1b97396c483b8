import type { BatchSequences, Sequences } from './sequences.js';

const STORE_HEAD = 'memoir.setting.store-head';

/** The last batch that a single store wrote before it was restored into a cluster; 0 if there was no such store. */
export function storeHeadIn(sequences: Sequences): number {
  return sequences.get(STORE_HEAD) ?? 0;
}

export function storeHeadSequences(offset: number): BatchSequences {
  return { [STORE_HEAD]: offset };
}
