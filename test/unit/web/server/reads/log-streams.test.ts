import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { concatBytes } from '../../../../../src/codecs/bytes/byte-arrays.js';
import { openStore, table } from '../../../../../src/entries/index.js';
import { serve } from '../../../../../src/entries/server.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf, deskStore, seen, servedDesk, ticket } from '../../../../support/servers/served-desk.js';

const EMAIL = 'ada@example.org';
const LARGE = 'x'.repeat(20_000);

type Lines = Awaited<ReturnType<ReturnType<typeof callerOf>['follow']>>;

/** The messages of batches, up to the one at an offset. */
async function readUpTo(lines: Lines, offset: number) {
  const messages = [];
  while (messages.at(-1)?.position.offset !== offset) {
    const message = await lines.next();
    expect(message.type).not.toBe('error');
    if (message.type === 'batch') messages.push(message);
  }
  return messages;
}

describe('an erasure', () => {
  it('appears as a marker in GET changes, with keys only in live streams of users who saw the rows', async () => {
    const { store, as } = servedDesk({}, deskStore({}, EMAIL));
    const live = await Promise.all(['ada', 'bob'].map((user) => as(user).follow('changes')));
    await store.erase({ table: 'tickets', key: 1 }, { fields: { title: 'erased' } });
    await store.erase({ table: 'tickets', key: 2 }, { fields: { cost: 0 } });
    await store.erase({ table: 'tickets', key: 2 });
    const streams = [...live, await as('ada').follow('changes?from=2')];
    const [ada, bob, late] = await Promise.all(streams.map((lines) => readUpTo(lines, 4)));
    const marks = (...lists: object[][]) =>
      lists.map((erased, i) => {
        const position = { lineage: store.lineage, offset: 2 + i };
        return { type: 'batch', position, at: store.batch(2 + i).at, erased, changes: [] };
      });
    const row = (id: number, kind: string) => [{ table: 'tickets', key: [id], kind }];
    expect(ada).toEqual(marks(row(1, 'update'), [], row(2, 'delete')));
    expect([bob, late]).toEqual([marks([], [], []), marks([], [], [])]);
  });

  it('does not reveal the keys of rows that were hidden because of the erased row', async () => {
    const access = { notes: { read: { $hasNo: { ticket: { title: EMAIL } } }, past: true } };
    const { store, as } = servedDesk({ access }, deskStore({}, EMAIL));
    store.transact((tx) => [1, 2].map((id) => tx.notes.insert({ id, ticket: id, author: 'bob', shared: true })));
    const lines = await as('ada').follow('changes');
    await store.erase({ table: 'projects', key: 'a' });
    expect((await readUpTo(lines, 3))[0].erased).toEqual([{ table: 'notes', key: [2], kind: 'delete' }]);
  });

  it('finishes before a stream that starts reading at its commit gets any old batch', async () => {
    const { store, as } = servedDesk({}, deskStore({}, EMAIL));
    for (let i = 0; i < 2000; i++) store.transact((tx) => tx.tickets.update(1, { cost: 100 + i }));
    store.transact((tx) => tx.tickets.update(1, { cost: 1 }));
    const { head } = store;
    const lines = await as('boss').follow(`changes?from=${head}`);
    const reading = store.waitFor(head + 1).then(() => readUpTo(lines, head + 1));
    await store.erase({ table: 'tickets', key: 1 }, { fields: { title: 'erased' } });
    expect((await reading).map(({ changes }) => changes[0]?.after.title)).toEqual(['erased', undefined]);
  });

  it('ends a stream with a partly sent message, so that the rest cannot leak erased values', async () => {
    const { store, as } = servedDesk();
    store.transact((tx) => {
      for (let id = 10; id < 20; id++) tx.tickets.insert(ticket(id, 'a', LARGE));
      tx.tickets.insert(ticket(20, 'a', EMAIL));
    });
    const body = (await as('ada').get('changes?from=2')).body!;
    const reader = body.getReader();
    await reader.read();
    await reader.read();
    reader.releaseLock();
    await store.erase({ table: 'tickets', key: 20 });
    let rest = '';
    for await (const chunk of body) rest += new TextDecoder().decode(chunk);
    expect(rest).not.toContain(EMAIL);
  });
});

describe('GET changes and events', () => {
  it('give each event of a stream its position', async () => {
    const { store, as } = servedDesk({ events: { Noted: true } });
    store.transact((tx) => {
      tx.emit('Audited', { text: 'hidden' }, { stream: 's' });
      tx.emit('Noted', { to: 'ada' }, { stream: 's' });
      tx.emit('Noted', { to: 'bob' });
    });
    expect((await readUpTo(await as('ada').follow('events?from=1'), 2))[0].events).toEqual([
      { type: 'Noted', data: { to: 'ada' }, stream: 's', position: 2 },
      { type: 'Noted', data: { to: 'bob' } },
    ]);
  });

  it('read the log for only one stream per user at a time, and not while the streams are idle', async () => {
    const { store, as } = servedDesk();
    const follow = store.follow.bind(store);
    const reads = { running: 0, most: 0 };
    vi.spyOn(store, 'follow').mockImplementation((options) => {
      const batches = follow(options);
      const next = batches.next.bind(batches);
      batches.next = () => {
        reads.most = Math.max(reads.most, ++reads.running);
        return next().finally(() => reads.running--);
      };
      return batches as never;
    });
    const streams = await Promise.all(Array.from({ length: 20 }, () => as('ada').follow('changes')));
    const reading = Promise.all(streams.map((lines) => readUpTo(lines, 2)));
    expect((await as('ada').ask({ from: 'tickets' })).result).toEqual([seen(1), seen(2)]);
    store.transact((tx) => tx.tickets.delete(1));
    await Promise.resolve();
    expect(reads.most).toBe(0);
    await reading;
    expect(reads).toEqual({ running: 0, most: 1 });
  });

  it('send large batches whole and in order, and count them until the client has read them', async () => {
    const { store, as } = servedDesk({ limits: { memoryPerUser: 1_500_000 } });
    for (const first of [100, 200])
      store.transact((tx) => Array.from({ length: 50 }, (_, i) => tx.tickets.insert(ticket(first + i, 'a', LARGE))));
    const messages = await readUpTo(await as('ada').follow('changes?from=2'), 3);
    expect(messages.map(({ changes }) => [changes.length, changes[0].key])).toEqual([100, 200].map((id) => [50, [id]]));
    const slow = (await as('ada').get('changes?from=2')).body!.getReader();
    await slow.read();
    await slow.read();
    const second = await as('ada').follow('changes?from=2');
    await second.next();
    expect((await second.next()).problem).toMatchObject({ status: 429, limit: { name: 'memoryPerUser' } });
  });

  it('never make a write fail', async () => {
    const { store, as } = servedDesk({}, deskStore({ keep: { batches: 2 }, pinnedBytesMax: 1 }));
    store.transact((tx) => Array.from({ length: 9 }, (_, i) => tx.tickets.insert(ticket(10 + i, 'a', LARGE))));
    const slow = (await as('ada').get('changes?from=2')).body!.getReader();
    await slow.read();
    await slow.read();
    for (let i = 0; i < 20; i++) store.transact((tx) => tx.tickets.update(1, { title: `${i}${LARGE}` }));
    expect([store.head, store.holders()]).toEqual([22, []]);
  });

  it.each([
    ['StoreClosed', (store: ReturnType<typeof deskStore>) => store.close()],
    [
      'LineageChanged',
      async (store: ReturnType<typeof deskStore>) => store.restore(await deskStore().snapshot().toBytes()),
    ],
  ])('end with %s while they wait', async (code, act) => {
    const { store, as } = servedDesk();
    const lines = await as('ada').follow('changes');
    await lines.next();
    const next = lines.next();
    await Promise.resolve(act(store));
    expect((await next).problem.code).toBe(code);
  });
});

it('a stream ends if a state machine is restored to an earlier state, even within the same lineage', async () => {
  const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
  const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.notes.put({ id }), { allow: true }) };
  const fsm = createFsm({ tables, commands, lineage: 'notes' });
  const add = (index: number, id: string) => fsm.apply({ index, term: 1, data: fsm.encode('add', id, { at: index }) });
  add(1, 'kept');
  const parts = [];
  for await (const part of fsm.snapshot().persist()) parts.push(part);
  const lines = await callerOf(
    serve(fsm, { authenticate, access: { notes: { read: true, past: true } } }),
    'ada',
  ).follow('changes');
  add(2, 'lost');
  expect([(await lines.next()).type, (await lines.next()).position.offset]).toEqual(['heartbeat', 2]);
  await fsm.restore(concatBytes(parts));
  for (const index of [2, 3]) add(index, `new ${index}`);
  expect((await lines.next()).problem).toMatchObject({ status: 410, code: 'LineageChanged' });
});

describe('a shared log', () => {
  it('has access rules applied to batches that are not in memory, too', async () => {
    const tables = { notes: table(t.strict({ id: t.number, owner: t.string }), { primaryKey: 'id' }) };
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test' });
    await using store = await openStore({ tables, log, keep: { batches: 2 }, retain: 'all' });
    for (const owner of ['ada', 'bob'])
      await store.transact((tx) => [tx.notes.put({ id: 1, owner }), tx.notes.put({ id: 2, owner: 'ada' })]);
    await store.transact((tx) => [tx.notes.delete(1), tx.notes.delete(2)]);
    for (let i = 0; i < 30; i++) await store.transact((tx) => tx.notes.put({ id: 3, owner: `${i}` }));
    const handler = serve(store, { authenticate, access: { notes: { read: { owner: 'ada' }, past: true } } });
    onTestFinished(() => handler.close());
    const { ask, read, follow } = callerOf(handler, 'ada');
    expect((await ask({ from: 'notes', select: ['id'] }, 1)).result).toEqual([{ id: 2 }]);
    expect((await read('tables/notes/history?key=1')).changes).toEqual([]);
    const [first] = await readUpTo(await follow('changes?from=1'), 1);
    expect([store.stats().log.batches <= store.head - 3, first.changes]).toMatchObject([true, [{ key: [2] }]]);
  });
});
