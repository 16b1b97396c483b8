// When a process may skip the verification.
import { cpSync } from 'node:fs';

import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, type MemoirError } from '../../../../src/entries/index.js';
import { FOR_TOOL } from '../../../../src/entries/internal.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { DependencyEntries } from '../../../../src/log/system-catalog/projection-dependencies.js';
import { platform } from '../../../../src/platform/platform.js';
import { SHORT_LOG_MAX } from '../../../../src/projections/checks/code-version.js';
import { suiteFolder, testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, gross, insertOrders, net, orders, padLog, revenue } from '../../../support/projections/revenue.js';
import * as payments from '../../../support/stores/payment-pipelines.js';

let warnings: unknown[];
let dir: string;
beforeEach(() => {
  dir = testFolder();
  warnings = [];
});

const onError = (error: unknown) => void warnings.push((error as MemoirError).reason ?? error);
const releaseOf = (one = revenue()) => ({ tables: { orders }, events, projections: [one], onError }) as const;

async function open(one = revenue(), options: object = {}) {
  const log = fileLog({ dir, fsync: 'never' });
  const store = await openStore({ ...releaseOf(one), log, retain: 'all', ...options });
  onTestFinished(() => store.close());
  return store;
}

/** Starts a process, and lets it write. Returns its first total, and how many orders its start has folded. */
async function run(
  codeVersion: string | undefined,
  amount = net,
  { writes = 0, ...options }: Record<string, unknown> = {},
) {
  const fold = vi.fn<typeof net>(amount);
  await using store = await open(revenue(fold), { codeVersion, ...options });
  const result = { total: store.read(revenue().read), folded: fold.mock.calls.length };
  await insertOrders(store, writes as number);
  return result;
}

it.each([
  ['a', 0],
  ['b', 2],
])('the codeVersion %s folds %i orders of the golden folder', async (codeVersion, folded) => {
  cpSync(new URL('../../../compatibility/golden/verified', import.meta.url), dir, { recursive: true });
  expect(await run(codeVersion)).toEqual({ total: 200, folded });
});

describe('on a long log', () => {
  const written = suiteFolder();
  beforeAll(async () => {
    await using store = await openStore({ ...releaseOf(), log: fileLog({ dir: written, fsync: 'never' }) });
    await insertOrders(store, 3);
    await padLog(store, SHORT_LOG_MAX + 1);
  });
  beforeEach(() => cpSync(written, dir, { recursive: true }));

  it('each start verifies without a codeVersion, and writes nothing', async () => {
    expect([await run(undefined), await run(undefined)]).toMatchObject([{ folded: 3 }, { folded: 3 }]);
    expect((await open()).head).toBe(SHORT_LOG_MAX + 1);
  });

  it('only the first start of a codeVersion verifies, also if it has written nothing', async () => {
    expect([await run('a'), await run('a', net, { writes: 1 }), await run('a')]).toEqual([
      { total: 300, folded: 3 },
      { total: 300, folded: 0 },
      { total: 400, folded: 0 },
    ]);
    expect(await run('a', net, { readOnly: true })).toEqual({ total: 400, folded: 0 });
  });

  it('another codeVersion repairs the rows, and so does a rollback', async () => {
    await run('a');
    expect([await run('b', gross), await run('b', gross), await run('a')]).toMatchObject([
      { total: 360 },
      { total: 360, folded: 0 },
      { total: 300 },
    ]);
  });

  it.each([
    ['a program without a codeVersion', {}],
    ['a tool', { [FOR_TOOL]: 'writes' }],
    ['a release with keepRows', { codeVersion: 'b', projections: [revenue(gross, { keepRows: true })] }],
  ])('a write of %s ends the record', async (_, options) => {
    await run('a');
    await run(undefined, (order) => (order.id > 3 ? gross(order) : net(order)), { writes: 1, ...options });
    expect(await run('a')).toMatchObject({ total: 400 });
  });

  it('a write of memoir 0.14, which knows no such record, ends it', async () => {
    await run('a');
    {
      // That version sets `conversions` in each transaction, and leaves the sequence `verified` as it is.
      using _ = vi.spyOn(DependencyEntries.prototype, 'writeCodeVersion').mockImplementation((tx) => {
        const name = 'memoir.dependency.conversions.revenue';
        tx.setSequence(name, tx.storedSequences.get(name)! % 2 ** 50);
      });
      await run(undefined, (order) => (order.id > 3 ? gross(order) : net(order)), { writes: 1 });
    }
    expect(await run('a')).toMatchObject({ total: 400 });
  });

  it('a codeVersion does not cover the definition that store.rebuild has brought', async () => {
    await using store = await open(revenue(), { codeVersion: 'a' });
    await store.rebuild(revenue(gross));
    await insertOrders(store, 1);
    await store.close();
    expect(await run('a')).toMatchObject({ total: 400 });
  });

  it('writes during an online verification record nothing', async () => {
    await using store = await open(revenue(gross), { codeVersion: 'a', rebuild: 'online' });
    await Promise.all([insertOrders(store, 1), store.close()]);
    expect(await run('a', gross)).toMatchObject({ total: 480 });
  });

  it('a slow verification suggests the option, once in a process', async () => {
    const { elapsed } = platform;
    const fold = vi.fn<typeof net>(net);
    using _ = vi.spyOn(platform, 'elapsed').mockImplementation(() => elapsed() + 2000 * fold.mock.calls.length);
    const slow = revenue(fold);
    for (const codeVersion of ['a', undefined, undefined]) {
      await (await open(slow, { codeVersion })).close();
      expect(warnings).toEqual(codeVersion === undefined ? ['VerificationSlow'] : []);
    }
  });
});

it('a short log is verified although its codeVersion is the same', async () => {
  await run('a', net, { writes: 3 });
  expect(await run('a', gross)).toMatchObject({ total: 360 });
});

it('on a shared log, a process folds only the batches of another codeVersion', async () => {
  const medium = new BlockMedium();
  const join = async (codeVersion: string) => {
    const fold = vi.fn<typeof net>(net);
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', takeoverMs: 600 });
    return { fold, store: await open(revenue(fold), { log, codeVersion }) };
  };
  const writer = await join('a');
  await insertOrders(writer.store, 3);
  await padLog(writer.store, SHORT_LOG_MAX + 1);
  const followers = [await join('a'), await join('b')];
  await insertOrders(writer.store, 2);
  for (const { store } of followers) await store.waitFor(writer.store.head);
  expect(followers.map(({ fold, store }) => [fold.mock.calls.length, store.read(revenue().read)])).toEqual([
    [0, 500],
    [5, 500],
  ]);
});

describe('a pipeline', () => {
  async function openPipeline(pipe: payments.Pipe) {
    const projections = [payments.totalsOf(pipe)];
    const log = fileLog({ dir, fsync: 'never' });
    const options = { tables: { users: payments.users }, events: payments.events, projections, log, onError };
    const store = await openStore({ ...options, codeVersion: 'a' });
    await padLog(store, SHORT_LOG_MAX + 1);
    const pay = (sum = 1) => store.transact((tx) => tx.emit('Paid', { user: 'ada', sum }));
    return { pay, [Symbol.asyncDispose]: () => store.close() };
  }

  it('is not recorded before two batches, so one write in each process still shows its state', async () => {
    await using first = await openPipeline(payments.unseeded);
    await first.pay();
    await first[Symbol.asyncDispose]();
    await using second = await openPipeline(payments.unseeded);
    await expect(second.pay()).rejects.toMatchObject({ reason: 'HiddenState' });
  });

  it('is not verified again once it has passed two batches', async () => {
    const pipe = vi.fn<payments.Pipe>(payments.keyed);
    await using first = await openPipeline(pipe);
    for (const sum of [1, 2]) await first.pay(sum);
    await first[Symbol.asyncDispose]();
    pipe.mockClear();
    await using _ = await openPipeline(pipe);
    expect(pipe).not.toHaveBeenCalled();
  });

  it('loses its record when a transaction shows hidden state', async () => {
    await using first = await openPipeline(payments.onlyAt(3));
    await first.pay();
    await first.pay();
    await expect(first.pay()).rejects.toMatchObject({ reason: 'HiddenState' });
    await platform.pause();
    await first[Symbol.asyncDispose]();
    await using second = await openPipeline(payments.onlyAt(3));
    await expect(second.pay()).rejects.toMatchObject({ reason: 'HiddenState' });
  });
});

describe('a tenant', () => {
  const openSet = (one: ReturnType<typeof revenue>) =>
    openStores({ ...releaseOf(one), logs: fileLogs({ dir, fsync: 'never' }), openMax: 1 });
  type Stores = Awaited<ReturnType<typeof openSet>>;
  const totalIn = (stores: Stores) => stores.use('a', (store) => store.read(revenue().read));

  async function evict(stores: Stores): Promise<void> {
    await stores.use('b', () => undefined, { create: true });
    await expect.poll(() => stores.stats().open).toBe(1);
  }

  beforeEach(async () => {
    await using first = await openSet(revenue());
    await first.use('a', (store) => insertOrders(store, 3), { create: true });
  });

  it('is verified once in a process', async () => {
    const fold = vi.fn<typeof net>(net);
    await using stores = await openSet(revenue(fold));
    await stores.use('a', (store) => insertOrders(store, 1));
    await evict(stores);
    expect([await totalIn(stores), fold.mock.calls.length]).toEqual([400, 4]);
  });

  it('is verified again if another process has written while it was closed', async () => {
    await using stores = await openSet(revenue(gross));
    expect(await totalIn(stores)).toBe(360);
    await evict(stores);
    const other = await open(revenue(net), { log: fileLog({ dir: `${dir}/stores/a` }), waitForLock: 10_000 });
    expect(other.read(revenue().read)).toBe(300);
    await other.close();
    expect(await totalIn(stores)).toBe(360);
  });
});

it.each(['', ' ', 7, null])('a codeVersion of %j is refused', async (codeVersion) => {
  await expect(open(revenue(), { codeVersion })).rejects.toMatchObject({
    code: 'DefinitionInvalid',
    path: 'codeVersion',
  });
});
