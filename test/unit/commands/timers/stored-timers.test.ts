import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  event,
  listTimers,
  openReplica,
  openStore,
  readSnapshot,
  retryTimer,
  schedule,
} from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { events, reminders, tables, textsOf } from '../../../support/stores/reminders.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';
import { erasedId } from '../../../../src/log/erasure/erased-ids.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

openAsRollbacks();

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

describe('stored timers', () => {
  it('leave no trace until the first one is committed', async () => {
    const medium = new MemoryMedium();
    await using store = await openStore({ tables, events, log: medium.plan(), timers: 'manual' });
    store.with((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 0 }));
    await store.transact((tx) => tx.emit('Reminded', { text: 'a' }));
    const traces = async () =>
      [textOf(await store.snapshot().toBytes()), medium.entries, store.stats()].map((one) =>
        JSON.stringify(one).includes('timers'),
      );
    expect(await traces()).toEqual([false, false, false]);
    await store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 0 }));
    expect(await traces()).toEqual([true, true, true]);
  });

  it('are in snapshots and replicas', async () => {
    const { manual, definitions } = reminders();
    const store = createStore({ ...manual, stateHash: true });
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 0 }));
    const replica = openReplica({ ...definitions, stateHash: true });
    replica.apply(store.batch(1));
    const snapshot = await readSnapshot(await replica.store.snapshot().toBytes());
    const copy = createStore({ ...manual, stateHash: true, snapshot });
    expect(copy.stateHash()).toBe(store.stateHash());
    await copy.fireTimers();
    expect(textsOf(copy)).toEqual(['a']);
  });

  it.each([false, true])('outlast releases without their type, and are migrated (snapshots: %s)', async (saves) => {
    const medium = new MemoryMedium();
    const options = { tables, log: medium.plan(), timers: 'manual', onError() {} } as const;
    const end = async (store: { saveSnapshot(): Promise<number>; close(): Promise<void> }) => {
      if (saves) await store.saveSnapshot();
      await store.close();
    };
    const first = await openStore({ ...options, events });
    await first.transact((tx) => schedule(tx, 'Reminded', { text: 'abc' }, { at: 0, key: 'a' }));
    await end(first);
    const withoutEvents = await openStore(options);
    await withoutEvents.transact((tx) => tx.people.insert({ id: 'p', email: '' }));
    await end(withoutEvents);
    const withoutType = await openStore({ ...options, events: { Other: t.strict({}) } });
    expect(await withoutType.fireTimers()).toEqual({ fired: 0, parked: 1 });
    await end(withoutType);
    const Nudged = event(t.strict({ length: t.number }), {
      aliases: ['Reminded'],
      migrate: { 2: ({ text }: { text: string }) => ({ length: text.length }) },
    });
    await using last = await openStore({ ...options, events: { Nudged } });
    await last.transact((tx) => retryTimer(tx, 'a'));
    await last.fireTimers();
    expect(last.lastBatch()!.events).toMatchObject([{ type: 'Nudged', data: { length: 3 } }]);
  });

  it('lose erased values in all their fields, and still fire', async () => {
    const { manual, clock, refused } = reminders();
    const personal = { table: 'people', key: () => 'p', fields: {} };
    const store = createStore({ ...manual, events: { Reminded: event(events.Reminded, { personal }) } });
    const email = 'ada@example.org';
    refused.add(`1 ${email}`);
    store.transact((tx) => tx.people.insert({ id: 'p', email }));
    for (const at of [1, 2, 5000]) {
      const text = `${at} ${email}`;
      store.transact((tx) => schedule(tx, 'Reminded', { text }, { at, key: text, stream: email, meta: { email } }));
    }
    await store.fireTimers();
    await eraseAsAdvised(store, { table: 'people', key: 'p' }, { fields: { email: 'gone' }, texts: [email] });
    expect(listTimers(store.now()).map(({ key }) => key)).toEqual([erasedId(`1 ${email}`), erasedId(`5000 ${email}`)]);
    clock.now = 5000;
    await store.fireTimers();
    const history = Array.from({ length: store.head }, (_, i) => [store.batch(i + 1), listTimers(store.asOf(i))]);
    expect(JSON.stringify(history) + textOf(await store.snapshot().toBytes())).not.toContain('ada@');
    expect(textsOf(store)).toEqual(['erased', 'erased']);
    store.check();
  });

  it('lose a declared personal field in their keys and errors', async () => {
    const Reminded = event(events.Reminded, { personal: { table: 'people', key: () => 'p', fields: { text: '' } } });
    const text = 'Mill Lane 44';
    const failing = () => {
      throw new Error(`no zone for ${text.slice(0, 6)}`);
    };
    const store = createStore({ tables, events: { Reminded }, repeats: { failing }, timers: 'manual', onError() {} });
    store.transact((tx) => {
      tx.people.insert({ id: 'p', email: '' });
      schedule(tx, 'Reminded', { text }, { at: 0, key: `fired ${text}` });
      for (const key of ['a', `b ${text}`]) schedule(tx, 'Reminded', { text }, { at: 0, key, repeat: 'failing' });
    });
    await store.fireTimers();
    await store.erase({ table: 'people', key: 'p' }, { eraseIn: ['all:ids'] });
    expect(listTimers(store.now())).toMatchObject([
      { key: 'a', parked: { error: 'erased' } },
      { key: erasedId(`b ${text}`) },
    ]);
    const history = Array.from({ length: store.head }, (_, i) => [store.batch(i + 1), listTimers(store.asOf(i))]);
    expect(JSON.stringify(history)).not.toContain('Mill');
    store.check();
  });

  it('have their key redacted in all versions if it quotes a personal field of any, also in a replica', async () => {
    const Reminded = event(events.Reminded, { personal: { table: 'people', key: () => 'p', fields: { text: '' } } });
    const definitions = { tables, events: { Reminded } };
    const store = createStore({ ...definitions, timers: 'manual' });
    const replica = openReplica(definitions);
    store.changes({ erasures: 'replicate' }).subscribe((batch) => replica.apply(batch));
    for (const text of ['High Street', 'Mill Lane', 'Low Road']) {
      store.transact((tx) => schedule(tx, 'Reminded', { text }, { at: 0, key: 'at Mill Lane', repeat: 1e9 }));
      await store.fireTimers();
    }
    await store.erase({ table: 'people', key: 'p' }, { eraseIn: ['all:ids'] });
    for (const one of [store, replica.store]) {
      expect(listTimers(one.now())).toMatchObject([{ key: erasedId('at Mill Lane') }]);
      const history = Array.from({ length: one.head }, (_, i) => [one.batch(i + 1), listTimers(one.asOf(i))]);
      expect(JSON.stringify(history)).not.toContain('Mill');
      one.check();
    }
  });

  it('need `events` for an erasure, and do not fire as a new event type that reuses a dropped name', async () => {
    const options = { tables, log: new MemoryMedium().plan(), timers: 'manual', onError() {} } as const;
    const first = await openStore({ ...options, events });
    await first.transact((tx) => {
      const { email } = tx.people.insert({ id: 'p', email: 'ada@example.org' });
      schedule(tx, 'Reminded', { text: email }, { at: 0 });
    });
    const snapshot = await readSnapshot(await first.snapshot().toBytes());
    const withoutEvents = createStore({ tables, snapshot, onError() {} });
    const places = { eraseIn: ['all:undefined'], texts: ['ada@example.org'] };
    await expect(withoutEvents.erase({ table: 'people', key: 'p' }, places)).rejects.toThrow(/defines their `events`$/);
    await first.close();
    const dropping = await openStore({ ...options, events: { Other: t.strict({}) }, drop: ['Reminded'] });
    await dropping.transact((tx) => tx.emit('Other', {}));
    await dropping.close();
    await using last = await openStore({ ...options, events });
    expect(await last.fireTimers()).toEqual({ fired: 0, parked: 1 });
    expect(JSON.stringify(listTimers(last.now()))).not.toMatch(/#memoir|ada@|define it/);
  });
});
