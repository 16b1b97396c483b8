// The name of a value records before which offset the history was deleted, while the blocks still have it. The highest
// offset counts, so several processes can record one at the same time. A reset changes the log's generation, which
// hides the older records.

import type { BlockStore } from './block-store.js';

const FLOORS = 'floors/';

/** 0 if there is no record. */
export async function readFloor(store: BlockStore, generation: string): Promise<number> {
  return Math.max(0, ...(await store.list(`${FLOORS}${generation}/`)).map(offsetIn));
}

/** Records an offset, and removes the records that `isObsolete` selects. Default: the lower ones. */
export async function writeFloor(
  store: BlockStore,
  generation: string,
  offset: number,
  isObsolete = (other: number): boolean => other < offset,
): Promise<void> {
  const folder = `${FLOORS}${generation}/`;
  await store.put(`${folder}${offset}`, Uint8Array.of(1));
  for (const name of await store.list(folder)) if (isObsolete(offsetIn(name))) await store.delete(name);
}

function offsetIn(name: string): number {
  return Number(name.slice(name.lastIndexOf('/') + 1));
}
