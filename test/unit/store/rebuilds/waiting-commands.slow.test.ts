import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { openStore, type DurableStore } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { watch } from '../../../support/servers/synced-desk.js';
import { folder, shared } from '../../../support/stores/building-stores.js';
import { centsIn, holdBuild, orders, spent } from '../../../support/stores/online-rebuilds.js';

const tables = { orders, spent: spent(1).tables['spent']! };
const command = commandOn(tables);
let reads = 0;
const commands = {
  order: command(t.number, (tx, cents) => void tx.orders.insert({ id: tx.nextId('orders'), buyer: 'ada', cents }), {
    allow: true,
  }),
  // `centsIn` catches the error of the stale table, which must not change the outcome.
  total: command(t.null, (tx) => (reads++, centsIn(tx)), { allow: true }),
  size: command(t.null, (tx) => tx.spent.size, { allow: true }),
};
type Run = (name: keyof typeof commands, input: unknown, options?: object) => Promise<{ value: unknown }>;
const user = { id: 'ada' };

/** A served store that has stopped halfway through a build, whose total will be 60. */
async function building(log: LogPlan) {
  const open = (projection: ReturnType<typeof spent>) =>
    openStore({
      tables: { orders, ...sessionTables() },
      projections: [projection],
      commands: commands as never,
      log,
      retain: 'all',
      rebuild: 'online',
      onError() {},
    });
  const first = await open(spent(1));
  for (let i = 0; i < 30; i++)
    await first.transact((tx) => tx.orders.insert({ id: tx.nextId('orders'), buyer: 'ada', cents: 1 }));
  await first.close();
  const { onFold, reached, release } = holdBuild();
  let isBroken = false;
  const fold = (): void => {
    onFold();
    if (isBroken) throw new Error('broken fold');
  };
  const store = await open(spent(2, { onFold: fold }));
  const access = { orders: { read: true }, spent: { read: true } } as const;
  const handler = serve(store as unknown as DurableStore<typeof tables>, {
    commands,
    access,
    authenticate: () => ({ user }),
  });
  onTestFinished(() => Promise.resolve(handler.close()).then(() => store.close()));
  await reached;
  reads = 0;
  const fail = (): void => {
    isBroken = true;
    release();
  };
  const { run } = store as unknown as { run: Run };
  return { store, run: run.bind(store), handler, release, fail };
}

const whenWaiting = () => expect.poll(() => reads, { timeout: 10_000 }).toBeGreaterThan(0);

describe.each([
  ['a folder', () => folder()],
  ['a shared log with one writer', () => shared('one')],
  ['a shared log with many writers', () => shared('many')],
])('during an online rebuild on %s', (_, newLog) => {
  it('store.run waits for the swap, while transactions and calls that need no projection go ahead', async () => {
    const { store, run, release } = await building(newLog());
    await run('order', 1);
    const calls = [run('total', null), run('size', null, { id: 'a' })];
    await Promise.all([run('order', 20), run('order', 30, { id: 'b' })]);
    await store.transact((tx) => tx.orders.insert({ id: tx.nextId('orders'), buyer: 'ada', cents: 1 }));
    release();
    expect((await Promise.all(calls)).map(({ value }) => value)).toEqual([164, 1]);
  });

  it('handler.run waits for the swap, with the later commands of its user only', async () => {
    const { handler, release } = await building(newLog());
    const calls = [
      handler.run('total', null, { user }),
      handler.run('size', null, { user }),
      handler.run('order', 50, { user }),
      handler.run('total', null, { user }),
    ];
    await handler.run('order', 1, { user: { id: 'bob' } });
    release();
    expect(await Promise.all(calls)).toEqual([62, 1, undefined, 162]);
  });

  it("a client's queue keeps its order, and its live query goes on", async () => {
    const { handler, release } = await building(newLog());
    const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
    const client = connect({ url: 'http://shop.test', tables, commands, user, fetch });
    onTestFinished(() => client.close());
    const rows = watch(client.live(queryOn(tables)('spent')));
    const calls = [client.run('total', null), client.run('order', 50), client.run('total', null)];
    await handler.run('order', 1, { user: { id: 'bob' } });
    release();
    expect(await Promise.all(calls)).toEqual([62, undefined, 162]);
    await expect.poll(() => rows.last().value, { timeout: 10_000 }).toEqual([{ buyer: 'ada', cents: 162 }]);
  });
});

describe('a command that waits for a rebuild', () => {
  it('fails without a Rejection after its timeout, and leaves its id unused', async () => {
    const { run, release } = await building(folder());
    const error = await rejectionOf(run('total', null, { id: 'a', timeoutMs: 300 }));
    expect(error).toMatchObject({ code: 'ProjectionStale', projection: 'spent', isRetryable: true });
    expect(error).not.toBeInstanceOf(Rejection);
    const retry = run('total', null, { id: 'a' });
    release();
    expect(await retry).toMatchObject({ value: 60 });
  });

  it('gets its outcome if it runs in the last moment of its timeout', async () => {
    const { store, run, release } = await building(folder());
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const total = run('total', null, { id: 'a', timeoutMs: 1000 });
    await store.transact(() => undefined);
    vi.advanceTimersByTime(999);
    release();
    await store.waitForRebuilds();
    expect(reads).toBe(2);
    vi.advanceTimersByTime(1);
    vi.useRealTimers();
    expect(await total).toMatchObject({ value: 60 });
  });

  it('ends when its store closes', async () => {
    const { store, run } = await building(folder());
    const errors = Promise.all([run('total', null), run('size', null)].map(rejectionOf));
    await store.close();
    expect(await errors).toMatchObject([{ code: 'StoreClosed' }, { code: 'StoreClosed' }]);
  });

  it('gets 503 after its timeout, and leaves its id unused', async () => {
    const { handler, release } = await building(folder());
    const body = JSON.stringify({ id: 'a', name: 'total', input: null });
    const headers = { 'content-type': 'application/json' };
    const post = () => handler(new Request('http://shop.test/commands', { method: 'POST', headers, body }));
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const answer = post();
    await whenWaiting();
    await vi.advanceTimersByTimeAsync(10_000);
    vi.useRealTimers();
    expect(await (await answer).json()).toMatchObject({ status: 503, code: 'ProjectionStale' });
    const retry = post();
    release();
    expect(await (await retry).json()).toMatchObject({ status: 'accepted', value: 60 });
  });

  it('fails without a Rejection if the build fails, and lets the next one run', async () => {
    const { store, handler, fail } = await building(folder());
    const calls = Promise.all([rejectionOf(handler.run('total', null, { user })), handler.run('order', 1, { user })]);
    await whenWaiting();
    fail();
    const [error] = await calls;
    expect(error).toMatchObject({ code: 'ProjectionStale', reason: 'RebuildFailed', isRetryable: false });
    expect([error instanceof Rejection, store.now().orders.size]).toEqual([false, 31]);
  });

  it('never runs if the server closes meanwhile', async () => {
    const { store, handler, release } = await building(folder());
    const errors = [handler.run('total', null, { user }), handler.run('order', 1, { user })].map(rejectionOf);
    await whenWaiting();
    handler.close();
    await Promise.all(errors);
    release();
    await store.waitForRebuilds();
    expect([reads, store.now().orders.size]).toEqual([1, 30]);
  });
});
