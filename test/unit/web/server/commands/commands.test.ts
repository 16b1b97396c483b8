import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { Rejection } from '../../../../../src/entries/commands.js';
import { MemoirError } from '../../../../../src/entries/index.js';
import { appliedSequence } from '../../../../../src/commands/session-tables.js';
import {
  add,
  bankCommands,
  command,
  open,
  queue,
  results,
  servedBank,
} from '../../../../support/servers/served-bank.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const DAY = 86_400_000;

describe('a command with an id', () => {
  it('runs as the user, and records the actor', async () => {
    const { store, post } = servedBank();
    const { status, body } = await post({ id: '1', ...open('a') });
    expect([status, body]).toEqual([200, { status: 'accepted', position: { lineage: store.lineage, offset: 1 } }]);
    expect(store.now().accounts.get('a')?.owner).toBe('ada');
    expect(store.batch(1).meta).toEqual({ actor: 'ada', command: 'open' });
  });

  it('runs once, and answers a repetition with its result or refusal', async () => {
    const { store, post } = servedBank();
    const commands = [open('a'), add(5), add(-7), add(10)].map((one, i) => ({ id: `${i}`, ...one }));
    const first = await post({ commands });
    const { head } = store;
    const second = await post({ commands });
    expect(results(first)).toEqual([undefined, 5, 'Overdrawn', 15]);
    expect(results(second)).toEqual(results(first));
    expect(second.body.outcomes[2]).toMatchObject({ repeated: true, data: { missing: 2 } });
    expect(store.head).toBe(head);
  });

  it.each([
    { commands: [{ id: '1', name: 'echo', input: 1 }] },
    { client: 'tab', commands: [{ sequence: 1, name: 'echo', input: 1 }] },
  ])('has the position of its original batch when %j is sent again', async (request) => {
    const { post } = servedBank();
    const [first] = (await post(request)).body.outcomes;
    await post({ id: 'later', name: 'echo', input: 2 });
    expect((await post(request)).body.outcomes).toEqual([{ ...first, repeated: true }]);
  });

  it('is refused if its id comes back with another input, but not for another order of fields or user', async () => {
    const { post } = servedBank();
    await post({ id: '1', name: 'echo', input: { a: 1, b: 2 } });
    expect((await post({ id: '1', name: 'echo', input: { b: 2, a: 1 } })).body.repeated).toBe(true);
    expect((await post({ id: '1', name: 'echo', input: 3 })).body).toMatchObject({ status: 422, reason: 'IdReused' });
    expect((await post({ id: '1', name: 'echo', input: 3 }, { authorization: 'Bearer bob' })).body.value).toBe(3);
  });

  it('is forgotten after the retention, and then refused if the request states its age', async () => {
    let now = DAY;
    const { store, post } = servedBank({}, { clock: () => now, expiry: 'transactions', clockJumpMax: Infinity });
    await post({ commands: [open('a'), add(5)].map((one, i) => ({ id: `${i}`, ...one })) });
    now += DAY;
    expect((await post({ id: '1', ...add(5), age: DAY })).body.reason).toBe('CommandExpired');
    store.transact((tx) => tx.accounts.update('a', { owner: 'bob' })); // deletes the expired ids
    expect([store.now().accounts.get('a')?.balance, store.now()['memoir.commandIds'].size]).toEqual([5, 0]);
  });

  it('carries dates, bigints, bytes and odd numbers both ways, also when it is repeated', async () => {
    const input = JSON.parse(
      '[{"$date":5},{"$bigint":"12"},{"$bytes":"AQI"},{"$number":"NaN"},{"$number":"-0"},' +
        '{"$$x":1},{"__proto__":{"$date":1}}]',
    );
    const { store, post } = servedBank();
    for (let i = 0; i < 2; i++) expect((await post({ id: '1', name: 'echo', input })).body.value).toEqual(input);
    const stored = store.now()['memoir.commandIds'].get(['ada', '1'])?.value as unknown[];
    expect(stored.slice(0, 6)).toEqual([new Date(5), 12n, Uint8Array.of(1, 2), Number.NaN, -0, { $x: 1 }]);
  });

  it('makes ids that depend on nothing but the user and its id', async () => {
    const ids = async (user: string) =>
      (await servedBank().post({ id: 'x', name: 'ids' }, { authorization: `Bearer ${user}` })).body.value;
    const [first, again, other] = [await ids('ada'), await ids('ada'), await ids('bob')];
    expect(again).toEqual(first);
    expect(first[1]).toMatch(/^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
    expect(new Set([...first, ...other]).size).toBe(5);
  });
});

describe('the queue of a client', () => {
  it('runs each command once and in order, however requests overlap', async () => {
    const { store, post } = servedBank();
    expect(results(await post(queue(1, [open('a'), add(-1), add(2)])))).toEqual([undefined, 'Overdrawn', 2]);
    const all = queue(1, [open('a'), add(-1), add(2), add(3)]);
    for (const answer of await Promise.all([post(all), post(all)]))
      expect(results(answer)).toEqual([undefined, 'Overdrawn', 2, 5]);
    expect([1, 2, 4].map((offset) => appliedSequence(store.asOf(offset), { id: 'ada' }, 'c'))).toEqual([1, 2, 4]);
    expect(appliedSequence(store.now(), { id: 'bob' }, 'c')).toBe(0);
  });

  it('refuses a gap, and runs nothing', async () => {
    const { store, post } = servedBank();
    const { status, body } = await post(queue(2, [open('a')]));
    expect([status, body.reason, store.head]).toEqual([409, 'OutOfOrder', 0]);
  });

  it('forgets confirmed outcomes, and does not run their commands when a late copy arrives', async () => {
    const { store, post } = servedBank();
    const first = queue(1, [open('a'), add(1), add(1)]);
    await post(first);
    await post({ ...queue(1, [add(0)]), client: 'b' });
    await post(queue(4, [add(1)], 3));
    const kept = [...store.now()['memoir.outcomes'].scan()].map(({ client, sequence }) => client + sequence);
    expect(kept).toEqual(['b1', 'c4']);
    expect(results(await post(first))).toEqual(Array(3).fill('OutcomeUnknown'));
    expect(store.now().accounts.get('a')?.balance).toBe(3);
  });

  it('refuses commands that are older than its retention, and goes on with new ones', async () => {
    let now = DAY;
    const { store, post } = servedBank({}, { clock: () => now, expiry: 'transactions', clockJumpMax: Infinity });
    await post(queue(1, [open('a'), add(1), add(1)]));
    now += 29 * DAY;
    expect(results(await post(queue(2, [{ ...add(1), age: 29 * DAY }], 1)))).toEqual([1]);
    now += 3 * DAY;
    const old = { ...add(1), age: 32 * DAY };
    expect(results(await post(queue(2, [old, old, add(10)], 1)))).toEqual(['OutcomeUnknown', 'OutcomeUnknown', 12]);
    now += 32 * DAY;
    store.transact(() => {}, { evenEmpty: true });
    expect([store.now()['memoir.sessions'].size, store.now()['memoir.outcomes'].size]).toEqual([0, 0]);
  });

  it('goes on after a restore, and runs again only what the restored state lacks', async () => {
    const { store, post } = servedBank();
    await post(queue(1, [open('a'), add(1)]));
    const snapshot = await store.snapshot().toBytes();
    await post(queue(3, [add(10), add(100)]));
    await store.restore(snapshot);
    expect(results(await post(queue(2, [add(1)], 1)))).toEqual([1]);
    expect(results(await post(queue(4, [add(100)], 3)))).toEqual([101]);
  });

  it('runs nothing if another user has logged in', async () => {
    const { store, post } = servedBank();
    expect((await post({ ...queue(1, [open('a')]), user: 'bob' })).body.reason).toBe('UserChanged');
    expect(store.head).toBe(0);
  });
});

describe('a command that fails', () => {
  const failing = (handler: () => unknown) =>
    servedBank({ commands: { ...bankCommands, fail: command(t.null, handler, { allow: true }) } });

  it('gives code and data of a Rejection, as a problem if it is alone, and leaves no write', async () => {
    const { store, post } = servedBank();
    await post({ id: '1', ...open('a') });
    const { status, headers, body } = await post({ id: '2', ...add(-3) });
    expect([status, headers.get('content-type')]).toEqual([422, 'application/problem+json']);
    const position = { lineage: store.lineage, offset: 2 };
    expect(body).toEqual({ title: 'Unprocessable Content', status, code: 'Overdrawn', data: { missing: 3 }, position });
    expect(store.now().accounts.get('a')?.balance).toBe(0);
  });

  it('gives only the code of any other error, and reports a bug to the operator', async () => {
    const bug = new TypeError('secret');
    const { post, errors } = failing(() => {
      throw bug;
    });
    const { body } = await post(queue(1, [open('a'), open('a'), { name: 'fail' }]));
    expect(body.outcomes.slice(1)).toEqual(
      ['UniqueViolation', 'CommandFailed'].map((code) => ({ status: 'rejected', code, position: expect.anything() })),
    );
    expect(errors).toEqual([bug]);
  });

  it.each([
    ['returns what is not data', () => new Map(), 'RowInvalid'],
    ['is asynchronous', () => Promise.reject(new Error('late')), 'AsyncBody'],
    [
      'rejects with what is not data',
      () => {
        throw new Rejection('Odd', '', new Map());
      },
      'Odd',
    ],
  ])('does not block its queue if it %s', async (_, handler, code) => {
    const { post, errors } = failing(handler);
    expect(results(await post(queue(1, [{ name: 'fail' }, open('a')])))).toEqual([code, undefined]);
    expect(errors).toHaveLength(1);
  });

  it('can be retried if the store has no room for its outcome', async () => {
    const { store, post, errors } = servedBank({}, { limits: { rows: 2 } });
    store.transact((tx) => ['x', 'y'].map((id) => tx.accounts.insert({ id, owner: 'bob', balance: 0 })));
    const request = queue(1, [{ name: 'echo', input: 1 }]);
    expect((await post(request)).body).toMatchObject({
      status: 503,
      code: 'LogRefused',
      detail: expect.stringContaining('limits'),
    });
    expect(errors[0]).toMatchObject({ reason: 'QuotaExceeded' });
    store.transact((tx) => tx.accounts.deleteRange());
    expect(results(await post(request))).toEqual([1]);
  });

  it('can be retried if the log fails, which is reported once for each outage', async () => {
    const { store, post, errors } = servedBank();
    const failure = new MemoirError('LogRefused', 'the disk is full');
    for (const sequence of [1, 2]) {
      const request = queue(sequence, [{ name: 'echo', input: 1 }]);
      const transact = vi.spyOn(store, 'transact').mockImplementation(() => {
        throw failure;
      });
      expect([(await post(request)).status, (await post(request)).status]).toEqual([503, 503]);
      expect(errors).toEqual([failure, failure].slice(0, sequence));
      transact.mockRestore();
      expect(results(await post(request))).toEqual([1]);
    }
  });

  it('names the field of an invalid input, and does not block its queue', async () => {
    const bad = [{ id: 'a', amount: '1' }, { id: '\ud800', amount: 1 }, { id: [1, { $date: 'today' }] }];
    const { body } = await servedBank().post(queue(1, [...bad.map((input) => ({ name: 'add', input })), open('a')]));
    expect(body.outcomes.map(({ path }: { path?: string }) => path)).toEqual([
      'input.amount',
      'input.id',
      'input.id.1',
      undefined,
    ]);
    expect(results({ body })).toEqual(['RowInvalid', 'RowInvalid', 'RowInvalid', undefined]);
  });
});

describe('versions of commands', () => {
  const greet = command(z.object({ names: z.array(z.string()) }), (_tx, { names }) => names, {
    allow: true,
    version: 4,
    upcasts: {
      2: { codec: z.object({ name: z.string().default('you') }), to: (old: { name: string }) => ({ first: old.name }) },
      3: { codec: z.object({ first: z.string() }), to: (old: { first: string }) => ({ names: [old.first] }) },
    },
  });

  it('converts the inputs of old clients', async () => {
    const inputs = [{}, { first: 'ada' }, { names: ['bob'] }];
    const commands = inputs.map((input, i) => ({ name: 'greet', version: i + 2, input }));
    const answer = await servedBank({ commands: { greet } }).post(queue(1, commands));
    expect(results(answer)).toEqual([['you'], ['ada'], ['bob']]);
  });

  it.each([
    ['ClientTooOld', { name: 'greet' }, 'commands.1.version'],
    ['ClientTooNew', { name: 'greet', version: 5 }, 'commands.1.version'],
    ['CommandUnknown', { name: 'toString' }, 'commands.1.name'],
  ])('answers %s and runs nothing, so that the client keeps its commands', async (reason, second, path) => {
    const { store, post } = servedBank({ commands: { ...bankCommands, greet } });
    expect((await post(queue(1, [open('a'), second]))).body).toMatchObject({ status: 409, reason, path });
    expect(store.head).toBe(0);
  });
});
