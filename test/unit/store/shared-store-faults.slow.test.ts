/** Several stores on one log, with a database that loses answers, delays requests, and stores that fail silently. */
import * as t from 'io-ts';
import { setTimeout as sleep } from 'node:timers/promises';

import { describe, expect, it } from 'vitest';

import { MemoirError, openStore, table } from '../../../src/entries/index.js';
import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { TestRandom } from '../../support/random/test-random.js';
import { BlockMedium, type BlockFaults } from '../../support/logs/memory-block-store.js';

const tables = {
  counts: table(t.strict({ id: t.string, count: t.number }), { primaryKey: 'id' }),
  moves: table(t.strict({ no: t.number, id: t.string, count: t.number }), {
    primaryKey: 'no',
    indexes: { byId: ['id'] },
  }),
};

/** Like a process: it can be killed, after which nothing that it sends arrives. */
async function start(medium: BlockMedium, writers: 'one' | 'many', faults: BlockFaults) {
  const blocks = medium.open(faults);
  let isDead = false;
  const never = new Promise<never>(() => undefined);
  const mortal = new Proxy(blocks, {
    get: (_, name: keyof BlockStore) => {
      const value = blocks[name];
      if (typeof value !== 'function') return value;
      return (...args: never[]) => (isDead ? never : (value as (...given: never[]) => unknown).apply(blocks, args));
    },
  });
  const log = sharedLog(() => Promise.resolve(mortal), {
    name: 'test',
    writers,
    takeoverMs: 60,
    keep: { batches: 50 },
    snapshotEvery: { batches: 30 },
  });
  const store = await openStore({
    tables,
    log,
    stateHash: true,
    idWindow: 10_000,
    keep: { batches: 50 },
    retain: { batches: 50 },
    onError: () => undefined,
  });
  return { store, kill: () => void (isDead = true) };
}

type Started = Awaited<ReturnType<typeof start>>;

describe.each(['one', 'many'] as const)('several stores on one log, with writers: %s', (writers) => {
  it.each([1, 2])('lose, move and repeat no transaction (seed %i)', async (seed) => {
    const chance = new TestRandom(seed);
    const random = () => chance.next();
    const faults = { random, lostAnswers: 0.05, lateAppends: 0.05, staleRanges: seed % 2 === 0 ? 0.2 : 0, delayMs: 3 };
    const medium = new BlockMedium();
    const stores: Started[] = [];
    for (let i = 0; i < 3; i++) stores.push(await start(medium, writers, faults));
    const acknowledged = new Map<string, number>();
    const ending = new AbortController();
    const isOver = () => ending.signal.aborted;

    const client = async (name: string) => {
      for (let i = 0; !isOver(); i++) {
        const id = `${name}-${i}`;
        // Repeats the transaction with its id until a store says that it is in the log.
        while (!acknowledged.has(id) && !isOver()) {
          const { store } = stores[Math.floor(random() * stores.length)]!;
          const done = store.transact(
            (tx) => {
              const count = (tx.counts.get('all')?.count ?? 0) + 1;
              tx.counts.put({ id: 'all', count });
              tx.moves.insert({ no: tx.nextId('moves'), id, count });
            },
            { id },
          );
          const timeout = sleep(200).then(() => undefined);
          const batch = await Promise.race([done, timeout]).catch((error: unknown) => {
            expect(error).toBeInstanceOf(MemoirError);
            return undefined;
          });
          if (batch === undefined) await sleep(5);
          else acknowledged.set(id, batch.offset);
          // Where ranges can be stale, this appends a block.
          const reader = stores[Math.floor(random() * stores.length)]!.store;
          if (random() < 0.2) await Promise.race([reader.sync().catch(() => undefined), sleep(50)]);
        }
      }
    };
    const clients = Array.from({ length: 12 }, (_, i) => client(`c${i}`));
    for (let round = 0; round < 6; round++) {
      await sleep(150);
      const at = Math.floor(random() * stores.length);
      const left = stores[at]!;
      if (random() < 0.5) left.kill();
      else await left.store.close();
      stores[at] = await start(medium, writers, faults);
    }
    await sleep(200);
    await expect
      .poll(() => acknowledged.size, { timeout: 60_000 })
      .toBeGreaterThan(50)
      .finally(() => ending.abort());
    await Promise.all(clients);

    await Promise.all(stores.map(({ store }) => store.sync()));
    const moves = [...stores[0]!.store.now().moves.scan()];
    expect(moves.map(({ no, count }) => [no, count])).toEqual(moves.map((_, i) => [i + 1, i + 1]));
    const offsets = new Map(moves.map(({ id, no }) => [id, no]));
    expect(offsets.size).toBe(moves.length);
    for (const [id, offset] of acknowledged) expect(offsets.get(id), id).toBe(offset);
    for (const { store } of stores) {
      expect(store.stateHash()).toBe(stores[0]!.store.stateHash());
      store.check();
    }
    await Promise.all(stores.map(({ store }) => store.close()));
  });
});
