import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, openStore, type EffectOptions } from '../../../../src/entries/index.js';
import { platform } from '../../../../src/platform/platform.js';
import { events, gate, mailsTo, settle, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const errors: unknown[] = [];
const onError = (error: unknown) => void errors.push(error);
afterEach(() => expect(errors.splice(0)).toEqual([]));

const createWith = (handler: Handler, options: Partial<EffectOptions<typeof events>> = {}) => {
  const store = createStore({ tables, events, onError, effects: [mailsTo(handler, options)] });
  onTestFinished(() => store.close());
  return store;
};

const openTicket = (
  store: ReturnType<typeof createWith>,
  id: string,
  stream?: string,
  type: 'Opened' | 'Closed' = 'Opened',
) => store.transact((tx) => tx.emit(type, { id }, stream === undefined ? {} : { stream }));

describe('an effect', () => {
  it('starts no attempt after the log has failed, and continues when the store is reopened', async () => {
    const medium = new MemoryMedium();
    const open = (handler: Handler) =>
      openStore({
        tables,
        events,
        log: medium.plan(),
        onError() {},
        effects: [mailsTo(handler, { concurrency: 1 })],
        environment: 'test',
      });
    const sent: string[] = [];
    const store = await open(async (id): Promise<void> => {
      sent.push(id);
      medium.fault = 'refused';
      await store.transact((tx) => tx.tickets.put({ id }));
    });
    await store.transact((tx) => {
      for (const id of ['a', 'b']) tx.emit('Opened', { id });
    });
    await settle();
    await store.close();
    expect(sent).toEqual(['a']);

    const reopened = await open((id) => sent.push(id));
    await reopened.effects.idle();
    await reopened.close();
    expect(sent).toEqual(['a', 'a', 'b']);
  });

  it('handles each event after its transaction, and once', async () => {
    const calls: unknown[] = [];
    const store = createWith((id, { key, attempt, at, meta }) => void calls.push({ id, key, attempt, at, meta }));
    store.transact((tx) => tx.emit('Opened', { id: 't1' }), { id: 'first one', meta: { actor: 'ada' } });
    const { at } = store.batch(1);
    expect(calls).toEqual([]);
    await store.effects.idle();
    expect(calls).toEqual([{ id: 't1', key: `mails:${at}:1:first one`, attempt: 1, at, meta: { actor: 'ada' } }]);
    openTicket(store, 't1', undefined, 'Closed');
    await store.effects.idle();
    expect([calls.length, store.effects.due()]).toEqual([1, []]);
  });

  it('is not part of transactions that fail', async () => {
    const calls: string[] = [];
    const store = createWith((id) => void calls.push(id));
    const failing = () =>
      store.transact((tx) => {
        tx.emit('Opened', { id: 't1' });
        throw new Error('no');
      });
    expect(failing).toThrow('no');
    await store.effects.idle();
    expect(calls).toEqual([]);
  });

  it('handles the events of a stream one after the other, and others meanwhile', async () => {
    const first = gate();
    const calls: string[] = [];
    const store = createWith(async (id) => {
      calls.push(id);
      if (id === 'a1') await first.passed;
    });
    for (const id of ['a1', 'a2', 'b1']) openTicket(store, id, id[0]);
    openTicket(store, 'none');
    await settle();
    expect(calls).toEqual(['a1', 'b1', 'none']);
    first.open();
    await store.effects.idle();
    expect(calls).toEqual(['a1', 'b1', 'none', 'a2']);
  });

  it('runs as many handlers at the same time as `concurrency` says', async () => {
    const gates = Array.from({ length: 5 }, gate);
    let running = 0;
    let most = 0;
    const handler: Handler = async (id) => {
      most = Math.max(most, ++running);
      await gates[Number(id)]!.passed;
      running--;
    };
    const store = createWith(handler, { concurrency: 2 });
    for (const [i] of gates.entries()) openTicket(store, String(i));
    await settle();
    expect([running, store.stats().effects[0]?.due]).toEqual([2, 5]);
    for (const { open } of gates) open();
    await store.effects.idle();
    expect(most).toBe(2);
  });

  it('repeats a handler that fails, with the same key and growing waits', async () => {
    const wait = vi.spyOn(platform, 'wait').mockImplementation(() => platform.pause());
    onTestFinished(() => wait.mockRestore());
    const keys = new Set<string>();
    const store = createWith(
      (_, { key, attempt }) => {
        keys.add(key);
        if (attempt < 6) throw new Error('down');
      },
      { retry: { firstMs: 100, maxMs: 500 } },
    );
    openTicket(store, 't1');
    await store.effects.idle();
    expect(keys.size).toBe(1);
    const longest = [100, 200, 400, 500, 500];
    expect(wait).toHaveBeenCalledTimes(longest.length);
    for (const [i, [ms]] of wait.mock.calls.entries()) {
      expect(ms).toBeGreaterThanOrEqual(longest[i]! / 2);
      expect(ms).toBeLessThanOrEqual(longest[i]!);
    }
  });

  it('keeps retrying without a wait, however often a handler has failed', async () => {
    const wait = vi.spyOn(platform, 'wait').mockImplementation(() => platform.pause());
    onTestFinished(() => wait.mockRestore());
    const store = createWith(
      (_, { attempt }) => {
        if (attempt < 1030) throw new Error('down');
      },
      { retry: { times: Infinity, firstMs: 0 }, warnAfter: { attempts: 2000 } },
    );
    openTicket(store, 't1');
    await store.effects.idle();
    expect(wait).toHaveBeenCalledTimes(1029);
  });

  it('waits with one timer for all deliveries that have failed', async () => {
    const signals: ({ readonly aborted: boolean } | undefined)[] = [];
    const wait = vi.spyOn(platform, 'wait').mockImplementation((_, signal) => {
      signals.push(signal);
      return new Promise(() => undefined);
    });
    onTestFinished(() => wait.mockRestore());
    const ids = new Set<string>();
    const store = createWith(
      (id) => {
        ids.add(id);
        throw new Error('down');
      },
      { retry: { firstMs: 1000 } },
    );
    for (let i = 0; i < 50; i++) openTicket(store, `t${i}`);
    await expect.poll(() => ids.size).toBe(50);
    const active = () => signals.filter((signal) => signal?.aborted !== true).length;
    expect(active()).toBe(1);
    store.close();
    expect(active()).toBe(0);
  });

  it('parks a delivery that keeps failing, which stops its stream until `retry` or `skip`', async () => {
    let isDown = true;
    const calls: string[] = [];
    const store = createWith(
      (id) => {
        if (isDown && id !== 'b1') throw new Error(`no ${id}`);
        calls.push(id);
      },
      { retry: { times: 2, firstMs: 0 } },
    );
    for (const id of ['a1', 'a2', 'b1', 'c1', 'c2']) openTicket(store, id, id[0]);
    await store.effects.idle();
    expect(calls).toEqual(['b1']);
    const parked = store.effects.parked('mails');
    expect(parked.map(({ event, parked: why }) => [event.data['id'], why?.attempts, why?.error])).toEqual([
      ['a1', 3, 'no a1'],
      ['c1', 3, 'no c1'],
    ]);
    expect(store.stats().effects).toMatchObject([{ name: 'mails', state: 'running', due: 2, parked: 2 }]);
    expect(errors.splice(0)).toMatchObject([{ reason: 'EffectFailed' }, { reason: 'EffectFailed' }]);
    isDown = false;
    await store.effects.retry(parked[0]!.key);
    await store.effects.skip(parked[1]!.key);
    await store.effects.idle();
    expect(calls.toSorted()).toEqual(['a1', 'a2', 'b1', 'c2']);
    await expect(store.effects.retry(parked[0]!.key)).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it('does not retry an error for which `retry.when` returns false', async () => {
    const when = (error: unknown) => (error as Error).message !== 'no such address';
    const attempts: number[] = [];
    const handler: Handler = (_, { attempt }) => {
      attempts.push(attempt);
      throw new Error(attempt < 3 ? 'down' : 'no such address');
    };
    const store = createWith(handler, { retry: { firstMs: 0, when } });
    openTicket(store, 't1');
    await store.effects.idle();
    expect(attempts).toEqual([1, 2, 3]);
    expect(errors.splice(0)).toMatchObject([{ message: expect.stringContaining('no such address') }]);
  });

  it.each([
    ['text', 'text'],
    [Object.assign(new Error(), { message: { code: 7 } }), '{ code: 7 }'],
    [undefined, 'undefined'],
    [new TypeError('fetch failed', { cause: new AggregateError([new Error('refused')]) }), 'fetch failed: refused'],
  ])('parks what fails with %j', async (error, text) => {
    const handler: Handler = () => {
      throw error as Error;
    };
    const store = createWith(handler, { retry: { times: 0 } });
    openTicket(store, 't1');
    await store.effects.idle();
    expect(store.effects.parked()).toMatchObject([{ parked: { error: text } }]);
    expect(errors.splice(0)).toHaveLength(1);
  });

  it('lets other work run while many deliveries are due', async () => {
    const calls: boolean[] = [];
    let hasHadTurn = false;
    const store = createWith(() => void calls.push(hasHadTurn));
    for (let i = 0; i < 100; i++) openTicket(store, `t${i}`);
    setImmediate(() => (hasHadTurn = true));
    await store.effects.idle();
    expect([calls.length, calls.at(-1)]).toEqual([100, true]);
  });

  it('ends with the store, which tells running handlers to stop', async () => {
    const signals: AbortSignal[] = [];
    const store = createWith((_, { signal }) => {
      signals.push(signal);
      return new Promise(() => undefined);
    });
    openTicket(store, 't1');
    await settle();
    const idle = store.effects.idle();
    store.close();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    await expect(idle).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('reports no delivery as parked if the store closes before that is written', async () => {
    const closeSoon = () => {
      queueMicrotask(() => store.close());
      return false;
    };
    const store = createWith(() => Promise.reject(new Error('down')), { retry: { when: closeSoon } });
    openTicket(store, 't1');
    await settle();
    expect(store.effects.parked()).toEqual([]);
  });

  it('can write to the store, also events that other effects handle', async () => {
    const closed: string[] = [];
    const closing = mailsTo((id) => void store.transact((tx) => tx.emit('Closed', { id })));
    const counting = mailsTo(() => undefined, {
      name: 'counts',
      on: { Closed: ({ data }) => void closed.push(data.id) },
    });
    const store = createStore({ tables, events, effects: [closing, counting], onError });
    store.transact((tx) => tx.emit('Opened', { id: 't1' }));
    await store.effects.idle();
    expect(closed).toEqual(['t1']);
  });

  it("does not affect undo, which reverts only the application's tables", async () => {
    const store = createWith(() => undefined);
    store.transact((tx) => {
      tx.tickets.insert({ id: 't1' });
      tx.emit('Opened', { id: 't1' });
    });
    await store.effects.idle();
    const { changes } = store.undo(1, { compensate: () => undefined });
    expect(changes.map(({ table, kind }) => [table, kind])).toEqual([['tickets', 'delete']]);
    expect(store.effects.due()).toEqual([]);
    store.check();
  });
});
