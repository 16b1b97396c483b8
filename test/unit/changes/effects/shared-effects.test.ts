import { afterEach, describe, expect, it, onTestFinished } from 'vitest';

import { MemoirError, openStore } from '../../../../src/entries/index.js';
import type { BlockStore } from '../../../../src/storage/blocks/block-store.js';
import { sharedLog, type SharedLogOptions } from '../../../../src/storage/blocks/shared-log.js';
import { events, gate, mailsTo, settle, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const errors: unknown[] = [];
const onError = (error: unknown) => void errors.push(error);
afterEach(() => expect(errors.splice(0)).toEqual([]));

const openOn = async (blocks: BlockStore, handler: Handler, options: Partial<SharedLogOptions> = {}) => {
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', takeoverMs: 120, ...options });
  const store = await openStore({
    tables,
    events,
    effects: [mailsTo(handler)],
    log,
    retain: 'all',
    onError,
    environment: 'test',
  });
  onTestFinished(() => store.close());
  return store;
};

type Store = Awaited<ReturnType<typeof openOn>>;
const openTicket = (store: Store, id: string) => store.transact((tx) => tx.emit('Opened', { id }, { stream: id[0]! }));

/** Opens a store like a process that can die: then its connection stops answering, until the test ends. */
const openMortal = async (blocks: BlockStore, handler: Handler, options: Partial<SharedLogOptions>) => {
  const ended = gate();
  const lost = ended.passed.then(() => Promise.reject(new MemoirError('StoreClosed', 'the connection was lost')));
  lost.catch(() => undefined);
  const state = { isDead: false };
  const connection = new Proxy(blocks, {
    get: (_, name: keyof BlockStore) => {
      const value = blocks[name];
      if (typeof value !== 'function') return value;
      return (...args: never[]) =>
        state.isDead && name !== 'close' ? lost : (value as (...given: never[]) => unknown).apply(blocks, args);
    },
  });
  const log = sharedLog(() => Promise.resolve(connection), { name: 'test', ...options });
  const store = await openStore({
    tables,
    events,
    effects: [mailsTo(handler)],
    log,
    onError: () => undefined,
    environment: 'test',
    retain: 'all',
  });
  onTestFinished(async () => {
    ended.open();
    await store.close();
  });
  return { state, store };
};

describe.each(['one', 'many'] as const)('effects on a log with %s writers', (writers) => {
  it('run in one process, and in another one when that closes', async () => {
    const medium = new BlockMedium();
    const calls: string[] = [];
    const first = await openOn(medium.open(), (id) => void calls.push(`first ${id}`), { writers });
    const second = await openOn(medium.open(), (id) => void calls.push(`second ${id}`), { writers });
    for (const id of ['a1', 'b1', 'a2']) await openTicket(first, id);
    if (writers === 'many') await openTicket(second, 'b2');
    await first.sync();
    await first.effects.idle();
    const expected = ['first a1', 'first b1', 'first a2', ...(writers === 'many' ? ['first b2'] : [])];
    expect(calls.splice(0)).toEqual(expected);
    await second.sync();
    expect([first, second].map((store) => store.stats().effects[0]?.state)).toEqual(['running', 'standby']);
    await first.close();
    await expect.poll(() => second.role).toBe('writer');
    await openTicket(second, 'a3');
    await second.effects.idle();
    expect(calls).toEqual(['second a3']);
  });

  it('continue after the log has lost its tail, and repeat deliveries whose completion was lost', async () => {
    const medium = new BlockMedium();
    const calls: string[] = [];
    const store = await openOn(medium.open(), (id) => void calls.push(id), { writers });
    await openTicket(store, 'a1');
    const { last } = medium;
    await store.effects.idle();
    await expect.poll(() => medium.last).toBeGreaterThan(last);
    await settle();
    medium.lose(medium.last - last);
    await store.sync();
    await expect.poll(() => store.role).toBe('writer');
    await openTicket(store, 'a2');
    await store.effects.idle();
    expect([calls, errors.splice(0)]).toEqual([
      ['a1', 'a1', 'a2'],
      [expect.objectContaining({ reason: 'LogRewound' })],
    ]);
  });

  it('go on in another process if theirs dies', async () => {
    const medium = new BlockMedium();
    const handling = gate();
    const options = { takeoverMs: 120, writers };
    const { state, store: first } = await openMortal(medium.open(), () => handling.passed, options);
    onTestFinished(handling.open);
    await first.transact((tx) => tx.emit('Opened', { id: 'a1' }));
    const keys = first.effects.due().map(({ key }) => key);
    const calls: string[] = [];
    const second = await openOn(medium.open(), (_, { key }) => void calls.push(key), { writers });
    await settle();
    expect(calls).toEqual([]);
    state.isDead = true;
    await expect.poll(() => calls, { timeout: 5000 }).toEqual(keys);
    await second.effects.idle();
    expect(second.effects.due()).toEqual([]);
  });

  it('deliver everything in order, although one process after the other dies', async () => {
    const medium = new BlockMedium();
    const received: { readonly id: string; readonly key: string }[] = [];
    const emitted: string[] = [];
    const emit = async (store: Store) => {
      const id = `${'abc'[emitted.length % 3]}${emitted.length}`;
      emitted.push(id);
      await openTicket(store, id);
    };
    for (let round = 0; round < 6; round++) {
      const send: Handler = async (id, { key }) => {
        await new Promise((resolve) => setTimeout(resolve, 2));
        if (!state.isDead) received.push({ id, key });
      };
      const { state, store } = await openMortal(medium.open(), send, { takeoverMs: 60, writers });
      await expect.poll(() => store.role, { timeout: 5000 }).toBe('writer');
      // Every second process catches up, since a delivery that is running at each death would be parked.
      if (round % 2 === 0) await store.effects.idle();
      for (let i = 0; i < 10; i++) await emit(store);
      if (round < 5) state.isDead = true;
      else await store.effects.idle();
    }
    const first = new Map(received.map(({ id, key }) => [key, id]));
    expect([...first.values()].toSorted()).toEqual(emitted.toSorted());
    for (const stream of 'abc') {
      const inStream = [...first.values()].filter((id) => id.startsWith(stream));
      expect(inStream).toEqual(emitted.filter((id) => id.startsWith(stream)));
    }
  });
});
