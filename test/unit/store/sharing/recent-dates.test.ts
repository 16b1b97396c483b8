import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, readAt, table, timeline } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { idle } from '../../../support/async/background-work.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoirError } from '../../../../src/platform/errors.js';

const tables = { accounts: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) };
const centsOf = (db: { accounts: { get(id: string): { cents: number } | undefined } }) => db.accounts.get('a')?.cents;
const EARLY = new Date(1500);
const LATE = new Date(3500);

/** A store that lacks the third batch until it asks the database for its end. */
async function lagging(readOnly: boolean) {
  const medium = new BlockMedium();
  const network = { request: () => Promise.resolve() };
  const connect = () => {
    const blocks = medium.open();
    const range = blocks.range.bind(blocks);
    return Promise.resolve(Object.assign(blocks, { range: () => network.request().then(range) }));
  };
  const options = { name: 'test', writers: 'many' } as const;
  const writer = await openStore({
    tables,
    retain: 'all',
    log: sharedLog(() => Promise.resolve(medium.open()), options),
  });
  const put = (cents: number) => writer.transact((tx) => tx.accounts.put({ id: 'a', cents }), { at: 1000 * cents });
  await put(1);
  await put(2);
  const log = sharedLog(connect, options);
  const store = await (readOnly ? openStore({ tables, log, readOnly }) : openStore({ tables, retain: 'all', log }));
  await expect.poll(() => medium.waiting.size).toBe(2);
  const asleep = [...medium.waiting].at(-1)!;
  medium.waiting.delete(asleep);
  await put(3);
  expect(store.head).toBe(2);
  const reconnect = () => void (network.request = () => Promise.resolve(asleep()));
  reconnect();
  onTestFinished(async () => {
    reconnect();
    await Promise.all([store.close(), writer.close()]);
  });
  return { store, network, reconnect, put };
}

type Store = Awaited<ReturnType<typeof lagging>>['store'];
const unreachable = () => Promise.reject(new MemoirError('LogRefused', 'no connection'));

const READS: Record<string, (store: Store) => Promise<unknown>> = {
  readAt: (store) => readAt(store, LATE, centsOf),
  asOf: async (store) => centsOf(await store.asOf(LATE)),
  history: async (store) => (await store.history('accounts', 'a', { to: LATE })).length,
  diff: async (store) => (await store.diff(EARLY, LATE))[0]?.after?.cents,
  firstWhere: async (store) => (await store.firstWhere(centsOf, { from: LATE }))?.offset,
  steps: async (store) =>
    (await store.steps({ from: LATE, to: EARLY })[Symbol.asyncIterator]().next()).value.batch.offset,
  timeline: async (store) => (await firstValueFrom(timeline(store, centsOf, { from: LATE, to: LATE }))).value,
  'a live timeline': async (store) => (await firstValueFrom(timeline(store, centsOf, { from: 1, every: 3500 }))).value,
};

describe.each([true, false])('a store that lags behind a shared log, with readOnly %s', (readOnly) => {
  it.each(Object.entries(READS))('catches up for %s', async (_, read) => {
    expect(await read((await lagging(readOnly)).store)).toBe(3);
  });

  it('begins a stream after the earlier batches that it lacked', async () => {
    const { store, network, put } = await lagging(readOnly);
    const first = firstValueFrom(store.changes({ from: LATE }));
    await network.request();
    await put(4);
    expect(await first).toMatchObject({ offset: 4 });
  });

  it('fails a read by date during an outage only if it has not caught up to that date', async () => {
    const { store, network } = await lagging(readOnly);
    network.request = unreachable;
    await expect(readAt(store, LATE, centsOf)).rejects.toMatchObject({ code: 'LogRefused' });
    expect(await readAt(store, EARLY, centsOf)).toBe(1);
  });

  it('continues a live timeline after an outage', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    const { store, network, reconnect } = await lagging(readOnly);
    network.request = () => unreachable().finally(reconnect);
    const reading = READS['a live timeline']!(store);
    await idle();
    await vi.advanceTimersByTimeAsync(1000); // the timeline's pause after a failure
    expect(await reading).toBe(3);
  });

  it('stops waiting when the signal aborts', async () => {
    const { store, network } = await lagging(readOnly);
    network.request = () => new Promise(() => undefined);
    const controller = new AbortController();
    const reading = readAt(store, LATE, centsOf, { signal: controller.signal });
    controller.abort();
    await expect(reading).rejects.toMatchObject({ code: 'WaitAborted' });
  });
});
