import { isCompacted } from '../../log/position.js';
import type { BlockStore, Slice } from './block-store.js';

/** Blocks or values that are read at the same time from a store that cannot read parts of them. */
const READ_AHEAD = 8;

type Sliced = readonly (Uint8Array | undefined)[];

/** As `BlockStore.sliceBlocks`, for any store. */
export async function sliceBlocks(store: BlockStore, slices: readonly Slice<number>[]): Promise<Sliced> {
  if (slices.length === 0) return [];
  return store.sliceBlocks?.(slices) ?? sliceWhole(slices, (index) => blockIfKept(store, index));
}

/** As `BlockStore.sliceValues`, for any store. */
export async function sliceValues(store: BlockStore, slices: readonly Slice<string>[]): Promise<Sliced> {
  if (slices.length === 0) return [];
  return store.sliceValues?.(slices) ?? sliceWhole(slices, (name) => store.get(name));
}

async function sliceWhole<K>(
  slices: readonly Slice<K>[],
  read: (key: K) => Promise<Uint8Array | undefined>,
): Promise<Sliced> {
  const found = new Map<Slice<K>, Uint8Array>();
  // The readers share one iterator, so each takes the next key when it is free.
  const waiting = Map.groupBy(slices, ({ key }) => key).entries();
  const readWaiting = async (): Promise<void> => {
    for (const [key, wanted] of waiting) {
      const whole = await read(key);
      if (whole === undefined) continue;
      // The slices are copied, so that they do not keep the whole block or value in memory.
      for (const slice of wanted) found.set(slice, new Uint8Array(whole.subarray(slice.at, slice.at + slice.length)));
    }
  };
  await Promise.all(Array.from({ length: READ_AHEAD }, readWaiting));
  return slices.map((slice) => found.get(slice));
}

async function blockIfKept(store: BlockStore, index: number): Promise<Uint8Array | undefined> {
  try {
    for await (const bytes of store.read(index, index)) return bytes;
  } catch (error) {
    if (!isCompacted(error) && index <= (await store.range()).last) throw error;
  }
  return undefined;
}
