import { either as E, task as T, taskEither as TE } from 'fp-ts';
import * as t from 'io-ts';
import { concat, EMPTY, firstValueFrom, NEVER, of, Subject, throwError, type MonoTypeOperatorFunction } from 'rxjs';
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';

import { consumeTasks, effectTask } from '../../../../src/entries/fp.js';
import { createStore, effects, handleMessages, openStore, table, type Effects } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const events = { Placed: t.strict({ id: t.string }), Paid: t.strict({ sum: t.number }) };
const policy = { buffer: 10 };

function shop(...all: Effects[]) {
  const errors: unknown[] = [];
  const store = createStore({ events, effects: all, onError: (error) => errors.push(error) });
  onTestFinished(() => store.close());
  return { store, errors, place: (id = 'o1') => store.transact((tx) => tx.emit('Placed', { id })) };
}

const FAILURES = Object.entries({
  'a TaskEither': () => TE.left('down'),
  'a promise of a TaskEither': () => Promise.resolve(TE.left('down')),
  'a Left in a returned array': () => Promise.resolve([E.right(1), E.left('down')]),
  'a Left in the array of a Task': () => T.sequenceArray([TE.left('down')]),
  'a Left in a nested, emitted array': () => of([[E.left('down')]], []),
  'a Left': () => E.left('down'),
  'an emitted Left': () => concat(of(E.right(1), E.left('down')), NEVER),
  'an error of an Observable': () => throwError(() => 'down'),
});

describe('effectTask', () => {
  it('runs a task with the typed event', async () => {
    const sent: string[] = [];
    const { store, errors, place } = shop(
      effects({
        name: 'emails',
        events,
        on: {
          Placed: effectTask(({ data }, { attempt }) => {
            expectTypeOf(data).toEqualTypeOf<{ id: string }>();
            return T.fromIO(() => sent.push(`${data.id} ${attempt}`));
          }),
        },
      }),
    );
    place();
    await store.effects.idle();
    expect([sent, errors]).toEqual([['o1 1'], []]);
  });

  it.each(FAILURES)('retries after %s', async (_, fail) => {
    const when = vi.fn<(error: unknown) => boolean>(() => true);
    const Placed = effectTask((_event, { attempt }) => (attempt === 1 ? fail() : EMPTY));
    const { store, errors, place } = shop(
      effects({ name: 'emails', events, on: { Placed }, retry: { firstMs: 0, when } }),
    );
    place();
    await store.effects.idle();
    expect([when.mock.calls, errors]).toEqual([[['down']], []]);
  });

  it('unsubscribes when the store closes', async () => {
    const request = new Subject();
    const { store, place } = shop(effects({ name: 'emails', events, on: { Placed: effectTask(() => request) } }));
    place();
    await expect.poll(() => request.observed).toBe(true);
    store.close();
    expect(request.observed).toBe(false);
  });

  it('rejects on an abort, and starts no work after it', async () => {
    const controller = new AbortController();
    const context = { key: 'k', attempt: 1, at: 0, meta: {}, signal: controller.signal };
    const request = new Subject();
    const running = effectTask(() => request)(null, context);
    await expect.poll(() => request.observed).toBe(true);
    controller.abort('stop');
    await expect(running).rejects.toBe('stop');
    await expect(effectTask(() => T.of(1))(null, context)).rejects.toBe('stop');
  });
});

describe('consumeTasks', () => {
  it('waits for each Observable to complete, and aborts when it is closed', async () => {
    const { store, errors, place } = shop();
    const requests = [new Subject<void>(), new Subject<void>()];
    const signals: AbortSignal[] = [];
    const consumer = consumeTasks(
      store,
      (batch, { signal }) => {
        expectTypeOf(batch.events[0]!.type).toEqualTypeOf<'Placed' | 'Paid'>();
        signals.push(signal);
        return requests[batch.offset - 1]!;
      },
      { policy },
    );
    const observed = () => requests.map((one) => one.observed);
    place();
    place();
    await expect.poll(observed).toEqual([true, false]);
    requests[0]!.complete();
    await expect.poll(observed).toEqual([false, true]);
    consumer.close();
    await expect.poll(observed).toEqual([false, false]);
    expect([signals.map(({ aborted }) => aborted), errors]).toEqual([[false, true], []]);
  });

  it.each(FAILURES)('stops after %s', async (_, fail) => {
    const { store, errors, place } = shop();
    const consumer = consumeTasks(store, fail, { policy });
    place();
    await expect.poll(() => errors).toEqual(['down']);
    expect(consumer.closed).toBe(true);
  });

  it('refuses other handlers and results', async () => {
    const { store, errors, place } = shop();
    expect(() => consumeTasks(store, undefined as never, { policy })).toThrow('must be a function');
    // @ts-expect-error the handler returns no work
    consumeTasks(store, () => undefined, { policy });
    place();
    await expect.poll(() => errors).toMatchObject([{ code: 'OptionInvalid' }]);
  });

  it('refuses a task that resolves with another task', async () => {
    const { store, errors, place } = shop();
    consumeTasks(store, () => TE.right(TE.right(1)), { policy });
    place();
    await expect.poll(() => errors).toMatchObject([{ code: 'ResultRefused' }]);
  });

  it('takes the options of a durable store, and types the item by them', async () => {
    const tables = {
      orders: table(events.Placed, { primaryKey: 'id' }),
      sums: table(events.Paid, { primaryKey: 'sum' }),
    };
    await using store = await openStore({ tables, log: new MemoryMedium().plan() });
    const seen: (string | undefined)[] = [];
    consumeTasks(store, ({ changes }) => of(seen.push(changes[0]?.after?.id)), {
      policy: { block: 1 },
      tables: ['orders'],
    });
    await store.transact((tx) => [tx.sums.insert({ sum: 1 }), tx.orders.insert({ id: 'o1' })]);
    await expect.poll(() => seen).toEqual(['o1']);
  });
});

describe('a plain handler', () => {
  const unreadable = Object.defineProperties(
    {},
    { _tag: { get: expect.unreachable }, lift: { get: expect.unreachable } },
  );

  const cycle: unknown[] = [1, [T.of(1)]];
  cycle.push(cycle);

  /** Gives one event to the handler in each of its roles. */
  async function deliver(Placed: () => unknown) {
    const retry = { times: 0 };
    const { store, errors, place } = shop(effects({ name: 'emails', events, on: { Placed }, retry }));
    const consumer = store.consume(Placed, { policy, events: ['Placed'] });
    place();
    await store.effects.idle();
    return { effect: store.stats().effects[0], isStopped: consumer.closed, errors };
  }

  it.each([
    ['a function', () => expect.unreachable],
    ['an Observable', () => NEVER],
    ['a generator', function* () {}],
    ['a Left', () => E.left(1)],
    ['a promise of a Left', TE.left(1)],
    ['a promise of a Task', T.of(T.of(1))],
    ['an array with a Left', () => [E.right(1), E.left(1)]],
    ['a Right with a Task', () => E.right(T.of(1))],
    ['a Right with a Left', () => E.right(E.left(1))],
    ['an array with a cycle and a Task', () => cycle],
  ])('that returns %s fails', async (_, handler) => {
    const { effect, isStopped, errors } = await deliver(handler);
    expect([effect, isStopped]).toMatchObject([{ due: 0, parked: 1 }, true]);
    expect(errors).toContainEqual(expect.objectContaining({ code: 'ResultRefused' }));
  });

  it.each([
    ['a Right', () => E.right(1)],
    ['an object whose getters throw', () => unreadable],
  ])('that returns %s succeeds', async (_, handler) => {
    expect(await deliver(handler)).toMatchObject({ effect: { due: 0, parked: 0 }, isStopped: false, errors: [] });
  });
});

describe('a handler of handleMessages', () => {
  function handled(operator: MonoTypeOperatorFunction<{ readonly position: string; readonly ack: () => void }>) {
    const { store, place } = shop();
    place();
    return firstValueFrom(store.changes({ events: ['Placed'], from: 1, after: () => undefined }).pipe(operator));
  }
  const options = { retry: { times: 0 } };

  it.each([() => TE.right(1), TE.left(1), () => [NEVER]])('fails with a Task or a Left: %#', async (handler) => {
    await expect(handled(handleMessages(handler, options))).rejects.toMatchObject({ code: 'ResultRefused' });
  });

  it('runs a Task with effectTask', async () => {
    const attempts: number[] = [];
    await handled(handleMessages(effectTask((_message, { attempt }) => T.fromIO(() => attempts.push(attempt)))));
    expect(attempts).toEqual([1]);
  });
});

describe('arrays', () => {
  const context = { signal: new AbortController().signal } as never;

  it('succeed with Rights, and are refused with Tasks', async () => {
    await expect(effectTask(() => [E.right(1)])({}, context)).resolves.toEqual([1]);
    await expect(effectTask(() => of([T.of(1)], []))({}, context)).rejects.toThrow('sequenceArray');
  });
});
