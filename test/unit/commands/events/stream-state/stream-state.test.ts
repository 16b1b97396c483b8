import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { avro } from '../../../../../src/entries/avro.js';
import {
  createStore,
  decideOn,
  event,
  json,
  openReplica,
  openStore,
  readSnapshot,
} from '../../../../../src/entries/index.js';
import type { AsyncEventStream, EventStream, Snapshot, Transaction } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { concurrently } from '../../../../support/async/concurrently.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../../support/logs/memory-byte-log.js';
import { account, events, tables } from '../../../../support/state-machines/paying-machine.js';
import { errorOf, rejectionOf } from '../../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../../support/stores/omissions.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

openAsRollbacks();
allowWarnings('QuotaNearlyReached', 'QuotaReached');

const base = { tables, events, stateHash: true };
const on = { ...base, streamsAsState: true };
const create = (options = {}) => createStore({ ...on, keep: { batches: 1 }, ...options });

type Tx = Transaction<typeof tables, typeof events>;

/** A store in memory returns the batch, a durable one a promise of it. */
const pay = <R>(store: { transact(body: (tx: Tx) => number): R }, stream: string, cents: number) =>
  store.transact((tx) => decideOn(tx, stream, account, cents).state);
const centsIn = (stream: EventStream<typeof events>, range = {}) =>
  Array.from(stream.read(range), ({ data }) => data.cents);
const loggedCentsIn = (stream: AsyncEventStream<typeof events>, range = {}) =>
  Array.fromAsync(stream.read(range), ({ data }) => data.cents);
const snapshotOf = async (store: { snapshot(): Snapshot }, codec = json) =>
  readSnapshot(await store.snapshot().toBytes(), { codec });

function filled(options = {}) {
  const store = create(options);
  for (const cents of [1, 2, 4, 8]) pay(store, 'a', cents);
  return store;
}

describe('a stream that is state', () => {
  it('returns the same events as a stream read from the log, even after retention removes their batches', () => {
    const stores = [create({ clock: () => 5 }), createStore({ ...base, clock: () => 5 })];
    for (const store of stores)
      for (const cents of [1, 2, 3])
        store.transact((tx) => tx.emit('Paid', { cents, note: '' }, { stream: 'a' }), {
          meta: { actor: 'ada' },
          ...(cents === 2 && { id: 'second' }),
        });
    expect([stores[0]!.retainedFrom, stores[0]!.stream('a').floor]).toEqual([3, 1]);
    expect([...stores[0]!.stream('a').read()]).toStrictEqual([...stores[1]!.stream('a').read()]);
  });

  it.each([json, avro])('is in snapshots and in the state hash, with the codec $name', async (codec) => {
    const store = filled({ codec });
    const copy = create({ codec, snapshot: await snapshotOf(store, codec) });
    expect([centsIn(copy.stream('a')), copy.stateHash()]).toEqual([[1, 2, 4, 8], store.stateHash()]);
    const [one, other] = [create({ clock: () => 0 }), create({ clock: () => 0 })];
    pay(one, 'a', 1);
    pay(other, 'a', 2);
    expect(one.stateHash()).not.toBe(other.stateHash());
  });

  it('is selected by a name prefix in streamsAsState', () => {
    const store = create({ streamsAsState: ['acc-', '__proto__'] });
    for (const name of ['acc-1', '__proto__', 'other', 'last']) pay(store, name, 1);
    expect(['acc-1', '__proto__', 'other'].map((name) => store.stream(name).floor)).toEqual([1, 1, 2]);
    expect(errorOf(() => store.transact((tx) => tx.stream('other').delete())).code).toBe('OptionInvalid');
  });

  it('does not change when a reader changes an event', () => {
    const store = filled();
    for (const { data, meta } of store.stream('a').read())
      Object.assign(data, { cents: 0 }, Object.assign(meta, { a: 1 }));
    expect([...store.stream('a').read({ limit: 1 })]).toMatchObject([{ data: { cents: 1 } }]);
    expect([...store.stream('a').read({ limit: 1 })][0]!.meta).toEqual({});
  });

  it('gives a transaction copies of its own events, too', () => {
    const { result } = create().transact((tx) => {
      tx.emit('Paid', { cents: 1, note: '' }, { stream: 'a' });
      for (const { data } of tx.stream('a').read()) Object.assign(data, { cents: 0 });
      return centsIn(tx.stream('a'));
    });
    expect(result).toEqual([1]);
  });

  it('counts each event once against the limits of a transaction, and against the limits of the store', () => {
    const store = create({ batchChangesMax: 1, rowBytesMax: 10, limits: { rows: 4 } });
    for (const cents of [1, 2, 3]) pay(store, 'a', cents);
    expect(errorOf(() => pay(store, 'a', 4)).reason).toBe('QuotaExceeded');
    store.transact((tx) => tx.stream('a').delete());
    expect(pay(store, 'a', 4)).toMatchObject({ result: 4 });
  });

  it.each(['all', [1], ['\ud800'], {}])('refuses the option value %j', (streamsAsState) => {
    expect(errorOf(() => create({ streamsAsState }))).toMatchObject({
      code: 'DefinitionInvalid',
      path: 'streamsAsState',
    });
  });
});

describe('truncating and deleting', () => {
  it('moves the start of a stream, at once for the transaction', () => {
    const store = filled();
    const opened = store.stream('a').read()[Symbol.iterator]();
    opened.next();
    const { result } = store.transact((tx) => {
      tx.stream('a').truncate(3);
      tx.stream('a').truncate(2);
      return [tx.stream('a').start, decideOn(tx, 'a', account, 16).state];
    });
    expect(result).toEqual([3, 28]);
    const stream = store.stream('a');
    expect([stream.floor, centsIn(stream), centsIn(stream, { reverse: true })]).toEqual([3, [4, 8, 16], [16, 8, 4]]);
    const truncated = { code: 'OffsetCompacted', requested: 2, floor: 3, message: expect.stringMatching(/truncated/) };
    expect(errorOf(() => stream.read({ from: 2 }))).toMatchObject(truncated);
    expect(errorOf(() => opened.next())).toMatchObject(truncated);
    const stale = { from: { position: 1, state: 1 } };
    expect(errorOf(() => store.transact((tx) => decideOn(tx, 'a', account, 1, stale)))).toMatchObject(truncated);
    store.check();
  });

  it('makes a deleted stream absent, and continues its positions', () => {
    const store = filled();
    store.transact((tx) => {
      const stream = tx.stream('a');
      tx.emit('Paid', { cents: 16, note: '' }, { stream: 'a' });
      stream.delete();
    });
    expect(store.stats().tables).toMatchObject({ 'memoir.events': { rows: 0 } });
    const expecting = (is: string | number) => () =>
      store.transact(() => {}, { expect: { stream: 'a', is: is as never } });
    for (const is of ['absent', 5]) expecting(is)();
    for (const is of ['exists', 0]) expect(errorOf(expecting(is)).message).toMatch(/was deleted at position 5/);
    const { result } = store.transact((tx) => decideOn(tx, 'a', account, 7, { expect: 'absent' }));
    expect(result).toMatchObject({ state: 7, position: 6 });
    expect(errorOf(expecting('absent')).code).toBe('Conflict');
  });

  it('appends nothing if no event is removed, and has no effect in a dry run or a failed transaction', () => {
    const store = filled();
    expect(store.transact((tx) => [tx.stream('a').truncate(1), tx.stream('none').delete()]).appended).toBe(false);
    const { changes } = store.with((tx) => tx.stream('a').truncate(3));
    expect(changes.map(({ kind }) => kind)).toEqual(['delete', 'delete', 'update']);
    expect(() => store.transact((tx) => [tx.stream('a').delete(), tx.accounts.getOrThrow('none')])).toThrow(/no row/);
    expect(centsIn(store.stream('a'))).toEqual([1, 2, 4, 8]);
  });

  it.each([6, -1, 1.5, Number.NaN, '2', undefined])('refuses the position %s', (before) => {
    expect(errorOf(() => filled().transact((tx) => tx.stream('a').truncate(before as never))).code).toBe(
      'RangeInvalid',
    );
  });

  it('is refused after the transaction has ended', () => {
    const { result } = filled().transact((tx) => tx.stream('a'));
    expect(errorOf(() => result.delete()).code).toBe('TransactionEnded');
  });

  it('is not taken back by undo, and neither are events', () => {
    const store = filled({ keep: 'all' });
    const { offset } = store.transact((tx) => [tx.stream('a').truncate(2), tx.accounts.put({ id: 'a', cents: 1 })]);
    expect(errorOf(() => store.undo(offset))).toMatchObject({ code: 'OptionInvalid', stream: 'a' });
    store.undo(offset, { compensate: () => {} });
    store.undo(4, { compensate: (tx) => void tx.emit('Paid', { cents: -8, note: '' }, { stream: 'a' }) });
    expect([store.now().accounts.size, centsIn(store.stream('a'))]).toEqual([0, [2, 4, 8, -8]]);
    store.check();
  });
});

describe('transactAsync', () => {
  it('reads, emits and truncates', async () => {
    const store = filled();
    const before = store.stream('a');
    const { result } = await store.transactAsync(async (tx) => {
      decideOn(tx, 'a', account, 16);
      await Promise.resolve();
      tx.stream('a').truncate(4);
      return [centsIn(tx.stream('a')), centsIn(before).length];
    });
    expect([result, centsIn(store.stream('a'))]).toEqual([
      [[8, 16], 4],
      [8, 16],
    ]);
  });

  it('runs again if a stream that it has read is deleted meanwhile', async () => {
    const store = filled();
    const seen: number[] = [];
    await store.transactAsync(async (tx) => {
      seen.push(decideOn(tx, 'a', account, 16).state);
      await Promise.resolve();
      if (seen.length === 1) concurrently(() => store.transact((other) => other.stream('a').delete()));
    });
    expect(seen).toEqual([31, 16]);
  });
});

describe('with a log', () => {
  it('shows events and truncations only when the log has them, and after reopening', async () => {
    const medium = new MemoryMedium();
    const store = await openStore({ ...on, log: medium.plan() });
    await pay(store, 'a', 1);
    const unblock = medium.blockWrites();
    const pending = [pay(store, 'a', 2), store.transact((tx) => tx.stream('a').truncate(2)), pay(store, 'a', 4)];
    expect(await loggedCentsIn(store.stream('a'))).toEqual([1]);
    unblock();
    expect((await Promise.all(pending)).at(-1)).toMatchObject({ result: 6 });
    await store.close();
    const error = await rejectionOf(openStore({ ...base, log: medium.plan() }));
    expect(error).toMatchObject({ code: 'SchemaIncompatible', message: expect.stringMatching(/streamsAsState/) });
    await using again = await openStore({ ...on, log: medium.plan() });
    expect([await loggedCentsIn(again.stream('a')), again.stateHash()]).toEqual([[2, 4], store.stateHash()]);
  });

  it('reads events from the log if they were emitted before streamsAsState was enabled', async () => {
    const medium = new MemoryMedium();
    const before = await openStore({ ...base, log: medium.plan() });
    for (const cents of [1, 2]) await pay(before, 'a', cents);
    await before.close();
    await using store = await openStore({ ...on, log: medium.plan() });
    expect(await pay(store, 'a', 4)).toMatchObject({ result: 7, sequences: { 'memoir.setting.streams.': 3 } });
    expect(await loggedCentsIn(store.stream('a'), { reverse: true, limit: 2 })).toEqual([4, 2]);
    const copy = create({ snapshot: await snapshotOf(store) });
    expect([copy.stream('a').floor, errorOf(() => pay(copy, 'a', 1)).code]).toEqual([3, 'OffsetCompacted']);
    await store.transact((tx) => tx.stream('a').truncate(2));
    expect(await loggedCentsIn(store.stream('a'))).toEqual([2, 4]);
  });

  it('is the same in a replica, which needs the option', () => {
    const store = filled({ keep: 'all' });
    store.transact((tx) => tx.stream('a').truncate(3));
    const replica = openReplica({ ...on, keep: { batches: 1 } });
    for (let offset = 1; offset <= store.head; offset++) replica.apply(store.batch(offset));
    expect([centsIn(replica.store.stream('a')), replica.store.stateHash()]).toEqual([[4, 8], store.stateHash()]);
    const without = openReplica(base);
    expect(errorOf(() => without.apply(store.batch(1))).message).toMatch(/same `streamsAsState`/);
  });

  it('is the same in all processes that share it, and one without the option stops writing', async () => {
    const medium = new BlockMedium();
    const open = async (options: typeof base) => {
      const log = sharedLog(() => Promise.resolve(medium.open({ random: () => 1 })), { name: 'test', writers: 'many' });
      const store = await openStore({ ...options, log, onError: () => {}, retain: 'all' });
      onTestFinished(() => store.close());
      return store;
    };
    const [one, two, without] = [await open(on), await open(on), await open(base)];
    await Promise.all([pay(one, 'a', 1), pay(two, 'a', 1), pay(one, 'a', 1)]);
    await two.transact((tx) => tx.stream('a').truncate(2));
    for (const store of [one, without]) await store.waitFor(two.head);
    expect([await loggedCentsIn(one.stream('a')), one.stateHash()]).toEqual([[1, 1], two.stateHash()]);
    const write = async () => without.transact((tx) => tx.accounts.put({ id: 'a', cents: 1 }));
    expect((await rejectionOf(write())).code).toBe('SchemaIncompatible');
  });

  it('removes a stream that is erased with its name', async () => {
    const errors: unknown[] = [];
    const log = sharedLog(() => Promise.resolve(new BlockMedium().openErasable()), { name: 'test' });
    await using store = await openStore({
      ...on,
      events: { Paid: event(events.Paid, { personal: [] }) },
      log,
      onError: (error) => errors.push(error),
      retain: 'all',
    });
    await store.transact((tx) => void tx.emit('Paid', { cents: 1, note: '' }, { stream: 'ada' }));
    await eraseAsAdvised(store, { table: 'accounts', key: 'ada' }, { eraseIn: [{ place: 'all:streams', by: '' }] });
    await store.transact((tx) => void tx.emit('Paid', { cents: 1, note: '' }, { stream: 'bob' }));
    expect([store.stream('ada').head, errors]).toEqual([0, []]);
  });

  it('comes back with a restore, which ends streams that were opened before', async () => {
    const store = filled();
    const bytes = await store.snapshot().toBytes();
    store.transact((tx) => tx.stream('a').delete());
    const opened = store.stream('a');
    await store.restore(bytes);
    expect(centsIn(store.stream('a'))).toEqual([1, 2, 4, 8]);
    expect(errorOf(() => opened.read()).code).toBe('LineageChanged');
    expect((await rejectionOf(createStore(base).restore(bytes))).code).toBe('SchemaIncompatible');
    const snapshot = await readSnapshot(bytes);
    expect(errorOf(() => createStore({ ...base, snapshot })).code).toBe('SchemaIncompatible');
  });
});

describe('events of the state whose type has changed', () => {
  const Sent = t.strict({ amount: t.number, currency: t.string });
  const fields = { amount: { aliases: ['cents'] }, currency: { default: 'EUR' } };
  const migrate = { 2: ({ cents }: { cents?: number }) => ({ amount: cents, currency: 'EUR' }) };
  const changes = {
    'aliases and defaults': { Sent: event(Sent, { aliases: ['Paid'], fields }) },
    'a migration': { Sent: event(Sent, { aliases: ['Paid'], migrate }) },
  };
  const expected = [{ type: 'Sent', data: { amount: 1, currency: 'EUR' }, position: 1 }];

  it.each(Object.entries(changes))('are converted by %s, in snapshots and in the log', async (_, changed) => {
    const medium = new MemoryMedium();
    const old = await openStore({ ...on, log: medium.plan() });
    await pay(old, 'a', 1);
    const copy = create({ events: changed, snapshot: await snapshotOf(old) });
    await old.close();
    await using store = await openStore({ ...on, events: changed, log: medium.plan() });
    expect([...copy.stream('a').read()]).toMatchObject(expected);
    expect(await Array.fromAsync(store.stream('a').read())).toMatchObject(expected);
    expect(copy.stateHash()).toBe(store.stateHash());
    expect((await snapshotOf(copy)).stateHash).toBe(copy.stateHash());
  });

  it('are skipped while their type is not defined, and come back with it', async () => {
    const without = create({ events: { Other: t.strict({}) }, snapshot: await snapshotOf(filled()) });
    expect([without.stream('a').head, centsIn(without.stream('a'))]).toEqual([4, []]);
    const snapshot = await snapshotOf(without);
    expect(centsIn(create({ snapshot }).stream('a'))).toEqual([1, 2, 4, 8]);
    const migrated = create({ events: changes['a migration'], snapshot });
    expect([...migrated.stream('a').read({ limit: 1 })]).toMatchObject(expected);
  });
});
