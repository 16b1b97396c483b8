import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore as createCoreStore, table as coreTable } from '../../../../src/entries/core.js';
import {
  createStore,
  effects,
  openStore,
  projection,
  schedule,
  table,
  upgrade,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const DAY = 86_400_000;
const day = (n: number): number => Date.UTC(2020, 0, n);
const Row = t.strict({ id: t.string });
const tables = { rows: table(Row, { primaryKey: 'id' }) };
const sessions = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const events = { Joined: t.strict({ who: t.string }) };
const refusal = (reason: string, text: string): unknown =>
  expect.objectContaining({ code: 'OptionInvalid', reason, message: expect.stringContaining(text) as unknown });
const logOn = (medium: BlockMedium) =>
  sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });

describe('the option at', () => {
  it('dates the batch and tx.at, also in the core', () => {
    const store = createCoreStore({ tables: { rows: coreTable(Row, { primaryKey: 'id' }) } });
    const batch = store.transact((tx) => tx.rows.insert({ id: String(tx.at) }), { at: new Date(day(1)) });
    expect(batch).toMatchObject({ at: day(1), result: { id: String(day(1)) } });
    expect(store.transact(() => {}, { at: day(1), evenEmpty: true })).toMatchObject({ offset: 2, at: day(1) });
  });

  it('is refused before the last batch and in the future, unless the id is repeated', async () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.rows.insert({ id: 'a' }), { at: day(1), id: 'a' });
    await store.transactAsync((tx) => tx.rows.insert({ id: 'b' }), { at: day(3) });
    const refused = refusal('TimeOutOfOrder', 'The last batch, 2, is dated 2020-01-03');
    const body = vi.fn();
    for (const at of [day(2), Date.now() + DAY]) {
      expect(() => store.transact(body, { at })).toThrow(refused);
      await expect(store.transactAsync(body, { at })).rejects.toEqual(refused);
    }
    expect(store.transact(body, { at: day(1), id: 'a' })).toMatchObject({ repeated: true, offset: 1 });
    expect(await store.transactAsync(body, { at: day(1), id: 'a' })).toMatchObject({ repeated: true, offset: 1 });
    expect(body).not.toHaveBeenCalled();
  });

  it.each([NaN, -1, Infinity, new Date(NaN), '2020-01-01', null])('is refused if it is %s', (at) => {
    expect(() => createStore({ tables }).transact(() => {}, { at: at as number })).toThrow('at must be a Date or ms');
  });

  it('is compared with the batch that another process appends first', async () => {
    const medium = new BlockMedium();
    await using a = await openStore({ tables, log: logOn(medium), retain: 'all' });
    await using b = await openStore({ tables, log: logOn(medium), retain: 'all' });
    const later = a.transact((tx) => tx.rows.insert({ id: 'a' }), { at: day(5) });
    const body = vi.fn();
    const earlier = b.transact(body, { at: day(4), evenEmpty: true });
    await expect(earlier).rejects.toEqual(refusal('TimeOutOfOrder', 'The last batch, 1, is dated 2020-01-05'));
    expect(body).toHaveBeenCalledOnce();
    expect(await later).toMatchObject({ offset: 1 });
  });

  it('is refused with an error that names the kind of batch that has a later timestamp', async () => {
    const store = createStore({ tables, events, timers: 'manual' });
    store.transact((tx) => schedule(tx, 'Joined', { who: 'ada' }, { at: day(2) }), { at: day(1) });
    await store.fireTimers();
    expect(() => store.transact(() => {}, { at: day(3) })).toThrow(refusal('TimeOutOfOrder', 'meta.timer'));
  });

  it('is refused by a store that writes batches automatically, for effects, expiry or timers', () => {
    const mails = effects({ name: 'mails', events, on: { Joined() {} } });
    const expiring = { ...tables, sessions };
    const cases = {
      'run its effects': createStore({ tables, events, effects: [mails] }),
      'delete expired rows': createStore<typeof tables, typeof events>({ tables: expiring, events }),
      'fire timers': createStore({ tables, events }),
    };
    for (const [work, store] of Object.entries(cases)) {
      const write = () =>
        store.transact((tx) => schedule(tx, 'Joined', { who: 'ada' }, { at: day(2) }), { at: day(1) });
      expect(write).toThrow(refusal('ImportingNeeded', work));
      expect(store.head).toBe(0);
    }
  });
});

describe('a store with importing', () => {
  it('imports across a restart with all features on, and never runs effects for the imported events', async () => {
    const medium = new BlockMedium();
    const sent: string[] = [];
    const open = (version: number, importing: boolean) =>
      openStore({
        tables: { ...tables, sessions },
        events,
        effects: [effects({ name: 'mails', events, on: { Joined: ({ data }) => void sent.push(data.who) } })],
        projections: [
          projection({
            name: 'members',
            version,
            events,
            tables: { members: table(Row, { primaryKey: 'id' }) },
            on: { Joined: (tx, { data }) => void tx.members.put({ id: data.who }) },
          }),
        ],
        upgrades: [upgrade({ name: 'old', from: tables, to: tables, run() {} })],
        environment: 'production',
        retain: 'all',
        log: logOn(medium),
        importing,
      });
    for (const last of [2, 4]) {
      await using store = await open(last, true);
      for (let n = 1; n <= last; n++) {
        const options = { at: day(n), id: `day-${n}` };
        await store.transactAsync((tx) => {
          tx.sessions.insert({ id: `s${n}`, until: day(n + 1) });
          tx.emit('Joined', { who: `old ${n}` });
          schedule(tx, 'Joined', { who: 'overdue' }, { at: day(n), key: 'reminder' });
        }, options);
        await platform.pause();
      }
      expect([store.lastBatch()!.at, store.now().sessions.size]).toEqual([day(last), 1]);
    }
    await using store = await open(4, false);
    await store.fireTimers();
    await store.effects.idle();
    expect([sent, store.now().members.size]).toEqual([['overdue'], 5]);
  });

  it('dates the batches of nextId and of expiry by the given time', async () => {
    const store = createStore({ tables: { sessions }, importing: true });
    const add = (at: number) =>
      store.transactAsync((tx) => tx.sessions.insert({ id: `s${tx.nextId('n')}`, until: at + 1 }), { at });
    await add(day(1));
    await expect(add(Date.now() + DAY)).rejects.toMatchObject({ reason: 'TimeOutOfOrder' });
    await add(day(2));
    expect(Array.from(store.steps(), ({ batch }) => batch.at)).toEqual([1, 1, 2, 2, 2].map(day));
  });

  it('refuses a transaction without `at`, but its fork accepts one', async () => {
    const store = createStore({ tables, importing: true });
    expect(() => store.transact(() => {})).toThrow('needs `at`');
    await expect(store.transactAsync(() => {})).rejects.toThrow('needs `at`');
    const fork = await store.fork();
    onTestFinished(() => fork.close());
    expect(fork.transact((tx) => tx.rows.insert({ id: 'a' })).offset).toBe(1);
  });
});

it('warns once if a clock of the program goes back by more than an hour', () => {
  let now = day(3);
  const onError = vi.fn();
  const store = createStore({ tables, clock: () => now, onError });
  for (now of [day(3), day(3) - 60_000, day(2), day(1)]) store.transact(() => {}, { evenEmpty: true });
  expect(onError.mock.calls).toMatchObject([[{ reason: 'ClockBehind', offset: 3, isWarning: true }]]);
});
