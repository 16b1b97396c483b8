import { lastValueFrom, map } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect, growingList, type HistoryChange, type Synced } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { deskCommands, deskTables, query, servedDesk, watch } from '../../../support/servers/synced-desk.js';

const all = query('tickets', { select: ['id'] });
const fail = (): never => {
  throw new Error('a slip');
};

it('gives each subscriber a list of its own, and peek the same one until it changes', async () => {
  const client = servedDesk().clientOf();
  client.live(all).subscribe(({ value }) => (value as unknown[]).pop());
  const seen = watch(client.live(all));
  await expect.poll(() => seen.last().value.length).toBe(3);
  expect(client.peek(all)).toBe(client.peek(all));
  (client.peek(all).value as unknown[]).pop();
  expect([client.peek(all).value.length, watch(client.live(all)).last().value.length]).toEqual([3, 3]);
});

it('freezes the results that the server sends', async () => {
  const seen = watch(
    servedDesk()
      .clientOf()
      .live(query('tickets', { groupBy: ['team'] })),
  );
  await expect.poll(() => seen.last().value.map(Object.isFrozen)).toEqual([true, true]);
});

it('freezes rows and results', async () => {
  const client = servedDesk().clientOf('ada');
  const rows = watch(client.live(query('tickets')));
  const groups = watch(client.live(query('tickets', { groupBy: ['team'] })));
  await expect.poll(() => [rows.last().isLoading, groups.last().isLoading]).toEqual([false, false]);
  expect([rows.last().value[0], groups.last().value[0]].map(Object.isFrozen)).toEqual([true, true]);
});

it('reports the errors of subscribers and of headers, and goes on', async () => {
  const errors: unknown[] = [];
  const headers = vi.fn(() => ({ 'x-user': 'ada' })).mockImplementationOnce(fail);
  const client = servedDesk().clientOf('ada', { headers, onError: (error: unknown) => errors.push(error) });
  client
    .live(all)
    .pipe(map(({ isLoading }) => isLoading))
    .subscribe((isLoading) => isLoading || fail());
  client.statusChanges().subscribe(fail);
  growingList(client, query('tickets', { limit: 1 })).subscribe(fail);
  expect(await client.run('vote', 't1')).toBe(1);
  expect(errors).toMatchObject([1, 2, 3, 4].map(() => ({ message: 'a slip' })));
});

it('gets no answer to a query while somebody else is logged in', async () => {
  const client = servedDesk().clientOf('ada', { headers: { 'x-user': 'grace' } });
  await expect(client.query(all)).rejects.toMatchObject({ problem: { reason: 'UserChanged' } });
});

it('returns pages with their cursors', async () => {
  const client = servedDesk().clientOf();
  const first = await client.query(query('tickets', { select: ['id'], limit: 2 }), { page: true });
  const second = await client.query(query('tickets', { select: ['id'], limit: 2, after: first.next }), { page: true });
  expect([first.rows, second.rows, second.next]).toEqual([[{ id: 't1' }, { id: 't2' }], [{ id: 't3' }], undefined]);
  const back = query('tickets', { select: ['id'], limit: 2, before: second.previous });
  expect(await client.query(back, { page: true })).toStrictEqual(first);
});

it.skipIf('location' in globalThis)('says that a relative url works only in a browser, and tries once', async () => {
  const fetch = vi.spyOn(globalThis, 'fetch');
  onTestFinished(() => fetch.mockRestore());
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  using client = connect({
    url: '/api',
    tables: deskTables,
    commands: deskCommands,
    user: { id: 'a' },
    storage: 's',
    onError,
  });
  expect(client.status.problem).toMatchObject({ path: 'url' });
  await expect(client.query(all)).rejects.toThrow(/only in a browser/);
  client.run('vote', 't1').catch(() => {});
  await expect.poll(() => [fetch.mock.calls.length, errors.length]).toEqual([3, 1]);
  await vi.advanceTimersByTimeAsync(150);
  expect([fetch.mock.calls.length, client.status.connection, errors.length]).toEqual([3, 'offline', 1]);
});

describe('the history of a row', () => {
  const kinds = (seen: { last(): Synced<readonly HistoryChange[]> }) => () =>
    seen.last().value.map(({ kind, after }) => `${kind} ${String(after?.['votes'])}`);

  it('grows with each change, also after the client was offline', async () => {
    const { store, clientOf } = servedDesk();
    const client = clientOf();
    const seen = watch(client.history('tickets', 't1'));
    expect(seen.all).toEqual([{ value: [], isLoading: true, hasMore: false }]);
    await client.run('vote', 't1');
    await expect.poll(kinds(seen)).toEqual(['insert 0', 'update 1']);
    client.disconnect();
    for (const votes of [5, 1]) store.transact((tx) => tx.tickets.update('t1', { votes }));
    client.reconnect();
    await expect.poll(kinds(seen)).toEqual(['insert 0', 'update 1', 'update 5', 'update 1']);
    store.transact((tx) => tx.tickets.update('t1', { team: 'private' }));
    await expect.poll(kinds(seen)).toEqual([]);
  });

  it('fails if the server has deleted a part, unless it asks for the oldest changes that are left', async () => {
    const { store, clientOf } = servedDesk();
    store.compact(store.transact((tx) => tx.tickets.update('t1', { votes: 1 })).offset);
    const client = clientOf();
    const whole = lastValueFrom(client.history('tickets', 't1'));
    await expect(whole).rejects.toMatchObject({ problem: { status: 410, code: 'OffsetCompacted' } });
    await expect.poll(kinds(watch(client.history('tickets', 't1', { from: 'oldest' })))).toEqual(['update 1']);
  });

  it('has the newest changes without hidden fields, and is not refetched when other rows change', async () => {
    const { store, clientOf } = servedDesk();
    let reads = 0;
    const client = clientOf('guest', {}, (path, send) => (path === 'history' && reads++, send()));
    store.transact((tx) => tx.tickets.update('t1', { votes: 1 }));
    const [seen, other] = [watch(client.history('tickets', 't1', { limit: 1 })), watch(client.live(query('tickets')))];
    await expect.poll(seen.last).toMatchObject({ value: [{ after: { votes: 1 } }], hasMore: true });
    store.transact((tx) => tx.tickets.update('t2', { votes: 1 }));
    await expect.poll(() => other.last().value[1]?.votes).toBe(1);
    expect([reads, 'note' in seen.last().value[0]!.after!]).toEqual([1, false]);
  });

  it('includes a delete that happens after the history is fetched, but before the row is synced', async () => {
    const { store, clientOf } = servedDesk();
    let release = () => {};
    let held = Promise.resolve();
    const client = clientOf('ada', {}, (path, send) => (path === 'sync' ? held.then(send) : send()));
    await expect.poll(() => client.status.connection).toBe('online');
    held = new Promise((resolve) => (release = resolve));
    const seen = watch(client.history('tickets', 't1'));
    await expect.poll(kinds(seen)).toEqual(['insert 0']);
    store.transact((tx) => tx.tickets.delete('t1'));
    release();
    await expect.poll(kinds(seen)).toEqual(['insert 0', 'delete undefined']);
  });

  it('follows the rights of a new login', async () => {
    let isGuest = false;
    const authenticate = () => ({ user: { id: 'ada', isGuest }, expires: Date.now() + (isGuest ? 1e6 : 30) });
    const access = {
      tickets: { read: true, hide: (user: { isGuest: boolean }) => (user.isGuest ? ['note'] : []), past: true },
    };
    const seen = watch(servedDesk({ authenticate, access }).clientOf().history('tickets', 't1'));
    await expect.poll(() => seen.last().value[0]?.after).toHaveProperty('note');
    isGuest = true;
    await expect.poll(() => seen.last().value[0]!.after).not.toHaveProperty('note');
  });

  it('becomes empty when the user loses access to its deleted row', async () => {
    const access = { comments: { read: { $has: { ticket: { team: 'red' } } }, past: true } };
    const { store, clientOf } = servedDesk({ access });
    store.transact((tx) => tx.comments.insert({ id: 'c', ticketId: 't1' }));
    store.transact((tx) => tx.comments.delete('c'));
    const client = clientOf();
    const row = watch(client.live(query('comments', { where: { id: 'c' } })));
    await expect.poll(() => row.last().isLoading).toBe(false);
    const seen = watch(client.history('comments', 'c'));
    await expect.poll(() => seen.last().value.length).toBe(2);
    store.transact((tx) => tx.tickets.update('t1', { team: 'private' }));
    await expect.poll(() => seen.last().value).toEqual([]);
  });

  it('fails where the past is denied, while live queries go on', async () => {
    const client = servedDesk({ access: { tickets: { read: true } } }).clientOf();
    const [seen, live] = [watch(client.history('tickets', 't1')), watch(client.live(query('tickets')))];
    await expect.poll(() => seen.error).toMatchObject({ problem: { status: 403, reason: 'PastDenied' } });
    await client.run('vote', 't1');
    await expect.poll(() => live.last().value[0]?.votes).toBe(1);
  });

  it('loses erased values', async () => {
    const { store, clientOf } = servedDesk();
    const client = clientOf();
    store.transact((tx) => tx.tickets.update('t1', { note: 'gone' }));
    const seen = watch(client.history('tickets', 't1'));
    await expect.poll(() => JSON.stringify(seen.last())).toContain('secret');
    await store.erase({ table: 'tickets', key: 't1' }, { fields: { note: 'gone' } });
    await expect.poll(() => JSON.stringify(seen.last())).not.toContain('secret');
  });

  it('refuses a wrong table, key or limit', async () => {
    const client = servedDesk().clientOf();
    expect(() => client.history('tikets' as 'tickets', 't1')).toThrow(/tikets/);
    expect(() => client.history('tickets', ['t1', 2] as never)).toThrow(/must have the values of id/);
    const seen = watch(client.history('tickets', 't1', { limit: 0 }));
    await expect.poll(() => seen.error).toMatchObject({ problem: { path: 'limit' } });
  });
});

describe('undo', () => {
  const { codec, handler } = deskCommands.vote;
  const commands = { vote: commandOn(deskTables).forUser()(codec, handler, { allow: true, canUndo: () => true }) };

  it('waits in the queue, and so does redo', async () => {
    const client = servedDesk({ commands }).clientOf();
    const seen = watch(client.live(query('tickets', { where: { id: 't1' } })));
    client.disconnect();
    const results = Promise.all([client.run('vote', 't1'), client.undo(), client.undo()]);
    expect(client.status.waiting[1]).toMatchObject({ name: 'memoir.undo', needsServer: expect.any(String) });
    client.reconnect();
    expect([await results, seen.last().value[0]!.votes]).toEqual([[1, { command: 'vote' }, null], 0]);
    expect([await client.redo(), seen.last().value[0]!.votes]).toEqual([{ command: 'vote' }, 1]);
  });
});
