import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import {
  decideOn,
  decider,
  openStore,
  projection,
  table,
  undoStacks,
  type MemoirError,
  type Transaction,
  type View,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { events, fill, LedgerFolder, tables, type Ledger } from '../../../support/stores/ledger.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const SMALL = { keep: { batches: 10 }, retain: 'all' };

const payments = decider({
  initialState: () => 0,
  evolve: (count: number) => count + 1,
  decide: () => ({ type: 'Paid', data: { cents: 1 } }) as const,
});

const total = projection({
  name: 'total',
  events,
  from: 'log',
  tables: { totals: table(t.strict({ id: t.Int, cents: t.Int }), { primaryKey: 'id' }) },
  on: { Paid: (tx, { data }) => void tx.totals.put({ id: 0, cents: (tx.totals.get(0)?.cents ?? 0) + data.cents }) },
});

const sumUpTo = (n: number) => (n * (n + 1)) / 2;

describe('a stream that begins in the window of a store that was opened again', () => {
  it('gets its batches after `subscribe` has returned, like one that begins before the window', async () => {
    const store = await (await new LedgerFolder().write(300)).open(SMALL);
    const [inWindow, older]: [number[], number[]] = [[], []];
    store.changes({ from: 291 }).subscribe(({ offset }) => inWindow.push(offset));
    store.changes({ from: 290 }).subscribe(({ offset }) => older.push(offset));
    expect([store.stats().log.batches, inWindow.length, older.length]).toEqual([0, 0, 0]);
    await expect.poll(() => [inWindow.length, older.length]).toEqual([10, 11]);
  });

  it('fails, and names the batch to resume at, if the store is closed before it has read the folder', async () => {
    const store = await (await new LedgerFolder().write(300)).open();
    const batches = store.follow({ from: 1 });
    await store.close();
    await expect(batches.next()).rejects.toMatchObject({ code: 'StoreClosed', offset: 1 });
  });
});

describe('history reads without `from`', () => {
  it('reach back to the first batch, whatever `keep` is', async () => {
    const folder = await new LedgerFolder().write(300);
    const store = await folder.open(SMALL);
    const first = async (steps: ReturnType<Ledger['steps']>) =>
      (await Array.fromAsync(steps, ({ batch }) => batch.offset))[0];
    const hasRow = (db: View<typeof tables>) => db.accounts.has(3);
    expect([await first(store.steps()), await first(store.steps({ to: 20 }))]).toEqual([1, 1]);
    expect((await store.firstWhere(hasRow))?.offset).toBe(3);
    expect(await store.history('accounts', 3)).toHaveLength(30);
  });

  it('undoStacks covers only the window, unless `from` is given', async () => {
    const folder = new LedgerFolder();
    const before = await folder.open();
    for (const id of [100, 101]) {
      await before.transact((tx) => tx.accounts.put({ id, cents: 1 }), { meta: { actor: 'ada' } });
      await fill(before, id === 100 ? 45 : 50);
    }
    await before.close();
    const store = await folder.open(SMALL);
    expect(undoStacks(store).undoable('ada')).toEqual([46]);
    expect(undoStacks(store, { from: 1 }).undoable('ada')).toEqual([46, 1]);
  });
});

describe('reads in time slices', () => {
  const calls = (store: Ledger, signal: AbortSignal) => [
    store.asOf(120, { signal }),
    store.history('accounts', 3, { signal }),
    store.diff(0, 250, { signal }),
    store.firstWhere(() => false, { signal }),
    store.steps({ signal })[Symbol.asyncIterator]().next(),
  ];
  const codes = async (started: readonly Promise<unknown>[]) =>
    (await Promise.allSettled(started)).map((one) => one.status === 'rejected' && (one.reason as MemoirError).code);

  it('end when their signal aborts', async () => {
    const store = await (await new LedgerFolder().write(300)).open();
    // Otherwise, a short read ends within its call.
    let elapsed = platform.elapsed();
    const clock = vi.spyOn(platform, 'elapsed').mockImplementation(() => (elapsed += 10));
    onTestFinished(() => clock.mockRestore());
    const controller = new AbortController();
    const started = calls(store, controller.signal);
    controller.abort();
    expect(await codes(started)).toEqual(started.map(() => 'WaitAborted'));
    expect(store.holders()).toEqual([]);
    const { signal } = controller;
    expect(await codes([Array.fromAsync(store.stream('account-1').read({ signal }))])).toEqual(['WaitAborted']);
  });

  it('never give batches of another log after a restore', async () => {
    const store = await (await new LedgerFolder().write(300)).open();
    const steps = store.steps()[Symbol.asyncIterator]();
    await steps.next();
    const other = await (await new LedgerFolder().write(20)).open();
    await store.restore(await other.snapshot().toBytes());
    await fill(store, 100);
    await expect(steps.next()).rejects.toMatchObject({ code: 'LineageChanged' });
    expect([store.retainedFrom, (await store.history('accounts', 3, { from: 21 })).length]).toEqual([21, 8]);
  });

  it('go on without the values that an erasure removes meanwhile', async () => {
    const store = await (await new LedgerFolder().write(300, {}, false)).open(SMALL);
    const seen: boolean[] = [];
    for await (const { batch, view } of store.steps({ from: 10, to: 40 })) {
      seen.push(view.accounts.has(3));
      if (batch.offset === 20) await eraseAsAdvised(store, { table: 'accounts', key: 3 });
    }
    expect(seen.lastIndexOf(true)).toBe(10);
    expect(await store.history('accounts', 3)).toEqual([]);
  });
});

describe('an event stream that is being read', () => {
  it.each([
    ['in files', SMALL],
    ['in memory', { keep: { batches: 1000 }, retain: 'all' }],
  ])('goes on without the values that an erasure removes from a batch %s', async (_, options) => {
    const store = await new LedgerFolder().open(options);
    await store.transact(
      (tx) => {
        tx.accounts.put({ id: 77, cents: 1 });
        for (const cents of [1, 2]) tx.emit('Paid', { cents }, { stream: 'payments' });
      },
      { meta: { actor: 'Ada Lovelace' } },
    );
    await fill(store, 30);
    const actors = [];
    for await (const { meta } of store.stream('payments').read()) {
      if (actors.push(meta.actor) === 1)
        await eraseAsAdvised(store, { table: 'accounts', key: 77 }, { texts: ['Ada Lovelace'] });
    }
    expect(actors).toEqual(['Ada Lovelace', 'erased']);
  });
});

describe('batches that the definitions cannot read', () => {
  it('fail the read that reaches them, not the opening', async () => {
    const folder = await new LedgerFolder().write(100);
    const accounts = table(t.strict({ id: t.Int, cents: t.string }), { primaryKey: 'id' });
    const step = (row: { cents: number }) => ({ ...row, cents: String(row.cents) });
    const migrated = await folder.open<{ accounts: typeof accounts }>({
      tables: { accounts },
      migrate: { accounts: { 2: step } },
    });
    for (const id of [3, 4]) await migrated.transact((tx) => tx.accounts.put({ id, cents: 'new' }));
    await migrated.saveSnapshot();
    await migrated.close();
    const refuse = () => {
      throw new Error('too old');
    };
    const store = await folder.open<{ accounts: typeof accounts }>({
      tables: { accounts },
      migrate: { accounts: { 2: refuse } },
    });
    expect((await store.asOf(101)).accounts.get(4)?.cents).toBe('94');
    expect(await store.history('accounts', 3, { from: 101 })).toHaveLength(1);
    for (const read of [() => store.asOf(50), () => store.batch(50), () => store.history('accounts', 3)])
      await expect(read()).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    expect(folder.errors).toEqual([]);
  });
});

describe('a projection', () => {
  it('is built from the files, and its tables are stale before that, also after reopening', async () => {
    const folder = await new LedgerFolder().write(200);
    await folder.write(400, { projections: [total] });
    const options = { projections: [total], projectionPast: 'recorded', ...SMALL };
    const store = await folder.open<typeof tables & typeof total.tables>(options);
    expect((await store.asOf(201)).totals.get(0)?.cents).toBe(sumUpTo(200));
    await expect(async () => (await store.asOf(200)).totals).rejects.toThrow('read it at offset 201 or later');
    expect((await store.asOf(200)).accounts.size).toBe(10);
  });

  it('follows a read-only store from the first batch', async () => {
    const reader = await (await new LedgerFolder().write(200)).open({ readOnly: true, ...SMALL });
    const totals = await reader.project(total);
    await totals.waitFor(200);
    expect(totals.now().totals.get(0)?.cents).toBe(sumUpTo(200));
  });
});

describe('a log that processes share', () => {
  const open = async (options: object): Promise<Ledger> => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', snapshotEvery: { batches: 30 } });
    const store = await openStore({ tables, events, log, ...options });
    onTestFinished(() => store.close());
    return store;
  };
  const filled = async () => {
    const store = await open(SMALL);
    await fill(store, 200);
    await store.saveSnapshot();
    return store;
  };

  it('reads the batches before the window', async () => {
    const store = await filled();
    expect([store.stats().log.batches, store.retainedFrom]).toEqual([10, 1]);
    expect((await store.asOf(55)).accounts.get(5)?.cents).toBe(55);
    expect((await store.asOf(new Date(0))).offset).toBe(0);
    expect(await store.diff(5, 9)).toHaveLength(4);
    expect(await store.history('accounts', 3)).toHaveLength(20);
    expect((await store.firstWhere((db) => db.accounts.has(3)))?.offset).toBe(3);
    expect(await Array.fromAsync(store.stream('account-3').read())).toHaveLength(20);
    expect((await store.follow({ from: 1 }).next()).value?.offset).toBe(1);
    const totals = await store.project(total);
    expect(totals.now().totals.get(0)?.cents).toBe(sumUpTo(200));
  });

  it('lets a transaction read whole event streams, and `undo` revert batches before the window', async () => {
    const store = await filled();
    const decide = (tx: Pick<Transaction<typeof tables, typeof events>, 'emit' | 'stream'>) =>
      decideOn(tx, 'account-3', payments, undefined).state;
    expect((await store.transact(decide)).result).toBe(21);
    expect((await store.transactAsync(decide, { retry: { times: 0 } })).result).toBe(22);
    const { offset } = await store.transact((tx) => tx.accounts.put({ id: 77, cents: 1 }));
    await fill(store, 300);
    expect((await store.transactAsync(decide)).result).toBe(32);
    await store.undo(offset);
    expect(store.now().accounts.has(77)).toBe(false);
  });

  it('cannot be limited by bytes', async () => {
    await expect(open({ retain: { bytes: 1000 } })).rejects.toMatchObject({ path: 'retain.bytes' });
  });
});

describe('a stream of stored batches', () => {
  it('lets other work run after each time slice', async () => {
    const store = await (await new LedgerFolder().write(1000)).open(SMALL);
    const pausedAt = [0];
    let read = 0;
    const clock = vi.spyOn(platform, 'elapsed').mockImplementation(() => read * 0.05);
    const pause = vi.spyOn(platform, 'pause').mockImplementation(() => Promise.resolve(void pausedAt.push(read)));
    onTestFinished(() => [clock, pause].forEach((spy) => spy.mockRestore()));
    await new Promise((resolve) => store.changes({ from: 1 }).subscribe(() => ++read === 1000 && resolve(read)));
    const slices = pausedAt.map((start, i) => (pausedAt[i + 1] ?? read) - start);
    expect(Math.max(...slices)).toBeLessThan(100);
  });
});
