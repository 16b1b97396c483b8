// Who repairs a projection whose rows differ, and what waits for that.
import { cpSync } from 'node:fs';

import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import {
  openStore,
  projection,
  readAt,
  table,
  valueProjection,
  type MemoirError,
  type Projection,
} from '../../../../src/entries/index.js';
import { FOR_TOOL } from '../../../../src/entries/internal.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { ChangedFolds } from '../../../../src/features/scrub/changed-folds.js';
import { CodeRecord } from '../../../../src/features/scrub/code-record.js';
import { Scrub } from '../../../../src/features/scrub/scrub.js';
import { platform } from '../../../../src/platform/platform.js';
import { eventually } from '../../../support/async/eventually.js';
import { suiteFolder, testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, gross, insertOrders, net, orders, padLog, revenue } from '../../../support/projections/revenue.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { testCluster } from '../../../support/state-machines/nodes.js';

let dir: string;
beforeEach(() => void (dir = testFolder()));

async function open(projections: readonly Projection[], options: object = {}) {
  const reasons: unknown[] = [];
  const onError = (error: unknown) => void reasons.push((error as MemoirError).reason ?? error);
  const log = fileLog({ dir, fsync: 'never' });
  const given = { tables: { orders }, events, log, retain: 'all', mode: 'production', onError } as const;
  const store = await openStore({ ...given, projections: projections as [ReturnType<typeof revenue>], ...options });
  onTestFinished(() => store.close());
  return { store, reasons, total: () => store.read(revenue().read), state: () => store.stats().scrub![0]!.state };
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

/** Like `revenue`, with another text. */
const reworded = (amount = net) =>
  valueProjection({
    name: 'revenue',
    sources: { orders },
    events,
    value: z.number(),
    initial: 0,
    on: { changes: { orders: (sum, { after }) => amount(after!) + sum }, Refunded: (sum) => sum },
  });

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

/** Shortens the pauses after which the scrub runs again. */
function repeatSoon(): void {
  const { after } = platform;
  const spy = vi
    .spyOn(platform, 'after')
    .mockImplementation((ms, ...rest) => after(ms % 5000 ? ms : ms / 100, ...rest));
  onTestFinished(() => spy.mockRestore());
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
    let calls = 0;
    const failsLater = revenue((order) => (++calls > 3 ? (JSON.parse('') as number) : gross(order)));
    await expect(open([failsLater])).rejects.toMatchObject({ code: 'ProjectionFailed' });
    expect((await open([revenue()])).total()).toBe(300);
  });

  it('is left to the program by a tool', async () => {
    await fill([revenue()]);
    const { total, reasons } = await open([revenue(gross)], { [FOR_TOOL]: true });
    expect([total(), reasons]).toEqual([300, ['FoldChanged']]);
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

describe('a log of more than 100,000 batches', () => {
  const written = suiteFolder();
  const unrecorded = suiteFolder();
  beforeAll(async () => {
    const options = { tables: { orders }, events, projections: [revenue()], mode: 'production' } as const;
    const write = async (work: (store: object) => Promise<void>) => {
      await using store = await openStore({ ...options, log: fileLog({ dir: written, fsync: 'never' }) });
      await work(store);
    };
    await write((store) => insertOrders(store, 3).then(() => padLog(store, 100_000)));
    cpSync(written, unrecorded, { recursive: true });
    await write((store) => padLog(store, 100_001));
  }, 120_000);
  beforeEach(() => cpSync(written, dir, { recursive: true }));

  it('is repaired at the opening if the text has changed', async () => {
    const { store, total, reasons } = await open([reworded(gross)]);
    expect([total(), reasons, store.head]).toEqual([360, ['ProjectionRepaired'], 100_002]);
    // Without any input since a repair, an opening would wait for the scrub.
    await store.transact((tx) => tx.orders.insert({ ...tx.orders.first()!, id: 1000 }));
    await store.close();
    expect((await open([reworded(gross)])).state()).toBe('pending');
  });

  it('is compared at one opening only if a new text gives the same rows', async () => {
    const first = await open([reworded()]);
    expect([first.state(), first.reasons]).toEqual(['verified', []]);
    await first.store.close();
    expect((await open([reworded()])).state()).toBe('pending');
  });

  it('opens at once if it has no record of the text, as one of 0.12', async () => {
    dir = testFolder();
    cpSync(unrecorded, dir, { recursive: true });
    const accept = vi.spyOn(CodeRecord.prototype, 'accept').mockReturnValue();
    const old = await open([revenue()]);
    await padLog(old.store, 100_001);
    await old.store.close();
    accept.mockRestore();

    const next = await open([reworded()]);
    expect([next.state(), next.store.head]).toEqual(['pending', 100_001]);
  });

  it('is compared by a standby, whose takeover then does not wait', async () => {
    const writer = await open([revenue()]);
    const fold = vi.fn<typeof net>(net);
    const { opening } = await standBy(reworded(fold));
    expect(fold).toHaveBeenCalledTimes(3);
    await writer.store.close();
    expect((await opening).state()).toBe('pending');
  });

  it('is repaired at the takeover if the standby has found a difference', async () => {
    const writer = await open([revenue()]);
    const { opening } = await standBy(reworded(gross));
    await writer.store.close();
    expect((await opening).total()).toBe(360);
  });

  it('is repaired in the background otherwise, while writes wait in their order', async () => {
    const rebuilding = Promise.withResolvers<void>();
    let calls = 0;
    const { store, total, reasons } = await open([
      revenue((order) => {
        if (++calls === 4) rebuilding.resolve();
        return gross(order);
      }),
    ]);
    expect(total()).toBe(300);
    await rebuilding.promise;
    const seen: unknown[] = [];
    const first = store.transact((tx) => {
      seen.push(revenue().read(tx));
      tx.orders.insert({ id: 4, net: 1, tax: 0 });
    });
    const second = store.transact((tx) => void seen.push(tx.orders.size));
    const third = store.transactAsync((tx) => Promise.resolve(void seen.push(tx.orders.size)));
    await Promise.all([first, second, third]);
    expect([seen, total(), reasons]).toEqual([[360, 4, 4], 361, ['ProjectionRepaired']]);
  });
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
    await eventually(() => expect([other.state(), other.reasons]).toEqual(['different', ['FoldChanged']]));
    // Longer than it takes to notice missing heartbeats.
    await platform.wait(1500);
    expect([owner.total(), owner.store.head]).toEqual(writers === 'one' ? [300, 3] : [360, 4]);
    await owner.store.close();
    await eventually(() => expect(other.total()).toBe(writers === 'one' ? 360 : 300));
  });

  it('leave the right rows, although the old one has written last', async () => {
    repeatSoon();
    const start = releases();
    const old = await start(net);
    const next = await start(gross);
    await insertOrders(old.store, 3);
    await old.store.close();
    await eventually(() => expect(next.total()).toBe(360));
  });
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

  /** Deploys a changed fold on three nodes, and lets no comparison begin until `resume`. */
  async function deployHeld(changed: object) {
    const { open: openNode, errors } = testCluster({ hasFolders: true });
    const openAll = async (options: object) =>
      [await openNode('n1', options), await openNode('n2', options), await openNode('n3', options)] as const;
    const previous = withTotal(revenue());
    const old = await openAll(previous);
    await old[0].run('order', 1);
    for (const node of old) await node.waitForRelease().then(() => node.read(() => 0));
    for (const node of old) await node.close();
    const resumed = Promise.withResolvers<void>();
    // oxlint-disable-next-line typescript/unbound-method
    const { runNext } = Scrub.prototype;
    const held = vi.spyOn(Scrub.prototype, 'runNext').mockImplementation(function (this: Scrub) {
      return resumed.promise.then(() => runNext.call(this));
    });
    onTestFinished(() => held.mockRestore());
    const nodes = await openAll({ ...withTotal(changed), release: 2 });
    await eventually(() => expect(nodes[0].status().leader).toBeDefined());
    return { nodes, errors, resume: () => resumed.resolve() };
  }

  /** The inputs of such a log also count as too old to be compared. */
  function asLongLog(): void {
    const isShort = vi.spyOn(CodeRecord.prototype, 'isLogShort', 'get').mockReturnValue(false);
    const inNewest = vi.spyOn(ChangedFolds.prototype, 'inNewestInputs').mockResolvedValue([]);
    onTestFinished(() => [isShort, inNewest].forEach((spy) => spy.mockRestore()));
  }

  it.each([false, true])('commands and waitForRelease wait for the repair (the leader stops: %s)', async (stops) => {
    const { nodes, resume } = await deployHeld(revenue(gross));
    const leader = nodes.find((node) => node.status().id === node.status().leader)!;
    const node = nodes.findLast((one) => one !== leader)!;
    if (stops) await leader.close();
    const answers = Promise.all([
      node.run('total', null).then(({ value }) => value),
      node.waitForRelease().then(() => node.store.read(revenue().read as never)),
    ]);
    await platform.wait(500);
    resume();
    expect(await answers).toEqual([120, 120]);
  });

  it('a read on a follower waits until that follower has compared the repaired rows', async () => {
    const { nodes, resume } = await deployHeld(revenue(gross));
    const leader = nodes.find((node) => node.status().id === node.status().leader)!;
    const follower = nodes.findLast((one) => one !== leader)!;
    const answer = Promise.withResolvers<unknown>();
    follower.store.changes().subscribe(() => answer.resolve(follower.read(revenue().read as never)));
    resume();
    expect(await answer.promise).toBe(120);
  });

  it('only a deletion of history waits for the scrub of a long log with the same text', async () => {
    asLongLog();
    const { nodes, resume } = await deployHeld(revenue(gross));
    const [node] = nodes;
    const { value, index } = await node.run('total', null);
    const deleted = node.deleteHistory(index);
    await platform.wait(500);
    resume();
    await deleted;
    expect([value, await node.read(revenue().read as never)]).toEqual([100, 120]);
  });
});
