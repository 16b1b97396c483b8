/** With many writers, a transaction sees everything that was acknowledged before it began. */
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, table, undoStacks } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { gate } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { LaggingConnection } from '../../../support/sharing/lagging-connection.js';

const TIMEOUT_MS = 10_000;
const tables = { roles: table(t.strict({ id: t.string, role: t.string }), { primaryKey: 'id' }) };
const events = { Edited: t.strict({}) };
const ADMIN = { id: 'ada', role: 'admin' };
const UNCONFIRMED = { code: 'LogRefused', reason: 'HeadUnconfirmed' };

/** Opens two processes, of which `late` lags. @param isLinearizable false for a database like JetStream */
async function openPair(isLinearizable = true) {
  const medium = new BlockMedium();
  const connect = () => Object.assign(medium.open(), { isLinearizable });
  const open = async (blocks = connect()) => {
    const log = sharedLog(() => Promise.resolve(blocks), {
      name: 'test',
      writers: 'many',

      timeoutMs: TIMEOUT_MS,
    });
    const store = await openStore({ tables, events, log, retain: 'all' });
    onTestFinished(() => store.close());
    return store;
  };
  const first = await open();
  const connection = new LaggingConnection(connect());
  const late = await open(connection.blocks);
  await connection.startLagging();
  const grant = (id = 'ada') => first.transact((tx) => tx.roles.put({ ...ADMIN, id }), { meta: { actor: 'bob' } });
  const read = () => late.transact((tx) => tx.roles.get('ada')).then(({ result }) => result);
  const requests = () => connection.counts.ranges + connection.counts.appends;
  return { first, late, connection, grant, read, requests };
}

describe.each([true, false])('a process that lags, if the database has linearizable reads: %s', (isLinearizable) => {
  it.each(['transact', 'transactAsync'] as const)('deletes a new row with %s', async (method) => {
    const { first, late, grant } = await openPair(isLinearizable);
    await grant();
    await late[method as 'transact']((tx) => tx.roles.delete('ada'));
    await first.sync();
    expect(first.now().roles.has('ada')).toBe(false);
  });

  it.each(['transact', 'transactAsync'] as const)('runs a body of %s again that missed a new row', async (method) => {
    const { late, grant } = await openPair(isLinearizable);
    await grant();
    expect((await late[method as 'transact']((tx) => tx.roles.getOrThrow('ada'))).result).toEqual(ADMIN);
  });

  it.each(['transact', 'transactAsync'] as const)('accepts true expectations in %s', async (method) => {
    const { first, late, grant } = await openPair(isLinearizable);
    const write = (expected: unknown) =>
      late[method as 'transact'](() => undefined, { expect: expected as number, evenEmpty: true });
    await write((await grant()).offset);
    await write({
      query: (db: ReturnType<typeof late.now>) => db.roles.get('eve'),
      since: (await grant('eve')).offset,
    });
    await first.transact((tx) => tx.emit('Edited', {}, { stream: 'note' }));
    expect((await write({ stream: 'note', is: 1 })).offset).toBe(6);
  });

  it.each(['transact', 'transactAsync'] as const)('refuses a false expectation of an empty %s', async (method) => {
    const { late, grant } = await openPair(isLinearizable);
    await grant();
    await expect(late[method as 'transact'](() => undefined, { expect: 0 })).rejects.toMatchObject({
      code: 'Conflict',
    });
  });

  it.each(['transact', 'transactAsync'] as const)('finds the id of a repeated %s whose body throws', async (method) => {
    const { first, late } = await openPair(isLinearizable);
    await first.transact((tx) => tx.roles.put(ADMIN), { id: 'once' });
    const body = (): never => {
      throw new Error('refused');
    };
    expect(await late[method as 'transact'](body, { id: 'once' })).toMatchObject({ offset: 1, repeated: true });
  });

  it('deletes a new row that the body looks up through the store', async () => {
    const { late, grant } = await openPair(isLinearizable);
    await grant();
    await late.transact((tx) => late.now().roles.has('ada') && tx.roles.delete('ada'));
    await grant('eve');
    await late.transact((tx) => late.read((db) => db.roles.has('eve')) && tx.roles.delete('eve'));
    expect([late.head, late.now().roles.size]).toEqual([4, 0]);
  });

  it('sees a new event that the body looks up through the store', async () => {
    const { first, late } = await openPair(isLinearizable);
    await first.transact((tx) => tx.emit('Edited', {}, { stream: 'note' }));
    expect((await late.transact(() => late.stream('note').head)).result).toBe(1);
  });

  it('undoes a new batch, by its offset and by its actor', async () => {
    const { late, grant } = await openPair(isLinearizable);
    await late.undo((await grant()).offset);
    await grant('eve');
    await undoStacks(late).undo('bob');
    expect(late.now().roles.size).toBe(0);
    expect(await undoStacks(late).undo('nobody')).toBe(undefined);
  });

  it('sends one request for concurrent calls', async () => {
    const { read, requests } = await openPair(isLinearizable);
    await Promise.all(Array.from({ length: 50 }, read));
    expect(requests()).toBe(1);
  });

  it('does not share a confirmation that began before the call', async () => {
    const { connection, grant, read } = await openPair(isLinearizable);
    const answer = gate();
    connection.beforeAnswer = () => answer.passed;
    const early = read();
    await platform.pause();
    await grant();
    const later = read();
    await platform.pause();
    answer.open();
    await early;
    expect(await later).toEqual(ADMIN);
  });
});

describe('the cost of a confirmation', () => {
  it('is nothing for transactions that append, or read nothing', async () => {
    const { late, connection } = await openPair();
    await late.transact((tx) => tx.roles.put(ADMIN));
    await late.transactAsync((tx) => tx.roles.delete('ada'));
    await late.transact((tx) => tx.at);
    await late.transactAsync(() => undefined);
    const body = (): never => {
      throw new Error('refused');
    };
    await expect(late.transact(body)).rejects.toThrow('refused');
    await expect(late.transactAsync(body)).rejects.toThrow('refused');
    expect(connection.counts).toEqual({ ranges: 0, appends: 2 });
  });

  it('is nothing if an append follows the call', async () => {
    const { late, connection, read } = await openPair();
    await Promise.all([read(), late.transact((tx) => tx.roles.put(ADMIN)), read()]);
    expect(connection.counts).toEqual({ ranges: 0, appends: 1 });
  });

  it('is one request if the call has to run again', async () => {
    const { connection, grant, read } = await openPair();
    for (const id of ['bob', 'eve', 'ada']) await grant(id);
    expect([await read(), connection.counts]).toEqual([ADMIN, { ranges: 1, appends: 0 }]);
  });

  it('is a request if the append began before the call', async () => {
    const { late, connection, grant, read } = await openPair();
    const answer = gate();
    connection.beforeAnswer = () => answer.passed;
    const writing = late.transact((tx) => tx.roles.put({ id: 'eve', role: 'guest' }));
    await platform.pause();
    await grant();
    const reading = read();
    await platform.pause();
    answer.open();
    await writing;
    expect(await reading).toEqual(ADMIN);
  });

  it('is no second run of an async body whose reads are still valid', async () => {
    const { late, grant } = await openPair();
    const options = { retry: { times: 0 } };
    await grant('eve');
    expect((await late.transactAsync((tx) => tx.roles.has('ada'), options)).result).toBe(false);
    await grant('bob');
    const missing = late.transactAsync((tx) => tx.roles.getOrThrow('ada'), options);
    await expect(missing).rejects.toMatchObject({ code: 'RowNotFound' });
  });
});

describe('calls of one process', () => {
  it('run in their order, also if one is made while the missing batches are applied', async () => {
    const { late, grant } = await openPair();
    await grant();
    const regrant = vi.fn(() => late.transact((tx) => tx.roles.put({ id: 'ada', role: 'viewer' })));
    const subscription = late.changes().subscribe(() => {
      subscription.unsubscribe();
      void regrant();
    });
    await late.transact((tx) => tx.roles.delete('ada'));
    await regrant.mock.results[0]!.value;
    expect(late.now().roles.get('ada')?.role).toBe('viewer');
  });

  it('settle in their order', async () => {
    const { late } = await openPair();
    const settled: string[] = [];
    const calls = {
      read: late.transact((tx) => tx.roles.size),
      probe: late.transact(() => undefined),
      write: late.transact((tx) => tx.nextId('n')),
    };
    await Promise.all(Object.entries(calls).map(([name, call]) => call.then(() => settled.push(name))));
    expect(settled).toEqual(['read', 'probe', 'write']);
  });

  it('cannot be nested', async () => {
    const { late, read } = await openPair();
    const { result } = await late.transact(() => [read().catch((error: unknown) => error)]);
    expect(await result[0]).toMatchObject({ code: 'NestedTransaction' });
  });

  it('are confirmed while the store closes', async () => {
    const { late, grant, read } = await openPair();
    await grant();
    expect((await Promise.all([read(), late.close()]))[0]).toEqual(ADMIN);
  });
});

describe('a distant process, if confirmations are appends', () => {
  const run = (store: Awaited<ReturnType<typeof openPair>>['late'], kind: string) =>
    store.transact((tx) => (kind === 'write' ? tx.nextId('n') : tx.roles.size));

  it.each([
    ['read', 'read'],
    ['read', 'write'],
    ['write', 'read'],
  ])('completes a %s while a near process does one %s after the other', async (distantKind, nearKind) => {
    vi.useFakeTimers();
    const { first, late, connection } = await openPair(false);
    onTestFinished(() => void vi.useRealTimers());
    connection.beforeRequest = () => platform.wait(20);
    const distant = { isDone: false };
    const near = (async () => {
      while (!distant.isDone) await Promise.all([run(first, nearKind), platform.wait(5)]);
    })();
    await vi.advanceTimersByTimeAsync(20);
    const call = run(late, distantKind).then(() => (distant.isDone = true));
    for (let ms = 0; ms < 3000 && !distant.isDone; ms += 50) await vi.advanceTimersByTimeAsync(50);
    const { isDone } = distant;
    distant.isDone = true;
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
    await Promise.all([call, near]);
    expect(isDone).toBe(true);
  });
});

describe('without the database', () => {
  it.each(['transact', 'transactAsync'] as const)('%s keeps an error, and refuses an empty outcome', async (method) => {
    const { late, connection, read } = await openPair();
    const transact = late[method as 'transact'].bind(late);
    connection.disconnect();
    await expect(transact((tx) => tx.roles.getOrThrow('ada'))).rejects.toMatchObject({ code: 'RowNotFound' });
    await expect(transact(() => undefined, { expect: 7 })).rejects.toMatchObject({ code: 'Conflict' });
    await expect(transact((tx) => tx.roles.delete('ada'))).rejects.toMatchObject(UNCONFIRMED);
    expect((await transact(() => 'alive')).result).toBe('alive');
    connection.reconnect();
    expect(await read()).toBe(undefined);
  });

  it('an undo stack is not reported as empty', async () => {
    const { late, connection, grant } = await openPair();
    await grant();
    connection.disconnect();
    await expect(undoStacks(late).undo('bob')).rejects.toMatchObject(UNCONFIRMED);
  });

  it('the failure of a later append does not abort earlier calls', async () => {
    const { late, connection, read } = await openPair();
    connection.disconnect();
    const outcomes = await Promise.allSettled([
      late.transact((tx) => tx.roles.getOrThrow('ada')),
      read(),
      late.transact(() => undefined),
      late.transact((tx) => tx.roles.put(ADMIN)),
    ]);
    expect(outcomes).toMatchObject([
      { reason: { code: 'RowNotFound' } },
      { reason: UNCONFIRMED },
      { status: 'fulfilled' },
      { reason: { code: 'LogRefused' } },
    ]);
  });

  it('no call waits longer than timeoutMs', async () => {
    vi.useFakeTimers();
    const { connection, read } = await openPair();
    onTestFinished(() => void vi.useRealTimers());
    const answer = gate();
    connection.beforeAnswer = () => answer.passed;
    const errors: unknown[] = [];
    for (let calls = 0; calls < 2; calls++) {
      read().catch((error: unknown) => errors.push(error));
      await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 2);
    }
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 2 + 10);
    expect(errors).toMatchObject([UNCONFIRMED, UNCONFIRMED]);
    answer.open();
    await vi.advanceTimersByTimeAsync(10);
  });
});
