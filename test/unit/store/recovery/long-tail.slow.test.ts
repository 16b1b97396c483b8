import { describe, expect, it } from 'vitest';

import { fill, LedgerFolder, type Ledger } from '../../../support/stores/ledger.js';

const HEAD = 5000;
const NO_SNAPSHOTS = { snapshotEvery: { batches: 10 * HEAD }, segmentBytes: 2 ** 17 };

describe('a folder with many batches after its snapshot', () => {
  it('keeps only the newest batches in memory on opening, and still answers reads of older ones', async () => {
    const folder = await new LedgerFolder().write(100);
    const writer = await folder.open({}, NO_SNAPSHOTS);
    await fill(writer, HEAD);
    await writer.close();
    async function opened(options: object) {
      const store = await folder.open(options, NO_SNAPSHOTS);
      const delivered: number[] = [];
      store.changes({ from: 101 }).subscribe(({ offset }) => delivered.push(offset));
      await expect.poll(() => delivered.at(-1)).toBe(HEAD);
      const answers = {
        delivered: delivered.length,
        batch: await store.batch(200),
        states: await Array.fromAsync([100, 200, 904, 905], async (offset) => [
          ...(await store.asOf(offset)).accounts.scan(),
        ]),
        history: await store.history('accounts', 3),
        diff: await store.diff(150, 300),
        stream: await Array.fromAsync(store.stream('account-3').read()),
      };
      const { batches } = store.stats().log;
      await store.close();
      return { batches, answers };
    }
    const quick = await opened({});
    const whole = await opened({ keep: 'all' });
    expect([quick.batches, whole.batches]).toEqual([4096, HEAD - 100]);
    expect(quick.answers).toEqual(whole.answers);
  });

  it('keeps the state hashes of all those batches, also after further ones', async () => {
    const folder = await new LedgerFolder().write(100);
    const writer = await folder.open({ stateHash: true }, NO_SNAPSHOTS);
    const first = writer.head;
    await fill(writer, HEAD);
    const hashesOf = (store: Ledger) => Array.from({ length: HEAD + 1 - first }, (_, i) => store.stateHash(first + i));
    const written = hashesOf(writer);
    await writer.close();
    const store = await folder.open({ stateHash: true }, NO_SNAPSHOTS);
    expect(store.stats().log.batches).toBe(4096);
    expect(hashesOf(store)).toEqual(written);
    expect(() => store.stateHash(first - 1)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
    // The list of hashes is trimmed when it is full.
    await fill(store, 2 * HEAD - 1500);
    expect(hashesOf(store)).toEqual(written);
    expect(folder.errors).toEqual([]);
  });
});
