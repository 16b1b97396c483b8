import { expect, it, onTestFinished, vi } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { OnlineBuild } from '../../../../src/projections/building/online-build.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { bids, events, prices, tables, wealth } from '../../../support/projections/auctions.js';

const offer = (n: number) => ({ item: 'lamp', person: 'ada', n });

/** A log with many writers, and a process of its first release. No background rebuild starts within the test. */
async function deployment() {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', writers: 'many', takeoverMs: 600_000 });
  const open = async (version: number, options = {}) => {
    const store = await openStore({
      tables,
      events,
      projections: [wealth(), prices(version), bids()],
      log,
      keep: { batches: 2 },
      retain: { batches: 3 },
      ...options,
    });
    onTestFinished(() => store.close());
    return store;
  };
  const old = await open(1);
  await old.transact((tx) => tx.emit('Listed', offer(10)));
  await old.transact((tx) => tx.emit('Bid', offer(2)));
  return { open, old };
}

/** Stops the next build just before its swap. */
function holdNextBuild() {
  const reached = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const spy = vi.spyOn(OnlineBuild.prototype, 'inspect').mockImplementationOnce(() => {
    reached.resolve();
    return released.promise;
  });
  onTestFinished(() => spy.mockRestore());
  return { reached: reached.promise, release: released.resolve };
}

it('a rebuild includes a dependent projection that the previous release rebuilt meanwhile', async () => {
  const { open, old } = await deployment();
  const build = holdNextBuild();
  const next = await open(2, { rebuild: 'online' });
  await build.reached;
  await old.sync();
  await old.rebuild(bids());
  await next.sync();
  build.release();
  await next.waitForRebuilds();
  expect(next.now().bids.get('lamp')?.n).toBe(22);
});

it('a dependent projection that the old release rebuilds late is stale until its source is rebuilt', async () => {
  const { open, old } = await deployment();
  const build = holdNextBuild();
  const rebuilding = old.rebuild(bids());
  await build.reached;
  const next = await open(2);
  await old.sync();
  build.release();
  await rebuilding;
  await next.sync();
  expect(() => next.now().bids.size).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
  expect((await open(2)).now().bids.get('lamp')?.n).toBe(22);
});

it('the previous release deletes no batches while its projections need them for a rebuild', async () => {
  const { open, old } = await deployment();
  await (await open(2)).close();
  for (let i = 0; i < 8; i++) {
    await old.transact((tx) => tx.emit('Bid', offer(2)));
    await old.saveSnapshot();
  }
  await old.close();
  expect((await open(1)).now().bids.get('lamp')?.n).toBe(9 * 12);
});
