import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import {
  createStore,
  effects,
  event,
  openReplica,
  openStore,
  readSnapshot,
  type OpenOptions,
} from '../../../../src/entries/index.js';
import { bytes, date } from '../../../../src/entries/index.js';
import { events, gate, mailsTo, settle, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const errors: unknown[] = [];
const onError = (error: unknown) => void errors.push(error);
afterEach(() => expect(errors.splice(0)).toEqual([]));

const openWith = (
  medium: MemoryMedium,
  handler: Handler,
  options: Partial<OpenOptions<typeof tables, typeof events>> = {},
) =>
  openStore({
    tables,
    events,
    onError,
    effects: [mailsTo(handler, { retry: { firstMs: 1e6, maxMs: 1e6 } })],
    log: medium.plan(),
    environment: 'test',
    ...options,
  });
type Store = Awaited<ReturnType<typeof openWith>>;
const openTicket = (store: Store, id: string) => store.transact((tx) => tx.emit('Opened', { id }, { stream: id[0]! }));

const down: Handler = () => {
  throw new Error('down');
};

const never: Handler = (_, { signal }) =>
  new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));

describe('the outbox of a durable store', () => {
  it('keeps due deliveries when the store is reopened', async () => {
    const medium = new MemoryMedium();
    const keys: string[] = [];
    const first = await openWith(medium, (_, { key }) => {
      keys.push(key);
      throw new Error('down');
    });
    await openTicket(first, 'a1');
    await openTicket(first, 'a2');
    await settle();
    await first.close();
    const calls: string[] = [];
    const up = await openWith(medium, (id, { key }) => void calls.push(`${id} ${key}`));
    await up.effects.idle();
    expect(calls).toEqual([`a1 ${keys[0]}`, expect.stringMatching(/^a2 mails:\d+:1:[0-9a-f]{32}$/)]);
    expect(up.effects.due()).toEqual([]);
    await up.close();
  });

  it('records what a handler has done while the store closes', async () => {
    const medium = new MemoryMedium();
    const { passed, open } = gate();
    const store = await openWith(medium, async (id) => {
      await passed;
      await store.transact((tx) => tx.tickets.put({ id }));
    });
    await openTicket(store, 'a1');
    await settle();
    const closed = store.close();
    open();
    await closed;
    const again = await openWith(medium, down);
    expect([again.now().tickets.size, again.effects.due()]).toEqual([1, []]);
    await again.close();
  });

  it('does not wait for further attempts before it closes', async () => {
    const medium = new MemoryMedium();
    const { passed, open } = gate();
    const store = await openWith(medium, async () => {
      await passed;
      throw new Error('down');
    });
    await openTicket(store, 'a1');
    await settle();
    const closed = store.close();
    open();
    await expect(closed).resolves.toBeUndefined();
  });

  it('starts delivering only after openStore has resolved, so that handlers can use the store', async () => {
    const medium = new MemoryMedium();
    const first = await openWith(medium, down);
    await openTicket(first, 'a1');
    await first.close();
    const handler: Handler = (id) => store.transact((tx) => tx.tickets.put({ id }));
    const store = await openWith(medium, down, { effects: [mailsTo(handler, { retry: { times: 0 } })] });
    await store.effects.idle();
    expect(store.now().tickets.size).toBe(1);
    await store.close();
  });

  it('repeats deliveries whose outcome could not be recorded', async () => {
    const medium = new MemoryMedium();
    const calls: string[] = [];
    const store = await openWith(medium, (id) => void calls.push(id));
    await openTicket(store, 'a1');
    medium.fault = 'refused';
    await settle();
    await store.close().catch(() => undefined);
    expect(errors.splice(0)).not.toEqual([]);
    const again = await openWith(medium, (id) => void calls.push(id));
    await again.effects.idle();
    expect(calls).toEqual(['a1', 'a1']);
    await again.close();
  });

  it('is kept by programs without effects, which deliver nothing', async () => {
    const medium = new MemoryMedium();
    const first = await openWith(medium, down);
    await openTicket(first, 'a1');
    await first.saveSnapshot();
    await first.close();
    const without = await openWith(medium, down, { effects: [] });
    expect(() => without.effects).toThrow('has no effects');
    await openTicket(without, 'a2');
    await without.saveSnapshot();
    await without.close();
    expect(errors.splice(0)).toMatchObject([{ reason: 'EffectMissing' }]);
    const calls: string[] = [];
    const again = await openWith(medium, (id) => void calls.push(id));
    await again.effects.idle();
    expect(calls).toEqual(['a1']);
    await again.close();
  });
});

describe('an effect after a restore', () => {
  const restored = async (handler: Handler) => {
    let clock = 1000;
    const store = createStore({ tables, events, effects: [mailsTo(never)], clock: () => clock });
    for (const id of ['a1', 'b1', 'c1']) {
      store.transact((tx) => tx.emit('Opened', { id }, { stream: id[0]! }));
      clock += 1000;
    }
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    const copy = createStore({ tables, events, onError, effects: [mailsTo(handler)], snapshot });
    await settle();
    expect(errors.splice(0)).toMatchObject([{ code: 'LineageChanged' }]);
    return { copy, snapshot, lineage: store.lineage };
  };

  it('is paused until effects.resume sets where it continues', async () => {
    const calls: string[] = [];
    const { copy } = await restored((id) => void calls.push(id));
    copy.transact((tx) => tx.emit('Opened', { id: 'd1' }));
    await settle();
    expect(copy.stats().effects).toEqual([{ name: 'mails', state: 'waiting', due: 4, parked: 0, oldest: 1000 }]);
    await expect(copy.effects.idle()).rejects.toMatchObject({ code: 'LineageChanged' });
    expect(calls).toEqual([]);
    await copy.effects.resume('mails', { from: 'earliest' });
    await copy.effects.idle();
    expect(calls).toEqual(['a1', 'b1', 'c1', 'd1']);
    const again = copy.effects.resume('mails', { from: 'latest' });
    await expect(again).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it.each([
    ['latest', []],
    [new Date(2000), ['b1', 'c1']],
  ] as const)('can skip what is older than a time', async (from, expected) => {
    const calls: string[] = [];
    const { copy } = await restored((id) => void calls.push(id));
    await copy.effects.resume('mails', { from });
    await copy.effects.idle();
    expect(calls).toEqual(expected);
  });

  it('can skip only the deliveries from before the restore', async () => {
    const calls: string[] = [];
    const { copy } = await restored((id) => void calls.push(id));
    for (const id of ['a2', 'd1']) copy.transact((tx) => tx.emit('Opened', { id }, { stream: id[0]! }));
    await copy.effects.resume('mails', { from: 'restore' });
    await copy.effects.idle();
    expect(calls).toEqual(['a2', 'd1']);
  });

  it('counts from the first of two restores', async () => {
    const calls: string[] = [];
    const { copy } = await restored((id) => void calls.push(id));
    copy.transact((tx) => tx.emit('Opened', { id: 'between' }, { stream: 'x' }));
    await copy.restore(await copy.snapshot().toBytes(), { lineage: 'second restore' });
    copy.transact((tx) => tx.emit('Opened', { id: 'after' }, { stream: 'x' }));
    await copy.effects.resume('mails', { from: 'restore' });
    await copy.effects.idle();
    expect([calls, errors.splice(0)]).toMatchObject([['between', 'after'], [{ code: 'LineageChanged' }]]);
  });

  it('counts from a new restore once it has resumed, and skips any number of deliveries', async () => {
    const calls: string[] = [];
    const { copy } = await restored((id) => void calls.push(id));
    copy.transact((tx) => tx.emit('Opened', { id: 'first pause' }));
    await copy.effects.resume('mails', { from: 'restore' });
    await copy.effects.idle();
    copy.transact((tx) => {
      for (let i = 0; i < 2500; i++) tx.emit('Opened', { id: `between ${i}` });
    });
    const snapshot = await copy.snapshot().toBytes();
    await copy.effects.idle();
    await copy.restore(snapshot, { lineage: 'second restore' });
    calls.length = 0;
    copy.transact((tx) => tx.emit('Opened', { id: 'after' }));
    expect(copy.effects.due().length).toBe(2501);
    await copy.effects.resume('mails', { from: 'restore' });
    await copy.effects.idle();
    expect([calls, errors.splice(0)]).toMatchObject([['after'], [{ code: 'LineageChanged' }]]);
  });

  it("warns with the number of later deliveries that 'latest' drops", async () => {
    const { copy } = await restored(never);
    for (const id of ['d1', 'e1']) copy.transact((tx) => tx.emit('Opened', { id }));
    await copy.effects.resume('mails', { from: 'latest' });
    await settle();
    expect(copy.effects.due()).toEqual([]);
    expect(errors.splice(0)).toMatchObject([{ reason: 'DeliveriesDropped', effect: 'mails', actual: 2 }]);
  });

  it('can be resumed by `onError`', async () => {
    const { snapshot } = await restored(never);
    const calls: string[] = [];
    const store = createStore({
      tables,
      events,
      snapshot,
      effects: [mailsTo((id) => void calls.push(id))],
      onError: () => void store.effects.resume('mails', { from: 'earliest' }),
    });
    await settle();
    expect(calls).toEqual(['a1', 'b1', 'c1']);
  });

  it('keeps running if the store is given the original lineage', async () => {
    const calls: string[] = [];
    const { snapshot, lineage } = await restored(never);
    const same = createStore({ tables, events, effects: [mailsTo((id) => void calls.push(id))], snapshot, lineage });
    await same.effects.idle();
    expect(calls).toEqual(['a1', 'b1', 'c1']);
  });

  it('stops its handlers, also if the store is restored while it is open', async () => {
    const { snapshot } = await restored(never);
    const signals: AbortSignal[] = [];
    const store = createStore({
      tables,
      events,
      onError,
      effects: [
        mailsTo((id, context) => {
          signals.push(context.signal);
          return never(id, context);
        }),
      ],
    });
    store.transact((tx) => tx.emit('Opened', { id: 'x1' }));
    await settle();
    await store.restore(snapshot);
    await settle();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    expect(store.stats().effects).toMatchObject([{ state: 'waiting', due: 3 }]);
    expect(errors.splice(0)).toMatchObject([{ code: 'LineageChanged' }]);
  });
});

describe('a store that only reads', () => {
  it('shows what is due, and runs nothing', async () => {
    const store = createStore({ tables, events, effects: [mailsTo(never)], lineage: 'one' });
    const replica = openReplica({ tables, events, effects: [mailsTo(() => expect.fail('it ran'))], lineage: 'one' });
    void replica.follow(store);
    store.transact((tx) => tx.emit('Opened', { id: 'a1' }));
    await replica.store.waitFor(1);
    await settle();
    expect(replica.store.stats().effects).toMatchObject([{ name: 'mails', state: 'standby', due: 1 }]);
    replica.close();
    store.close();
  });

  it('refuses a batch with deliveries if it is a replica that lacks the `effects` option', () => {
    const store = createStore({ tables, events, effects: [mailsTo(never)] });
    store.transact((tx) => tx.emit('Opened', { id: 'a1' }));
    const replica = openReplica({ tables, events });
    expect(() => replica.apply(store.batch(1))).toThrow('pass it the same `effects`');
    store.close();
  });
});

describe('a delivery whose event type has changed', () => {
  const Data = t.strict({ id: t.string, when: date, raw: bytes });
  const data = { id: 'a1', when: new Date(5), raw: new Uint8Array([1, 2]) };

  it.each([
    ['has the same data', { Opened: Data }, 'Opened', data],
    [
      'gets renamed fields, and defaults of new ones',
      {
        Begun: event(t.strict({ name: t.string, n: t.Int }), {
          aliases: ['Opened'],
          fields: { name: { aliases: ['id'] }, n: { default: 3 } },
        }),
      },
      'Begun',
      { name: 'a1', n: 3 },
    ],
    [
      'is migrated',
      { Opened: event(t.strict({ n: t.Int }), { migrate: { 2: ({ id }: typeof data) => ({ n: id.length }) } }) },
      'Opened',
      { n: 2 },
    ],
  ])('%s', async (_, types, type, expected) => {
    for (const codec of [undefined, avro]) {
      const before = createStore({
        tables,
        events: { Opened: Data },
        ...(codec && { codec }),
        effects: [
          effects({ name: 'mails', events: { Opened: Data }, on: { Opened: () => new Promise(() => undefined) } }),
        ],
      });
      before.transact((tx) => tx.emit('Opened', data));
      const snapshot = await readSnapshot(await before.snapshot().toBytes(), codec && { codec });
      const found: unknown[] = [];
      const on = { [type]: (given: { readonly data: unknown }) => void found.push(given.data) };
      const after = createStore({
        tables,
        events: types,
        snapshot,
        lineage: before.lineage,
        ...(codec && { codec }),
        effects: [effects({ name: 'mails', events: types, on })],
      });
      await after.effects.idle();
      expect(found).toEqual([expected]);
    }
  });

  it('is parked if the type is gone', async () => {
    const before = createStore({ tables, events, effects: [mailsTo(never)] });
    before.transact((tx) => tx.emit('Opened', { id: 'a1' }));
    const snapshot = await readSnapshot(await before.snapshot().toBytes());
    const types = { Closed: events.Closed };
    const after = createStore({
      tables,
      events: types,
      snapshot,
      lineage: before.lineage,
      onError,
      effects: [effects({ name: 'mails', events: types, on: { Closed: () => expect.fail('it ran') } })],
    });
    await after.effects.idle();
    expect(after.effects.parked()).toMatchObject([
      { parked: { attempts: 1, error: expect.stringContaining('Opened') } },
    ]);
    expect(errors.splice(0)).toMatchObject([{ code: 'EffectFailed' }]);
  });
});

describe('the key of a delivery', () => {
  const keysOf = (ids: readonly string[]) => {
    const store = createStore({ tables, events, effects: [mailsTo(never)], clock: () => 5 });
    for (const id of ids) store.transact((tx) => tx.emit('Opened', { id: 'a1' }), { id });
    const keys = store.effects.due().map(({ key }) => key);
    store.close();
    return keys;
  };

  it('can be sent in a header, whatever the id of the transaction', () => {
    const ids = ['order:17', 'for ada@example.org', 'a%20b', 'a b', ' a', 'ä', 'a\nb', '%', '日本'];
    const keys = keysOf(ids);
    expect(keys.slice(0, 3)).toEqual(['mails:5:1:order:17', 'mails:5:1:for ada@example.org', 'mails:5:1:a%2520b']);
    expect(new Set(keys).size).toBe(ids.length);
    for (const key of keys) expect(new Headers({ 'idempotency-key': key }).get('idempotency-key')).toBe(key);
  });
});
