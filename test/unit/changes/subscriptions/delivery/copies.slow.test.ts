import { concatMap, lastValueFrom, retry, take } from 'rxjs';
import { expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, openReplica, projection } from '../../../../../src/entries/index.js';
import type { Store } from '../../../../random/model/harness/store-types.js';
import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { idle } from '../../../../support/async/background-work.js';
import { emit, put, rowsWith, text } from '../../../../support/stores/releases.js';
import { describeMessage, messagesOf, subscribe, TestSubscriber } from '../../../../support/stores/subscribers.js';

const tables = { a: rowsWith({ text }), b: rowsWith({ text }) };
const events = { Paid: z.object({}) };
const COPY = { initial: true, tables: ['a', 'b'] };
const many = (count: number) => Array.from({ length: count }, (_, i) => ({ id: `k${i}` }));

function storeWith(options: object = {}) {
  const store = createStore({ tables, ...options }) as unknown as Store;
  void put('a', { id: 'x', text: 'ada@example.org' })(store);
  void put('b', { id: 'y' })(store);
  return store;
}

it('loads one consistent state during writes, and waits for acks around its markers', async () => {
  const store = storeWith();
  const one = subscribe(store, COPY, { isHolding: true });
  await one.gets('reset a,b');
  await put('a', { id: 'z' })(store);
  one.messages[0]!.ack();
  await one.gets('rows x', 'rows y');
  one.messages[2]!.ack();
  await one.gets();
  one.messages[1]!.ack();
  await one.gets('loaded a,b');
  one.resume();
  await one.gets('3: insert z');
  expect(new Set(one.messages.map(({ load }) => load)).size).toBe(2);
  expect(store.holders().filter(({ kind }) => kind === 'view')).toEqual([]);
});

it('gives a row that leaves the filter as a deletion, and one that enters it as an insert', async () => {
  const store = storeWith();
  const one = subscribe(store, {
    ...COPY,
    where: ({ after }: { after: { text?: string } }) => after.text !== undefined,
  });
  await one.gets('reset a,b', 'rows x', 'loaded a,b');
  await put('a', { id: 'x' }, { id: 'z' })(store);
  await put('b', { id: 'y', text: 'one' })(store);
  await put('b', { id: 'y', text: 'two' })(store);
  await one.gets('3: delete x', '4: insert y', '5: update y');
  expect(one.messages[4]!.changes[0]!.before).toBeUndefined();
});

it('reloads a table after an erasure in it, and emits none of the erased values', async () => {
  const store = storeWith();
  const one = subscribe(store, { ...COPY, maxUnacked: 1 });
  await one.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  one.isHolding = true;
  await put('b', { id: 'y', text: 'one' })(store);
  await one.gets('3: update y');
  await put('a', { id: 'x', text: 'ada@example.com' })(store);
  await store.erase({ table: 'a', key: 'x' });
  one.resume();
  await expect.poll(() => [...one.copy.keys()]).toEqual(['b y']);
  expect(one.messages.slice(5).map(describeMessage)).toContain('reset a');
  expect(JSON.stringify(one.messages.slice(5))).not.toContain('ada@');
});

it('restarts a load after an erasure in its tables, but not in other tables', async () => {
  const store = storeWith({ tables: { ...tables, c: rowsWith() } });
  await put('c', { id: 'z' })(store);
  const one = subscribe(store, COPY, { isHolding: true });
  await one.gets('reset a,b');
  await store.erase({ table: 'a', key: 'x' });
  one.messages[0]!.ack();
  await one.gets('reset a,b');
  await store.erase({ table: 'c', key: 'z' });
  one.resume();
  await one.gets('rows y', 'loaded a,b');
});

it('loads the tables of a rebuilt projection again', async () => {
  const ids = (version: number) =>
    projection({
      name: 'ids',
      version,
      sources: { a: tables.a },
      tables: { ids: rowsWith() },
      on: { changes: { a: (tx, { key }) => void tx.ids.put({ id: `${key}${version}` }) } },
    });
  const store = storeWith({ projections: [ids(1)] });
  const one = subscribe(store, { initial: true, tables: ['a', 'ids'] });
  await one.gets('reset a,ids', 'rows x', 'rows x1', 'loaded a,ids');
  await store.rebuild(ids(2));
  await one.gets('reset ids', 'rows x2', 'loaded ids');
});

it('loads all tables again after a restore, but fails if it selects events', async () => {
  const store = storeWith({ events });
  const snapshot = await store.snapshot().toBytes();
  await put('a', { id: 'z' })(store);
  const [rows, all] = [subscribe(store, COPY), subscribe(store, { initial: true })];
  await rows.gets('reset a,b', 'rows x,z', 'rows y', 'loaded a,b');
  await store.restore(snapshot);
  await rows.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  expect(await all.ends()).toMatchObject({ code: 'LineageChanged', reason: 'EventsLost' });
});

it('holds batches up to a limit, never fails a write, and then loads again or fails', async () => {
  const store = storeWith({ events, keep: { batches: 2 }, pinnedBytesMax: 20_000 });
  const options = [COPY, { initial: true }].map((one) => ({ ...one, maxUnacked: 1 }));
  const [rows, all] = options.map((one) => subscribe(store, one, { isHolding: true }));
  await rows!.gets('reset a,b');
  for (const row of many(2000)) void put('a', row)(store);
  for (const one of [rows!, all!]) one.resume();
  await expect.poll(() => rows!.copy.size).toBe(2002);
  expect(await all!.ends()).toMatchObject({ code: 'OffsetCompacted', reason: 'EventsLost' });

  const late = subscribe(store, { events: ['Paid'], initial: false });
  for (let i = 0; i < 10; i++) void emit('Paid', {})(store);
  await expect.poll(() => late.messages.length).toBe(10);
});

it('without a name, gives each subscription the rows, and each event exactly once', async () => {
  const store = storeWith({ events });
  const messages = messagesOf(store, { initial: true, tables: ['a'], events: ['Paid'] });
  const first = new TestSubscriber(messages);
  await emit('Paid', {})(store);
  await first.gets('reset a', 'rows x', 'loaded a', '3: Paid');
  expect(await new TestSubscriber(messages).ends()).toMatchObject({ code: 'OptionInvalid' });
  first.unsubscribe();
  await store.transact((tx) => [tx['a']!.put({ id: 'z' }), tx.emit('Paid', {}, {})]);
  await new TestSubscriber(messages).gets('reset a', 'rows x,z', 'loaded a', '4: Paid');

  const onlyRows = messagesOf(store, { initial: true, tables: ['b'] });
  for (const one of [new TestSubscriber(onlyRows), new TestSubscriber(onlyRows)])
    await one.gets('reset b', 'rows y', 'loaded b');
});

it('continues after the position of any message', async () => {
  const store = storeWith();
  const first = subscribe(store, { ...COPY, after: null });
  await first.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  await put('a', { id: 'z' })(store);
  await first.gets('3: insert z');
  const after = (i: number) => subscribe(store, { ...COPY, after: first.messages[i]!.position });
  for (const i of [0, 2]) await after(i).gets('reset a,b', 'rows x,z', 'rows y', 'loaded a,b');
  await after(3).gets('3: insert z');
  await after(4).gets();
  expect(await subscribe(store, { ...COPY, after: '3' }).ends()).toMatchObject({ code: 'OffsetInvalid' });

  const twin = storeWith({ lineage: store.lineage, clock: () => 5 });
  await put('a', { id: 'other' })(twin);
  const { position } = first.messages[4]!;
  await subscribe(twin, { ...COPY, after: position }).gets('reset a,b', 'rows other,x', 'rows y', 'loaded a,b');
});

it('calls `after` for the position at each retry, so that a lost `ack` repeats no message', async () => {
  const store = storeWith();
  const applied: number[] = [];
  let saved: string | undefined;
  const messages = messagesOf(store, { from: 1, after: () => Promise.resolve(saved) }).pipe(
    concatMap(({ offset, position }) => {
      applied.push(offset);
      saved = position;
      return offset === 1 ? Promise.reject(new Error('the answer is lost')) : Promise.resolve();
    }),
  );
  await lastValueFrom(messages.pipe(retry(), take(2)));
  expect(applied).toEqual([0, 1, 2]);
});

it('waits on a replica that is behind the position', async () => {
  const store = storeWith();
  const first = subscribe(store, { ...COPY, after: undefined });
  await first.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  using replica = openReplica({ tables });
  const second = subscribe(replica.store, { ...COPY, after: first.messages[3]!.position });
  await second.gets();
  await put('a', { id: 'z' })(store);
  void replica.follow(store);
  await second.gets('3: insert z');
});

it('loads a table that is added, and delivers the rest when the store closes', async () => {
  const store = storeWith();
  const one = subscribe(store, { initial: true });
  await one.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  await store.addTable('c', rowsWith());
  await put('c', { id: 'z' })(store);
  await store.close();
  await one.gets('reset c', 'rows z', 'loaded c');
  expect(one.end).toBe('complete');
});

it('loads a table that is added while a load of the others is due', async () => {
  const store = storeWith();
  const loaded: string[] = [];
  let resume: (() => void) | undefined;
  messagesOf(store, { initial: true }).subscribe((message) => {
    if (message.marker === 'loaded') loaded.push(String(message.tables));
    if (message.marker === 'loaded' && resume === undefined) resume = () => message.ack();
    else message.ack();
  });
  await expect.poll(() => loaded).toEqual(['a,b']);
  await store.restore(await store.snapshot().toBytes());
  await store.addTable('c', rowsWith());
  await put('c', { id: 'z' })(store);
  resume!();
  await expect.poll(() => loaded).toEqual(['a,b', 'a,b', 'c']);
  await store.close();
});

it('warns of a reset that is ignored, and of an earlier erasure without `initial`', async () => {
  const { onError, warnings } = collectWarnings();
  const store = storeWith({ onError });
  const careless = messagesOf(store, { ...COPY, label: 'careless' }).subscribe(({ ack }) => ack());
  const one = subscribe(store, COPY);
  await one.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  expect(await warnings()).toEqual([]);
  const { offset } = await store.erase({ table: 'a', key: 'x' });
  subscribe(store, { initial: false, from: offset, label: 'changes' });
  subscribe(store, { initial: false, from: offset, erasures: 'handled' });
  await store.restore(await storeWith().snapshot().toBytes());
  const reported = async () => (await warnings()).map(({ reason, holder }) => `${reason} ${holder}`).sort();
  await expect.poll(reported).toEqual(['ErasureMissed changes', 'ResetIgnored careless']);
  careless.unsubscribe();
});

it('a change stream resumes from a position that was saved while the store was empty', async () => {
  const store = createStore({ tables }) as unknown as Store;
  const first = subscribe(store, { ...COPY, after: undefined });
  await first.gets('reset a,b', 'loaded a,b');
  await put('a', { id: 'x' })(store);
  await subscribe(store, { ...COPY, after: first.messages[1]!.position }).gets('1: insert x');
});

it('sends a start position to a subscriber with `after`, and restarts there until it is saved', async () => {
  const store = storeWith({ events });
  const messages = messagesOf(store, { events: ['Paid'], after: () => undefined });
  const first = new TestSubscriber(messages);
  await first.gets('progress 2');
  first.unsubscribe();
  await emit('Paid', {})(store);
  const second = new TestSubscriber(messages);
  await second.gets('progress 2', '3: Paid');
  await put('a', { id: 'z' })(store);
  await expect.poll(() => second.messages.map(describeMessage).at(-1)).toBe('progress 4');
});

it('sends an erasure to the copy of a projection that follows a store, and restarts a load', async () => {
  const on = { changes: { a: () => undefined } };
  const store = storeWith();
  const follower = await store.project(
    projection({ name: 'p', version: 1, sources: { a: tables.a }, tables: { p: rowsWith() }, on }),
  );
  const one = subscribe(follower, { initial: true, tables: ['a'] });
  await one.gets('reset a', 'rows x', 'loaded a');
  const loading = subscribe(follower, { initial: true, tables: ['a'] }, { isHolding: true });
  await loading.gets('reset a');
  await store.erase({ table: 'a', key: 'x' });
  await one.gets('3: delete x');
  loading.resume();
  await loading.gets('reset a', 'loaded a');
  follower.close();
});

it('loads the rows again if a former subscriber handles a message after its successor has begun', async () => {
  const store = storeWith();
  const messages = messagesOf(store, { initial: true, tables: ['b'] });
  const first = new TestSubscriber(messages, { isHolding: true });
  await first.gets('reset b');
  first.unsubscribe();
  const second = new TestSubscriber(messages);
  await second.gets('reset b', 'rows y', 'loaded b');
  first.resume();
  await second.gets('reset b', 'rows y', 'loaded b');
});

it.each([false, true])(
  'warns of changes of one row that are acknowledged out of order; anyOrder: %s',
  async (anyOrder) => {
    const { onError, warnings } = collectWarnings();
    const store = storeWith({ onError });
    const one = subscribe(store, { initial: true, tables: ['b'], anyOrder });
    await one.gets('reset b', 'rows y', 'loaded b');
    one.isHolding = true;
    for (const row of [{ id: 'y', text: '1' }, { id: 'z' }, { id: 'y', text: '2' }]) await put('b', row)(store);
    await one.gets('3: update y', '4: insert z', '5: update y');
    one.messages[4]!.ack();
    expect(await warnings()).toEqual([]);
    one.messages[5]!.ack();
    expect(await warnings()).toMatchObject(anyOrder ? [] : [{ reason: 'AckOutOfOrder', table: 'b' }]);
  },
);

it('refuses a filter that mistakes the change for the row', async () => {
  const one = subscribe(storeWith(), { ...COPY, where: (row: { text?: string }) => row.text !== undefined });
  expect(await one.ends()).toMatchObject({ message: expect.stringContaining('read `after.text`') as unknown });
});

it('does not reload after a late `ack` if that message has the current version of the row', async () => {
  const store = storeWith();
  const messages = messagesOf(store, { initial: true, tables: ['b'], after: undefined });
  const first = new TestSubscriber(messages);
  await first.gets('reset b', 'rows y', 'loaded b');
  first.isHolding = true;
  await put('b', { id: 'z' })(store);
  await first.gets('3: insert z');
  first.unsubscribe();
  const second = new TestSubscriber(messages);
  await second.gets('progress 2', '3: insert z');
  first.resume();
  await second.gets();
});

it('sets `previous` of each message to the position of the one before, also after resuming', async () => {
  const store = storeWith();
  const first = subscribe(store, { ...COPY, after: null });
  await first.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
  const second = subscribe(store, { ...COPY, after: first.messages[3]!.position });
  await put('a', { id: 'z' })(store);
  await second.gets('3: insert z');
  const all = [...first.messages.slice(0, 4), ...second.messages];
  const positions = all.map(({ position }) => position);
  expect(all.map(({ previous }) => previous)).toEqual([undefined, ...positions.slice(0, -1)]);
  expect(new Set(positions).size).toBe(5);
});

it('loads the tables of a following projection again after that has restarted', async () => {
  const on = { changes: { a: () => undefined } };
  const store = storeWith();
  const definition = projection({ name: 'p', version: 1, sources: { a: tables.a }, tables: { p: rowsWith() }, on });
  let after: string | undefined;
  for (let i = 0; i < 2; i++) {
    using follower = await store.project(definition);
    const one = subscribe(follower, { initial: true, tables: ['a'], after });
    await one.gets('reset a', 'rows x', 'loaded a');
    after = one.messages[2]!.position;
  }
});

it('warns of an old change that is acknowledged again, but not of a handler that acknowledges first', async () => {
  const { onError, warnings } = collectWarnings();
  const store = storeWith({ onError });
  const early = messagesOf(store, COPY).subscribe((message) => [message.ack(), message.ack(), message.marker]);
  const one = subscribe(store, { initial: true, tables: ['b'] });
  await one.gets('reset b', 'rows y', 'loaded b');
  await store.erase({ table: 'a', key: 'x' });
  for (const value of ['1', '2']) await put('b', { id: 'y', text: value })(store);
  await one.gets('4: update y', '5: update y');
  expect(await warnings()).toEqual([]);
  one.messages[3]!.ack();
  expect(await warnings()).toMatchObject([{ reason: 'AckOutOfOrder', table: 'b' }]);
  early.unsubscribe();
});

it('limits the bytes of the batches that wait', async () => {
  const store = storeWith();
  const large = 'x'.repeat(900_000);
  for (const { id } of many(60)) await put('a', { id, text: large })(store);
  const one = subscribe(store, { initial: false, from: 3 }, { isHolding: true });
  await expect.poll(() => one.messages.length).toBeGreaterThan(8);
  await idle();
  expect(one.messages.length).toBeLessThan(30);
  one.resume();
  await expect.poll(() => one.messages.length).toBe(60);
});
