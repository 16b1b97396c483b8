import { afterEach, expect, it, vi } from 'vitest';

import { LargeValues, PARTS } from '../../../../src/storage/blocks/large-values.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const HOUR_MS = 3_600_000;
const PART_BYTES = 200;
const THREE_PARTS = Uint8Array.from({ length: 3 * PART_BYTES }, (_, i) => i % 251);

function open() {
  const store = new BlockMedium().open(undefined, PART_BYTES);
  return { store, values: new LargeValues(store, () => 0) };
}

afterEach(() => void vi.useRealTimers());

it('removes abandoned parts, but not those of an old value or of one that is being written', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const { store, values } = open();
  await values.put('snapshot', [THREE_PARTS]);
  const abandoned = await values.putParts([THREE_PARTS], 0);
  vi.advanceTimersByTime(24 * HOUR_MS);
  const recent = await values.putParts([THREE_PARTS], 0);
  vi.advanceTimersByTime(HOUR_MS);
  await values.deleteAbandoned();
  expect(await values.get('snapshot')).toEqual(THREE_PARTS);
  expect(await store.list(recent.parts)).toHaveLength(3);
  expect(await store.list(abandoned.parts)).toEqual([]);
});

it('reports a value that has lost a part as damaged, not as absent', async () => {
  const { store, values } = open();
  await values.putBytes('snapshot', THREE_PARTS);
  await store.delete((await store.list(PARTS))[1]!);
  await expect(values.get('snapshot')).rejects.toMatchObject({ code: 'Damaged' });
  expect(await values.getIfIntact('snapshot')).toBeUndefined();
});

// An erasure deletes the snapshots that are not intact.
it('does not mistake a failed read for damage', async () => {
  const { store, values } = open();
  await values.put('snapshot', [THREE_PARTS]);
  store.get = () => Promise.reject(new Error('connection lost'));
  await expect(values.getIfIntact('snapshot')).rejects.toThrow('connection lost');
});
