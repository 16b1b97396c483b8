import { either as E } from 'fp-ts';
import * as t from 'io-ts';
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../src/entries/client.js';
import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { eitherDecider, eitherHandler, tryDecideOn, tryTransact } from '../../../../src/entries/fp.js';
import { createFsm, openNode } from '../../../../src/entries/fsm.js';
import {
  createStore,
  decideOn,
  listTimers,
  schedule,
  table,
  type FactOf,
  type MemoirError,
} from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { simulateNodes, specificationOf } from '../../../../src/entries/testing.js';
import { authenticate } from '../../../support/servers/served-bank.js';

const own = { seats: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
const tables = { ...own, ...sessionTables() };
const events = { Opened: t.strict({ by: t.string }), Closed: t.strict({}) };
const door = eitherDecider({
  initialState: () => false,
  evolve: (_isOpen: boolean, { type }: FactOf<typeof events>) => type === 'Opened',
  decide: (by: string, isOpen) => (isOpen ? E.left('open' as const) : E.right([{ type: 'Opened', data: { by } }])),
});
const command = commandOn(own, events);
const commands = {
  book: command(
    t.number,
    eitherHandler((tx, id) => {
      tx.seats.put({ id });
      if (id === 0) return E.left(new Rejection('Reserved', 'for the driver'));
      if (id < 0) return E.left(new Error('internal'));
      return id > 40 ? E.left({ max: 40 }) : E.right(id);
    }),
    { allow: true },
  ),
  greet: command.forUser<{ id: string }>()(
    z.string(),
    eitherHandler((_tx, word, { user }) => E.right(word.concat(user.id))),
    { allow: true },
  ),
  open: command(t.string, (tx, by) => decideOn(tx, 'door', door, by).position, { allow: true }),
  write: command(t.number, (tx, id) => E.left(tx.seats.put({ id }).id), { allow: true }),
  defer: command(t.number, (tx, id) => [tx.seats.put({ id }), () => tx.seats.delete(id)][1], { allow: true }),
  read: command(t.number, (tx, id) => E.left(tx.seats.has(id)), { allow: true }),
};
const ada = { user: { id: 'ada' } };
const TOO_HIGH = { code: 'Left', data: { max: 40 } };
const REFUSED = { code: 'ResultRefused' };

function served() {
  const errors: unknown[] = [];
  const store = createStore({ tables, events, onError: (error) => errors.push(error) });
  const handler = serve(store, { commands, authenticate, access: { seats: { read: true } }, onError: () => {} });
  onTestFinished(() => handler.close());
  return { store, handler, errors };
}

class NotReserved extends Error {
  readonly _tag = 'NotReserved';
  readonly order = 'o1';
  override readonly message = 'secret';
  override readonly cause = new Error('secret');
}

describe('a left that is an Error with a tag', () => {
  const refusing = eitherDecider({ ...door, decide: () => E.left(new NotReserved()) });
  const failing = (left: Error) =>
    command(
      t.null,
      eitherHandler((tx) => (tx.seats.put({ id: 1 }), E.left(left))),
    );
  const tagged = {
    left: failing(new NotReserved()),
    decided: command(t.null, (tx) => decideOn(tx, 'door', refusing, 'ada').position),
    numberTag: failing(Object.assign(new Error('bug'), { _tag: 1 })),
    rejection: failing(Object.assign(new Rejection('Own', 'own'), { _tag: 'Own' })),
    thrown: command(t.null, () => {
      throw new NotReserved();
    }),
  };

  it.each(['left', 'decided'] as const)('rejects the command %s with its own fields only', async (name) => {
    const store = createStore({ tables: own, events, commands: tagged });
    const refusal = (await store.run(name, null).catch((error: unknown) => error)) as Rejection;
    expect(refusal).toBeInstanceOf(Rejection);
    expect([refusal.code, refusal.message, refusal.cause]).toEqual(['Left', 'NotReserved', undefined]);
    expect(refusal.data).toStrictEqual({ _tag: 'NotReserved', order: 'o1' });
    expect(store.now().seats.size).toBe(0);
  });

  it('does not park the timer that runs the command', async () => {
    const store = createStore({ tables: own, events, commands: tagged, timers: 'manual', onError() {} });
    store.transact((tx) => void schedule(tx, tagged.left, null, { at: 0 }));
    await store.fireTimers();
    expect(listTimers(store.now())).toEqual([]);
  });

  it.each([
    ['left', 2, 'Left'],
    ['left', 1, 'CommandFailed'],
    ['numberTag', 2, 'CommandFailed'],
    ['thrown', 2, 'CommandFailed'],
    ['rejection', 2, 'Own'],
  ] as const)('gives the command %s under the rules %i the code %s', (name, version, code) => {
    using fsm = createFsm({ tables: own, events, commands: tagged, onError() {} });
    const data = fsm.encode(name, null);
    // Format 4 marks a command of 0.13.
    if (version === 1) data[0] = 4;
    expect(fsm.apply({ index: 1, term: 1, data })).toMatchObject({ status: 'rejected', code });
  });
});

describe('eitherHandler', () => {
  it('answers with a right, and rolls back a left', async () => {
    const { store, handler, errors } = served();
    const seat = await handler.run('book', 7, ada);
    expectTypeOf(seat).toEqualTypeOf<number>();
    expect([seat, await handler.run('greet', 'hi ', ada)]).toEqual([7, 'hi ada']);
    await expect(handler.run('book', 41, ada)).rejects.toMatchObject(TOO_HIGH);
    await expect(handler.run('book', 0, ada)).rejects.toMatchObject({ code: 'Reserved' });
    await expect(handler.run('book', -1, ada)).rejects.toMatchObject({ code: 'CommandFailed', data: undefined });
    expect([store.now().seats.size, errors]).toEqual([1, []]);
  });

  it('shows only a right optimistically, and sends a left over HTTP', async () => {
    const { handler, errors } = served();
    using client = connect({
      url: 'http://bus.test',
      tables: own,
      commands,
      ...ada,
      headers: { authorization: 'Bearer ada' },
      fetch: (url, init) => handler(new Request(url, init)),
      onError: (error) => errors.push(error),
    });
    let shown: unknown;
    client.live(queryOn(own)('seats')).subscribe(({ value, isLoading }) => (shown = isLoading ? undefined : value));
    await expect.poll(() => shown).toEqual([]);
    const answers = Promise.allSettled([
      client.run('book', 41),
      client.run('book', 7),
      client.run('open', 'ada'),
      client.run('open', 'ada'),
    ]);
    expect(shown).toEqual([{ id: 7 }]);
    expect(await answers).toMatchObject([
      { reason: TOO_HIGH },
      { value: 7 },
      { value: 1 },
      { reason: { data: 'open' } },
    ]);
    expect(errors).toEqual([]);
  });

  it('has the same outcomes on every node of a cluster', async () => {
    const cluster = simulateNodes({
      seed: 1,
      faults: { lost: 0, crashes: 0, partitions: 0 },
      open: (options) => openNode({ tables, events, commands, streamsAsState: true, ...options }),
    });
    onTestFinished(() => cluster.close());
    await cluster.settle();
    const nodes = cluster.names.map((name) => cluster.node(name)!);
    const booked = Promise.allSettled(nodes.flatMap((node) => [node.run('book', 41), node.run('book', 7)]));
    const opened = Promise.all(
      nodes.map((node) =>
        node.run('open', 'ada').then(
          ({ value }) => value,
          ({ data }: Rejection) => data,
        ),
      ),
    );
    await cluster.settle();
    expect(await booked).toMatchObject(nodes.flatMap(() => [{ reason: TOO_HIGH }, { value: { value: 7 } }]));
    expect(new Set(await opened)).toEqual(new Set([1, 'open']));
    expect(nodes.map(({ store }) => store.now().seats.size)).toEqual([1, 1, 1]);
  });
});

describe('eitherDecider', () => {
  it('returns a typed left from tryDecideOn, and throws other errors', () => {
    using store = createStore({ events });
    const open = (options = {}) => tryTransact(store, (tx) => tryDecideOn(tx, 'door', door, 'ada', options));
    expectTypeOf(open).returns.toExtend<E.Either<'open' | MemoirError, unknown>>();
    expect(open()).toMatchObject(E.right({ result: { state: true, position: 1 } }));
    expect(open()).toEqual(E.left('open'));
    expect(open({ expect: 'absent' })).toMatchObject(E.left({ code: 'Conflict' }));
  });

  it('works in a specification', () => {
    const opened = specificationOf(door)([{ type: 'Opened', data: { by: 'ada' } }]);
    expect(() => opened.when('bob').thenThrows('open')).not.toThrow();
  });
});

describe('a command without an adapter', () => {
  it('is refused by a server if it has written and returns a Left, or returns a task', async () => {
    const { store, handler } = served();
    expect(await handler.run('read', 1, ada)).toEqual(E.left(false));
    for (const name of ['write', 'defer'] as const)
      await expect(handler.run(name, 1, ada)).rejects.toMatchObject(REFUSED);
    expect(store.now().seats.size).toBe(0);
  });

  it('is not shown optimistically', async () => {
    const { handler } = served();
    using client = connect({
      url: 'http://bus.test',
      tables: own,
      commands,
      ...ada,
      headers: { authorization: 'Bearer ada' },
      fetch: (url, init) => handler(new Request(url, init)),
    });
    let shown: unknown;
    client.live(queryOn(own)('seats')).subscribe(({ value, isLoading }) => (shown = isLoading ? undefined : value));
    await expect.poll(() => shown).toEqual([]);
    const answers = Promise.allSettled([client.run('write', 1), client.run('defer', 2)]);
    expect(shown).toEqual([]);
    expect(await answers).toMatchObject([{ reason: REFUSED }, { reason: REFUSED }]);
  });

  it('is rejected by a state machine', () => {
    const fsm = createFsm({ tables, events, commands, onError: () => {}, checkPurity: { every: 1 } });
    const answers = (['read', 'write', 'defer'] as const).map((name, i) =>
      fsm.apply({ index: i + 1, term: 1, data: fsm.encode(name, i) }),
    );
    const rejected = { status: 'rejected', ...REFUSED };
    expect(answers).toMatchObject([{ status: 'accepted', value: E.left(false) }, rejected, rejected]);
    expect(fsm.store.now().seats.size).toBe(0);
  });

  it('keeps its outcome in an entry of 0.12', () => {
    const fsm = createFsm({ tables, events, commands, onError: () => {} });
    // An entry of 0.12 differs only in its first byte, the format.
    const answer = fsm.apply({ index: 1, term: 1, data: fsm.encode('write', 1).with(0, 1) });
    expect([answer, fsm.store.now().seats.size]).toMatchObject([{ status: 'accepted', value: E.left(1) }, 1]);
  });
});
