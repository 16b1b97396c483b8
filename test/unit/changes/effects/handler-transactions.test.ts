import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, openStore } from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { events, gate, mailsTo, settle, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.tickets.insert({ id }), { allow: true }) };
const ignore = (): void => {};

/** A store that has the ticket `taken`, so that adding it again fails. */
async function desk() {
  let handler: Handler = ignore;
  const store = await openStore({
    tables: { ...tables, ...sessionTables() },
    events,
    commands,
    effects: [mailsTo((id, context) => handler(id, context), { retry: { times: 0 } })],
    log: new MemoryMedium().plan(),
    onError: ignore,
    environment: 'test',
  });
  onTestFinished(() => store.close());
  const add = (id: string) => store.transact((tx) => tx.tickets.insert({ id }));
  await add('taken');
  /** Resolves with the error of the delivery, if it has failed. */
  async function deliver(given: Handler): Promise<string | undefined> {
    handler = given;
    await store.transact((tx) => tx.emit('Opened', { id: 't1' }));
    await store.effects.idle();
    return store.effects.parked('mails')[0]?.parked?.error;
  }
  return { store, add, deliver };
}

type Desk = Awaited<ReturnType<typeof desk>>;
type Case = [string, (desk: Desk) => Promise<unknown>];

describe('a transaction that a handler does not await', () => {
  it.each<Case>([
    ['transact', ({ add }) => add('taken')],
    ['transactAsync', ({ store }) => store.transactAsync((tx) => Promise.resolve(tx.tickets.insert({ id: 'taken' })))],
    ['run', ({ store }) => store.run('add', 'taken')],
    ['undo', ({ store }) => store.undo(99)],
    ['merge', ({ store }) => store.merge({} as never)],
    ['erase', ({ store }) => store.erase({ table: 'missing', key: 1 } as never)],
    ['a promise that follows it', ({ add }) => add('taken').then(ignore).finally(ignore)],
    ['a transaction that follows it', ({ add }) => add('new').then(() => add('taken'))],
    ['a catch that throws again', ({ add }) => add('taken').catch((error: Error) => Promise.reject(error))],
  ])('fails the delivery if it is rejected: %s', async (_, write) => {
    const test = await desk();
    const error = await test.deliver(async () => {
      await settle();
      void write(test);
    });
    expect(error).toEqual(expect.any(String));
  });

  it('fails the delivery also if it is rejected before the handler ends', async () => {
    const { add, deliver } = await desk();
    const error = await deliver(async () => {
      void add('taken');
      await settle();
    });
    expect(error).toContain('taken');
  });

  it('fails the delivery also if it belongs to another store, or to a server', async () => {
    const other = await desk();
    const handler = serve(other.store, { commands, authenticate: () => undefined });
    onTestFinished(() => handler.close());
    expect(await (await desk()).deliver(() => void other.add('taken'))).toContain('taken');
    const run = () => void handler.run('add', 'taken', { user: { id: 'ada' } });
    expect(await (await desk()).deliver(run)).toEqual(expect.any(String));
  });

  it.each([false, true])('keeps the delivery due until it has settled; the handler throws: %s', async (throws) => {
    const { store, deliver } = await desk();
    const { passed, open } = gate();
    const delivered = deliver(() => {
      void store.transactAsync((tx) => passed.then(() => tx.tickets.insert({ id: 'late' })));
      if (throws) throw new Error('own error');
    });
    await settle();
    expect([store.effects.due('mails').length, store.effects.parked('mails').length]).toEqual([1, 0]);
    open();
    expect([await delivered, store.now().tickets.has('late')]).toEqual([throws ? 'own error' : undefined, true]);
  });

  it('is followed to the end of an async function that writes several times', async () => {
    const { store, add, deliver } = await desk();
    const addAll = async (): Promise<void> => {
      for (let i = 0; i < 20; i++) await add(`t${i}`);
    };
    await deliver(() => void addAll());
    expect(store.now().tickets.size).toBe(21);
  });

  it('gives the delivery another attempt, also in memory', async () => {
    const handler: Handler = (id, { attempt }) =>
      void store.transactAsync(async (tx) => {
        await settle();
        if (attempt === 1) throw new Error('not yet');
        tx.tickets.insert({ id });
      });
    const store = createStore({ tables, events, effects: [mailsTo(handler)] });
    store.transact((tx) => tx.emit('Opened', { id: 't1' }));
    await store.effects.idle();
    expect(store.now().tickets.has('t1')).toBe(true);
  });
});

describe('a delivery succeeds', () => {
  async function addIfNew({ add }: Desk): Promise<void> {
    try {
      await add('taken');
    } catch {
      await add('other');
    }
  }

  it.each<Case>([
    ['try and catch', addIfNew],
    ['try and catch in a function that it does not await', (test) => Promise.resolve(void addIfNew(test))],
    ['catch, without await', ({ add }) => Promise.resolve(void add('taken').then(ignore).catch(ignore))],
    ['allSettled', ({ add }) => Promise.allSettled([add('taken')])],
    ['catch around a command', ({ store }) => store.run('add', 'taken').catch(ignore)],
    [
      'a catch that comes after the rejection',
      async ({ add }) => {
        const adding = add('taken');
        await settle();
        await adding.catch(ignore);
      },
    ],
  ])('if its handler handles a rejection with %s', async (_, handler) => {
    const test = await desk();
    expect(await test.deliver(() => handler(test))).toBeUndefined();
  });

  it('without waiting for a transaction that other code starts meanwhile', async () => {
    const { store, deliver } = await desk();
    const handler = gate();
    const other = gate();
    const delivered = deliver(() => handler.passed);
    await settle();
    const writing = store.transactAsync(() => other.passed);
    handler.open();
    expect(await delivered).toBeUndefined();
    other.open();
    await writing;
  });

  it('without waiting for other work that follows its transaction', async () => {
    const { store, add, deliver } = await desk();
    expect(await deliver(() => void add('new').then(() => store.effects.idle()))).toBeUndefined();
  });
});
