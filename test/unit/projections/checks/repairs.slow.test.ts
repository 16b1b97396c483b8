// Who repairs a projection whose rows differ, and what waits for that.
import { setTimeout as sleep } from 'node:timers/promises';

import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { Engine } from '../../../../src/engine/tables/engine.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { count, groupBy, sum } from '../../../../src/entries/folds.js';
import {
  createStore,
  openStore,
  projection,
  readAt,
  readSnapshot,
  table,
  timeline,
  type MemoirError,
  type Projection,
} from '../../../../src/entries/index.js';
import { FOR_TOOL } from '../../../../src/entries/internal.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { platform } from '../../../../src/platform/platform.js';
import { heap } from '../../../../src/platform/runtime/heap.js';
import { TableComparison } from '../../../../src/projections/building/table-comparison.js';
import { Verifier } from '../../../../src/projections/checks/verifier.js';
import { eventually } from '../../../support/async/eventually.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, gross, insertOrders, net, orders, revenue } from '../../../support/projections/revenue.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { testCluster } from '../../../support/state-machines/nodes.js';

let dir: string;
beforeEach(() => void (dir = testFolder()));

async function open(projections: readonly Projection[], options: object = {}) {
  const reasons: unknown[] = [];
  const onError = (error: unknown) => void reasons.push((error as MemoirError).reason ?? error);
  const log = fileLog({ dir, fsync: 'never' });
  const given = { tables: { orders }, events, log, retain: 'all', onError } as const;
  const store = await openStore({ ...given, projections: projections as [ReturnType<typeof revenue>], ...options });
  onTestFinished(() => store.close());
  return { store, reasons, total: () => store.read(revenue().read) };
}

async function fill(projections: readonly Projection[]): Promise<void> {
  const { store } = await open(projections);
  await insertOrders(store, 3);
  await store.close();
}

/** Opens a standby, and resolves when it is warm. */
async function standBy(one: Projection) {
  const warm = Promise.withResolvers<void>();
  const opening = open([one], { standby: { onChange: () => warm.resolve() } });
  await warm.promise;
  return { opening };
}

/** Copies the revenue. */
const copy = (keepRows = false) =>
  projection({
    name: 'copy',
    keepRows,
    sources: revenue().tables,
    tables: { copy: table(z.object({ id: z.int(), n: z.number() }), { primaryKey: 'id' }) },
    on: { changes: { revenue: (tx, { after }, { offset }) => void tx.copy.put({ id: offset, n: after!.value }) } },
  });

const copiesIn = (store: { now(): object }) =>
  Array.from((store.now() as { copy: { scan(): Iterable<{ n: number }> } }).copy.scan(), ({ n }) => n);

const REFUSED = { code: 'ProjectionStale', reason: 'FoldChanged' };

/** Lets no comparison begin until the returned function is called. Each begins with a pause. */
function holdVerification(): () => void {
  const resumed = Promise.withResolvers<void>();
  // oxlint-disable-next-line typescript/unbound-method
  const { settle } = Verifier.prototype;
  const spy = vi.spyOn(Verifier.prototype, 'settle').mockImplementationOnce(async function (this: Verifier) {
    using _ = vi.spyOn(platform, 'pause').mockReturnValueOnce(resumed.promise);
    await settle.call(this);
    await platform.wait(1);
  });
  onTestFinished(() => spy.mockRestore());
  return () => resumed.resolve();
}

describe('a repair', () => {
  it('includes the readers and the past', async () => {
    await fill([revenue(), copy()]);
    const { store, reasons } = await open([revenue(gross), copy()]);
    expect([copiesIn(store), reasons]).toEqual([[120, 240, 360], ['ProjectionRepaired']]);
    expect(await readAt(store, 2, revenue().read)).toBe(240);
  });

  it('does not undo a migrate step of a reader', async () => {
    await fill([revenue(), copy()]);
    const migrate = { copy: { 2: (row: { id: number; n: number }) => ({ ...row, n: row.n / 100 }) } };
    const { store, reasons } = await open([revenue(gross), copy()], { migrate });
    expect([copiesIn(store).slice(0, 3), reasons]).toEqual([
      [1, 2, 3],
      ['ReaderNotRebuilt', 'ProjectionRepaired'],
    ]);
  });

  it('refuses the opening if it fails, and releases the folder', async () => {
    await fill([revenue()]);
    vi.spyOn(TableComparison.prototype, 'write').mockImplementationOnce(() => JSON.parse(''));
    await expect(open([revenue(gross)])).rejects.toThrow(SyntaxError);
    expect((await open([revenue()])).total()).toBe(300);
  });

  it('is left to the program by a tool', async () => {
    await fill([revenue()]);
    const { total, reasons } = await open([revenue(gross)], { [FOR_TOOL]: true });
    expect([total(), reasons]).toEqual([300, []]);
  });

  it('ends before a standby has taken over', async () => {
    const writer = await open([revenue()]);
    const { opening } = await standBy(revenue(gross));
    await insertOrders(writer.store, 3);
    await writer.store.close();
    const { total, reasons } = await opening;
    expect([total(), reasons]).toEqual([360, ['ProjectionRepaired']]);
  });
});

describe('a standby', () => {
  it('verifies once, folds each new batch, and takes over without folding again', async () => {
    const writer = await open([revenue()]);
    await insertOrders(writer.store, 3);
    const fold = vi.fn<typeof net>(net);
    const { opening } = await standBy(revenue(fold));
    expect(fold).toHaveBeenCalledTimes(3);
    await insertOrders(writer.store, 2);
    await writer.store.close();
    expect([(await opening).total(), fold.mock.calls.length]).toEqual([500, 5]);
  });

  it.each([0, 3])('repairs at the takeover if the orders after the first %i differ', async (equal) => {
    const writer = await open([revenue()]);
    await insertOrders(writer.store, 3);
    const { opening } = await standBy(revenue((order) => (order.id > equal ? gross(order) : net(order))));
    await insertOrders(writer.store, 1);
    await writer.store.close();
    expect((await opening).total()).toBe(480 - 20 * equal);
  });
});

describe("with rebuild: 'online'", () => {
  it('the store accepts writes, and refuses reads until it has verified and repaired the rows', async () => {
    await fill([revenue(), copy()]);
    const resume = holdVerification();
    const { store, total, reasons } = await open([revenue(gross), copy()], { rebuild: 'online' });
    const seen: unknown[] = [];
    store.live(revenue().read).subscribe((value) => seen.push(value));
    await insertOrders(store, 1);
    for (const read of [total, () => copiesIn(store)]) expect(read).toThrow(expect.objectContaining(REFUSED));
    await expect(store.transact(revenue().read)).rejects.toMatchObject(REFUSED);
    expect(store.stats().rebuilds).toMatchObject([{ projection: 'revenue' }, { projection: 'copy' }]);
    resume();
    await store.waitForRebuilds();
    await expect.poll(() => [total(), seen, reasons]).toEqual([480, [480], ['ProjectionRepaired']]);
  });

  it('a command waits for the verification, even if it catches the refusal', async () => {
    await fill([revenue()]);
    const resume = holdVerification();
    const total = commandOn(revenue().tables)(z.null(), (tx) => {
      try {
        return revenue().read(tx);
      } catch {
        return 0;
      }
    });
    const { store } = await open([revenue()], { rebuild: 'online', commands: { total } });
    const answer = (store as unknown as { run(name: string, input: null): Promise<unknown> }).run('total', null);
    await platform.wait(50);
    resume();
    expect(await answer).toMatchObject({ value: 300 });
  });

  it('a failure is reported, ends the waits, and is tried again', async () => {
    await fill([revenue()]);
    const hasRoom = vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
    onTestFinished(() => hasRoom.mockRestore());
    const { store, total, reasons } = await open([revenue()], { rebuild: 'online' });
    await expect(store.waitForRebuilds()).rejects.toMatchObject({ reason: 'RebuildFailed' });
    expect([reasons, store.stats().rebuilds]).toMatchObject([['RebuildFailed'], [{ state: 'failed' }]]);
    hasRoom.mockRestore();
    await expect.poll(total).toBe(300);
    expect(store.stats().rebuilds).toBeUndefined();
  });
});

describe.each(['a folder', 'a shared log', 'a read-only store'])('without room for two copies, %s', (kind) => {
  const sums = groupBy({ name: 'sums', of: { orders }, by: 'tax', measures: { net: sum('net') } });
  let options: object;
  beforeEach(async () => {
    const medium = new BlockMedium();
    options = kind === 'a shared log' ? { log: sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' }) } : {};
    const { store } = await open([revenue(), copy(), sums], options);
    await insertOrders(store, 3);
    await store.close();
    if (kind === 'a read-only store') options = { readOnly: true };
    // There is room only between the moment at which the rows are dropped and the next recovery.
    const adopt = vi.spyOn(Engine.prototype, 'adopt');
    const start = vi.spyOn(Verifier.prototype, 'start');
    const isEmpty = () => adopt.mock.calls.length > 0 && start.mock.calls.length === 1;
    const hasRoom = vi.spyOn(heap, 'hasRoomFor').mockImplementation(isEmpty);
    onTestFinished(() => [adopt, start, hasRoom].forEach((spy) => spy.mockRestore()));
  });

  it('compares hashes, and opens', async () => {
    const { store, total, reasons } = await open([revenue(), copy(), sums], options);
    expect([total(), copiesIn(store), store.now().orders.size, reasons]).toEqual([300, [100, 200, 300], 3, []]);
  });

  it('refuses a changed fold, and names keepRows', async () => {
    const refusal = { reason: 'RebuildFailed', message: expect.stringContaining('`keepRows: true`') };
    await expect(open([revenue(gross), copy(), sums], options)).rejects.toMatchObject(refusal);
  });
});

it('a restore and a store in memory repair a ready-made projection whose callback has changed', async () => {
  const large = (limit: number) => ({
    tables: { orders },
    projections: [
      groupBy({ name: 'large', of: { orders }, by: 'tax', where: (row) => row.net > limit, measures: { n: count() } }),
    ],
    onError() {},
  });
  using first = createStore(large(50));
  await insertOrders(first, 3);
  const snapshot = await readSnapshot(await first.snapshot().toBytes());
  using created = createStore({ ...large(150), snapshot });
  using restored = createStore(large(150));
  await restored.restore(snapshot);
  expect([first, created, restored].map((store) => store.now().large.size)).toEqual([1, 0, 0]);
});

describe('a read-only store', () => {
  it('folds its own rows, also for new batches and the past, and writes nothing', async () => {
    const writer = await open([revenue(), copy()]);
    await insertOrders(writer.store, 3);
    const { store, total, reasons } = await open([revenue(gross), copy()], { readOnly: true });
    expect([total(), copiesIn(store), reasons]).toEqual([360, [120, 240, 360], ['ProjectionRepaired']]);
    await insertOrders(writer.store, 1);
    await store.waitFor(4);
    expect([total(), await readAt(store, 2, revenue().read)]).toEqual([480, 240]);
    expect([writer.total(), writer.store.head]).toEqual([400, 4]);
  });

  it.each([0, 2])('never shows the rows of another fold, if %i batches were equal at the opening', async (equal) => {
    const writer = await open([revenue(({ id }) => (id > equal ? 0 : 100)), copy()]);
    await insertOrders(writer.store, equal);
    const { store, total, reasons } = await open([revenue(), copy()], { readOnly: true });
    await insertOrders(writer.store, 1);
    await store.waitFor(equal + 1);
    const expected = 100 * (equal + 1);
    expect([total(), copiesIn(store).at(-1)]).toEqual([expected, expected]);
    expect(reasons).toEqual(['ProjectionRepaired']);
  });

  it('can read its projections once waitFor has resolved after a restore', async () => {
    const writer = await open([revenue()]);
    await insertOrders(writer.store, 3);
    const { store, total } = await open([revenue()], { readOnly: true });
    const { promise: reloaded, resolve } = Promise.withResolvers<unknown>();
    const doubt = vi.spyOn(Verifier.prototype, 'doubtReloadedRows');
    onTestFinished(() => doubt.mockRestore());
    await writer.store.restore(await writer.store.snapshot().toBytes());
    await insertOrders(writer.store, 1);
    store.live((db) => db.orders.size).subscribe((size) => size === 4 && resolve(size));
    await reloaded;
    await store.waitFor(store.head);
    expect([total(), doubt.mock.calls.length]).toEqual([400, 2]);
  });

  describe('while it verifies a reloaded state', () => {
    async function openVerifying() {
      await fill([revenue()]);
      using start = vi.spyOn(Verifier.prototype, 'start');
      const { store, total } = await open([revenue()], { readOnly: true });
      // The verification begins with a pause.
      using _ = vi.spyOn(platform, 'pause').mockImplementationOnce(() => sleep(200));
      (start.mock.contexts[0] as Verifier).doubtReloadedRows();
      await sleep(0);
      expect(total).toThrow('until the projection');
      return store;
    }

    it('lets readAt wait', async () => {
      expect(await readAt(await openVerifying(), 3, revenue().read)).toBe(300);
    });

    it('lets diff wait', async () => {
      const store = await openVerifying();
      expect(await store.diff(0, 3, { tables: ['revenue'] })).toMatchObject([{ table: 'revenue' }]);
    });

    it('lets history wait', async () => {
      const store = await openVerifying();
      expect(await store.history('revenue', 'value')).toHaveLength(3);
    });

    it('lets firstWhere wait', async () => {
      const store = await openVerifying();
      expect(await store.firstWhere((db) => revenue().read(db) === 200)).toMatchObject({ offset: 2 });
    });

    it('lets a timeline wait halfway, and loses none of its points', async () => {
      await fill([revenue()]);
      using start = vi.spyOn(Verifier.prototype, 'start');
      const { store } = await open([revenue()], { readOnly: true });
      const values: number[] = [];
      await timeline(store, revenue().read, { from: 1, to: 3 }).forEach(({ value }) => {
        if (values.push(value) === 1) (start.mock.contexts[0] as Verifier).doubtReloadedRows();
      });
      expect(values).toEqual([100, 200, 300]);
    });

    it('ends the wait of a read when its signal is aborted', async () => {
      const store = await openVerifying();
      const read = store.diff(0, 3, { signal: AbortSignal.timeout(10) });
      await expect(read).rejects.toMatchObject({ code: 'WaitAborted' });
    });
  });

  it('does not show rows that only the fold of the writer writes', async () => {
    const writer = await open([revenue()]);
    const { store, total } = await open([revenue(() => 0)], { readOnly: true });
    await insertOrders(writer.store, 2);
    await store.waitFor(2);
    expect(total()).toBe(0);
  });

  it('keeps its rows when the writer repairs them to another fold', async () => {
    await fill([revenue()]);
    const { store, total } = await open([revenue()], { readOnly: true });
    await open([revenue(gross)]);
    await store.waitFor(4);
    expect(total()).toBe(300);
  });

  it('folds only the new batches while they are equal, and leaves kept rows alone', async () => {
    const writer = await open([revenue(gross)]);
    const fold = vi.fn<typeof net>(gross);
    const same = await open([revenue(fold)], { readOnly: true });
    const kept = await open([revenue(net, { keepRows: true })], { readOnly: true });
    await insertOrders(writer.store, 3);
    await Promise.all([same.store.waitFor(3), kept.store.waitFor(3)]);
    expect([same.total(), kept.total(), same.reasons, kept.reasons]).toEqual([360, 360, [], []]);
    expect(fold).toHaveBeenCalledTimes(3);
  });
});

describe.each(['one', 'many'] as const)('two releases on a shared log with %s writer(s)', (writers) => {
  function releases() {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', writers, takeoverMs: 600 });
    return (amount: typeof net) => open([revenue(amount)], { log: log() });
  }

  it('repair once, and again when the owner of the rows has stopped', async () => {
    const start = releases();
    const old = await start(net);
    await insertOrders(old.store, 3);
    const next = await start(gross);
    const [owner, other] = writers === 'one' ? [old, next] : [next, old];
    await eventually(() => expect(other.reasons).toEqual(['FoldChanged']));
    expect(other.total).toThrow(expect.objectContaining(REFUSED));
    // Longer than it takes to notice missing heartbeats.
    await platform.wait(1500);
    expect([owner.total(), owner.store.head]).toEqual(writers === 'one' ? [300, 3] : [360, 4]);
    await owner.store.close();
    await eventually(() => expect(other.total()).toBe(writers === 'one' ? 360 : 300));
  });

  it('with the same results verify once, and refuse nothing', async () => {
    const start = releases();
    const old = await start(net);
    await insertOrders(old.store, 3);
    const fold = vi.fn<typeof net>(net);
    const next = await start(fold);
    await insertOrders(old.store, 2);
    await old.store.rebuild(revenue());
    await next.store.waitFor(old.store.head);
    expect(next.total()).toBe(500);
    await old.store.close();
    await eventually(() => insertOrders(next.store, 1));
    expect([next.total(), fold.mock.calls.length, next.reasons]).toEqual([600, 6, []]);
  });

  it('leave the right rows, although the old one has written last', async () => {
    const start = releases();
    const old = await start(net);
    const next = await start(gross);
    await insertOrders(old.store, 3);
    await old.store.close();
    await eventually(() => expect(next.total()).toBe(360));
  });
});

it('a live query never shows the rows with which other code has ended a stale state', async () => {
  const medium = new BlockMedium();
  const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', takeoverMs: 60_000 });
  const writer = await open([revenue()], { log: log() });
  await insertOrders(writer.store, 3);
  const follower = await open([revenue(net, { version: 2 })], { log: log() });
  const seen: unknown[] = [];
  follower.store
    .live(revenue().read)
    .subscribe({ next: (total) => seen.push(total), error: () => seen.push('refused') });
  await writer.store.rebuild(revenue(gross, { version: 2 }));
  await expect.poll(() => seen).toEqual(['refused']);
});

describe('in a cluster', () => {
  const order = commandOn({ orders })(z.int(), (tx, id) => void tx.orders.insert({ id, net: 100, tax: 20 }));
  const release = (...projections: object[]) => ({ tables: { orders }, events, projections, commands: { order } });

  it('the leader repairs the rows of all nodes, with one entry', async () => {
    const { deploy, nodes, errors } = deployingCluster(['n1', 'n2', 'n3']);
    const first = await deploy(release(revenue(), copy()));
    for (const id of [1, 2]) await first.run('order', id);
    const leader = await deploy(release(revenue(gross), copy()));
    await eventually(() => expect(nodes.map(({ store }) => copiesIn(store))).toEqual(nodes.map(() => [120, 240])));
    await leader.run('order', 3);
    await eventually(() => expect(nodes.map(({ store }) => copiesIn(store).at(-1))).toEqual([360, 360, 360]));
    expect(new Set(nodes.map(({ store }) => store.head)).size).toBe(1);
    expect(errors.filter(({ reason }) => reason !== 'FoldChanged')).toMatchObject([{ reason: 'ProjectionRepaired' }]);
  });

  const total = commandOn(revenue().tables)(z.null(), (tx) => revenue().read(tx));
  const withTotal = (one: object) => ({ ...release(one), commands: { order, total } });

  /** Stops three nodes, and starts them with a changed fold. */
  async function restartWith(changed: object) {
    const { open: openNode, errors } = testCluster({ hasFolders: true });
    const openAll = async (options: object) =>
      [await openNode('n1', options), await openNode('n2', options), await openNode('n3', options)] as const;
    const previous = withTotal(revenue());
    const old = await openAll(previous);
    await old[0].run('order', 1);
    for (const node of old) await node.waitForRelease().then(() => node.read(() => 0));
    for (const node of old) await node.close();
    const nodes = await openAll({ ...withTotal(changed), release: 2 });
    await eventually(() => expect(nodes[0].status().leader).toBeDefined());
    return { nodes, errors };
  }

  it.each([false, true])('commands and waitForRelease wait for the repair (the leader stops: %s)', async (stops) => {
    const { nodes } = await restartWith(revenue(gross));
    const leader = nodes.find((node) => node.status().id === node.status().leader)!;
    const node = nodes.findLast((one) => one !== leader)!;
    if (stops) await leader.close();
    const answers = Promise.all([
      node.run('total', null).then(({ value }) => value),
      node.waitForRelease().then(() => node.store.read(revenue().read as never)),
    ]);
    expect(await answers).toEqual([120, 120]);
  });

  it('a read on a follower waits until that follower has compared the repaired rows', async () => {
    const { nodes } = await restartWith(revenue(gross));
    const leader = nodes.find((node) => node.status().id === node.status().leader)!;
    const follower = nodes.findLast((one) => one !== leader)!;
    expect(await follower.read(revenue().read as never)).toBe(120);
  });

  it('an erasure leaves the rows of all nodes verified', async () => {
    const fold = vi.fn<typeof net>(net);
    const { nodes } = await restartWith(revenue(fold));
    await nodes[0].run('order', 2);
    const seen: unknown[] = [];
    for (const node of nodes) await node.read(() => 0);
    for (const { store } of nodes) store.changes().subscribe(() => seen.push(...(store.stats().rebuilds ?? [])));
    await nodes[0].erase({ table: 'orders', key: 1 } as never);
    for (const node of nodes) expect(await node.read(revenue().read as never)).toBe(100);
    expect(seen).toEqual([]);
  });

  it('a new leader takes over without folding the log again', async () => {
    const fold = vi.fn<typeof net>(net);
    const { nodes } = await restartWith(revenue(fold));
    for (const node of nodes) await node.waitForRelease();
    const leader = nodes.find((node) => node.status().id === node.status().leader)!;
    await leader.close();
    const { value } = await nodes.find((one) => one !== leader)!.run('total', null);
    expect([value, fold.mock.calls.length]).toEqual([100, 3]);
  });
});

it("a subscription to a projection's changes waits for an online verification", async () => {
  await fill([revenue()]);
  const { promise: mayVerify, resolve: verify } = Promise.withResolvers<void>();
  vi.spyOn(Verifier.prototype, 'withPass').mockImplementationOnce(async function (this: Verifier, wanted, work) {
    await mayVerify;
    return this.withPass(wanted, work);
  });
  const { store, reasons } = await open([revenue()], { rebuild: 'online', environment: 'test' });
  const offsets: number[] = [];
  store.changes({ name: 'copy', from: 1, tables: ['revenue'] }).subscribe({
    next(message) {
      offsets.push(message.offset);
      message.ack();
    },
    error: (error) => reasons.push(error),
  });
  await sleep(200);
  expect([offsets, reasons]).toEqual([[], []]);
  verify();
  await eventually(() => expect(offsets.length + reasons.length).toBeGreaterThanOrEqual(3));
  expect([offsets, reasons]).toEqual([[1, 2, 3], []]);
});
