import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import {
  createStore,
  getTimer,
  openStore,
  readSnapshot,
  schedule,
  unschedule,
  type ScheduleOptions,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { events, mailsTo, tables } from '../../../support/effects/mail-effects.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const command = commandOn(tables, events);
const remindAll = command(t.null, (tx) => {
  for (const { id } of tx.tickets.scan()) tx.emit('Opened', { id });
});
const definitions = { tables, events, commands: { remindAll }, timers: 'manual', onError() {} } as const;
const failing = mailsTo(() => Promise.reject(new Error('down')), { retry: { firstMs: 60_000 } });

/** A store in a new folder, at the time 1000. Its deliveries keep waiting. */
async function open(backup?: Uint8Array, options: object = {}) {
  const clock = { now: 1000 };
  const store = await openStore({
    ...definitions,
    effects: [failing],
    environment: 'test',
    clock: () => clock.now,
    log: fileLog({ dir: testFolder(), fsync: 'never' }),
    ...(backup && { snapshot: await readSnapshot(backup, { codec: avro }) }),
    ...options,
  });
  onTestFinished(() => store.close());
  return {
    store,
    clock,
    backUp: () => store.snapshot().toBytes(),
    set: (given: ScheduleOptions) => store.transact((tx) => schedule(tx, 'Opened', { id: 'a' }, given)),
    /** Returns the keys of all deliveries so far. */
    async fireAt(now: number) {
      clock.now = now;
      expect((await store.fireTimers()).parked).toBe(0);
      return store.effects.due().map(({ key }) => key);
    },
  };
}

/** A store whose timer was set before it had effects. */
async function withTimerWithoutId() {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  const old = await open(undefined, { log, effects: [] });
  await old.set({ at: 2000 });
  await old.store.close();
  return open(undefined, { log });
}

describe('a timer that fires again after a restore', () => {
  it.each([{}, { key: 'job' }, { key: 'job', repeat: 1000 }])('gives its effect the same key: %j', async (options) => {
    const lost = await open();
    await lost.set({ at: 2000, ...options });
    const restored = await open(await lost.backUp());
    await restored.store.transact((tx) => tx.tickets.insert({ id: 'other' }));
    const keys = await lost.fireAt(2000);
    expect([keys.length, await restored.fireAt(2500)]).toEqual([1, keys]);
  });

  it.each([0, 2500, 3000])('has the same key if the start has scheduled it again for %i', async (at) => {
    const lost = await open();
    await lost.set({ key: 'job', at: 1000, repeat: 1000 });
    await lost.fireAt(1000);
    const restored = await open(await lost.backUp());
    restored.clock.now = 2500;
    await restored.set({ key: 'job', at, repeat: 1000 });
    const keys = await lost.fireAt(2000);
    expect([new Set(keys).size, await restored.fireAt(2500)]).toEqual([2, keys]);
  });

  it('has the same key if it has no id, like the timers of 0.13', async () => {
    const lost = await withTimerWithoutId();
    await lost.store.transact((tx) => tx.emit('Opened', { id: 'earlier' }));
    const restored = await open(await lost.backUp());
    const keys = await lost.fireAt(2000);
    expect([keys.length, await restored.fireAt(2500)]).toEqual([2, keys]);
  });

  it('gives new keys only to the events of its command that differ', async () => {
    const lost = await open();
    await lost.store.transact((tx) => {
      for (const id of ['a', 'c']) tx.tickets.insert({ id });
      schedule(tx, remindAll, null, { at: 2000 });
    });
    const restored = await open(await lost.backUp());
    await restored.store.transact((tx) => [tx.tickets.delete('c'), tx.tickets.insert({ id: 'b' })]);
    const before = await lost.fireAt(2000);
    expect((await restored.fireAt(2500)).map((key) => before.includes(key))).toEqual([true, false]);
  });
});

describe('the deliveries of two timers have different keys', () => {
  it('in two stores that do the same', async () => {
    const stores = [await open(), await open()];
    for (const { set } of stores) await set({ key: 'job', at: 2000, repeat: 1000 });
    expect(await stores[0]!.fireAt(2000)).not.toEqual(await stores[1]!.fireAt(2000));
  });

  it('in two stores that do the same, if the timers have no ids', async () => {
    const stores = [await withTimerWithoutId(), await withTimerWithoutId()];
    expect(await stores[0]!.fireAt(2000)).not.toEqual(await stores[1]!.fireAt(2000));
  });

  it.each([undefined, 1000])('if the key and the time are used again, with the interval %s', async (repeat) => {
    const { store, set, fireAt } = await open();
    const keys = new Set<string>();
    for (let i = 0; i < 2; i++) {
      await set({ key: 'job', at: 0, repeat });
      const [key] = await fireAt(1000);
      keys.add(key!);
      await store.transact((tx) => unschedule(tx, 'job'));
      await store.effects.skip(key!);
    }
    expect(keys.size).toBe(2);
  });

  it('if an undo has brought back one that has fired', async () => {
    const { store, set, fireAt } = await open();
    await set({ key: 'job', at: 2000 });
    const { offset } = await store.transact((tx) => unschedule(tx, 'job'));
    await store.undo(offset);
    await fireAt(2000);
    await store.undo(offset);
    expect(new Set(await fireAt(2000)).size).toBe(2);
  });
});

describe('the id of a timer', () => {
  it('is not in the `meta` that a program reads', async () => {
    const { store, set, fireAt } = await open();
    await set({ key: 'job', at: 2000, repeat: 1000, meta: { by: 'ada' } });
    await fireAt(2000);
    expect(store.lastBatch()?.meta).toEqual({ by: 'ada', timer: { key: 'job', at: 2000 } });
    expect(getTimer(store.now(), 'job')?.meta).toEqual({ by: 'ada' });
  });

  it('is neither stored nor used by an entry of 0.13', async () => {
    const rules = olderRules({ version: 1 });
    using store = createStore({ ...definitions, effects: [failing], clock: () => 1000, ...rules });
    const { changes } = store.transact((tx) => schedule(tx, 'Opened', { id: 'a' }, { at: 500 }));
    expect(JSON.stringify(changes)).not.toContain('memoir.id');
    await store.fireTimers();
    expect(JSON.stringify(store.lastBatch()?.changes)).toMatch(/"mails:1000:1:(?!timer)/);
  });
});
