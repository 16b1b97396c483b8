import {
  bufferTime,
  EMPTY,
  filter,
  finalize,
  lastValueFrom,
  map,
  NEVER,
  take,
  takeWhile,
  tap,
  throwError,
  timer,
  toArray,
  type Observable,
} from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { createStore, handleMessages, openStore, table, type MemoirError } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import type { AnyMessage } from '../../../../../src/changes/subscriptions/subscription-types.js';
import { CONSUMER_ADMIN } from '../../../../../src/store/facade.js';
import { internalsOf } from '../../../../../src/store/internals.js';
import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { TestTarget } from '../../../../support/stores/handled-messages.js';
import { describeMessage, messagesOf, subscribe } from '../../../../support/stores/subscribers.js';

const tables = { tasks: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const NAMED = { name: 'broker', from: 1 };
const ALL = ['1: insert a', '2: insert b', '3: insert c'];
const QUICK = { retry: { firstMs: 1, maxMs: 1 } };

async function filled() {
  const { onError, warnings } = collectWarnings();
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  const open = async () => {
    const opened = await openStore({ tables, log, onError, environment: 'test' });
    onTestFinished(() => opened.close());
    return opened;
  };
  const store = await open();
  for (const id of ['a', 'b', 'c']) await store.transact((tx) => tx.tasks.insert({ id }));
  return { store, open, warnings };
}

it('calls the handler for one message at a time, and acknowledges and emits each', async () => {
  const { store } = await filled();
  const steps: string[] = [];
  const handled = store.changes({ ...NAMED, markers: true }).pipe(
    handleMessages(async ({ offset }) => {
      steps.push(`begin ${offset}`);
      await new Promise((resolve) => setTimeout(resolve, 4 - offset));
      steps.push(`end ${offset}`);
    }),
    takeWhile(({ marker }) => marker !== 'caughtUp'),
    toArray(),
  );
  expect((await lastValueFrom(handled)).map(({ offset }) => offset)).toEqual([1, 2, 3]);
  expect(steps.slice(0, 6)).toEqual([1, 2, 3].flatMap((offset) => [`begin ${offset}`, `end ${offset}`]));
  expect(store.consumers()).toMatchObject([{ offset: 3 }]);
  expect(store.stats().subscriptions).toBeUndefined();
});

describe('a handler whose result must be read', () => {
  const later = (work: () => void) => timer(1, 1).pipe(take(2), tap({ complete: work }));

  it.each<[string, (work: () => void) => unknown]>([
    ['an Observable', later],
    ['an empty Observable', (work) => EMPTY.pipe(tap({ complete: work }))],
    ['a promise of an Observable', (work) => Promise.resolve(later(work))],
    ["another library's Observable", (work) => ({ '@@observable': () => later(work) })],
    [
      'a generator',
      function* (work) {
        yield work();
      },
    ],
    [
      'an async generator',
      async function* (work) {
        yield await Promise.resolve();
        work();
      },
    ],
  ])('is done when %s completes', async (_, send) => {
    const { store } = await filled();
    const steps: string[] = [];
    const handling = handleMessages<AnyMessage>(({ offset }) => send(() => steps.push(`sent ${offset}`)));
    await messagesOf(store, NAMED)
      .pipe(handling, take(2))
      .forEach(({ offset }) => steps.push(`done ${offset}`));
    expect(steps).toEqual(['sent 1', 'done 1', 'sent 2', 'done 2']);
  });

  it('is repeated after an error, and is unsubscribed without an acknowledgement', async () => {
    const { store } = await filled();
    const steps: string[] = [];
    const hanging = NEVER.pipe(
      tap({ subscribe: () => steps.push('begin') }),
      finalize(() => steps.push('end')),
    );
    const handling = handleMessages((_, { attempt }) => (attempt > 1 ? hanging : throwError(() => new Error())), QUICK);
    const subscription = store.changes(NAMED).pipe(handling).subscribe();
    await expect.poll(() => steps).toEqual(['begin']);
    subscription.unsubscribe();
    await expect.poll(() => steps).toEqual(['begin', 'end']);
    await subscribe(store, NAMED).gets(...ALL);
  });
});

describe('lost batches', () => {
  async function losing(options: object) {
    const { store } = await filled();
    const snapshot = await store.snapshot().toBytes();
    await store.transact((tx) => tx.tasks.insert({ id: 'x' }));
    const errors: unknown[] = [];
    const target = new TestTarget(messagesOf(store, options), 'up', { onError: (error) => errors.push(error) });
    await target.gets(...ALL, '4: insert x');
    await store.restore(snapshot);
    return { store, target, errors };
  }

  it('are retried until a seek', async () => {
    const { store, target, errors } = await losing(NAMED);
    await expect.poll(() => errors.at(1)).toMatchObject({ reason: 'EventsLost' });
    await internalsOf(store)[CONSUMER_ADMIN]!().change({ name: 'broker', action: 'seek', after: store.head });
    await target.gets(`${(await store.transact((tx) => tx.tasks.insert({ id: 'd' }))).offset}: insert d`);
  });

  it('fail the stream if nothing can move its position', async () => {
    const { target, errors } = await losing({ initial: false, from: 1 });
    await expect.poll(() => target.end).toMatchObject({ reason: 'EventsLost' });
    expect(errors).toEqual([]);
  });
});

describe('a handler that fails', () => {
  it('fails the stream if `onError` rejects', async () => {
    const { store } = await filled();
    const onError = () => Promise.reject(new Error('no alert'));
    const target = new TestTarget(messagesOf(store, NAMED), 'down', { onError });
    await expect.poll(() => target.end).toEqual(new Error('no alert'));
    expect(target.calls).toHaveLength(1);
  });

  it('is called again after growing delays, up to `times`', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const store = createStore({ tables });
    const onError = vi.fn<(error: unknown) => void>();
    const retry = { times: 3, firstMs: 1000, maxMs: 16_000 };
    const target = new TestTarget(messagesOf(store, { initial: true }), 'down', { retry, onError });
    await vi.waitFor(() => expect(target.calls).toHaveLength(1), { interval: 1 });
    await vi.advanceTimersByTimeAsync(300);
    expect(target.calls).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(3000);
    expect(target.calls).toHaveLength(3);
    await vi.advanceTimersByTimeAsync(4000);
    expect(target.calls.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4]);
    expect([target.end, onError.mock.calls.length]).toEqual([new Error('cannot write [[],[]]'), 3]);
  });

  it('shows in the statistics and in a warning, and restarts no load', async () => {
    const { store, warnings } = await filled();
    const target = new TestTarget(messagesOf(store, { name: 'copy', initial: true, ackWaitMs: 20 }), 'hanging');
    await target.isCalled(0);
    target.resume();
    await Promise.resolve();
    target.state = 'down';
    const lastError = { at: expect.any(Number), message: expect.stringContaining('cannot write [[{') };
    await expect.poll(() => store.stats().subscriptions).toMatchObject([{ label: 'copy', lastError }]);
    await expect
      .poll(async () => (await warnings()).map(({ reason, message }) => `${reason} ${message}`).join())
      .toMatch(/SubscriptionStuck.*got no further/);
    target.resume();
    await target.gets('reset tasks', 'rows a,b,c', 'loaded tasks');
    await expect.poll(() => store.stats().subscriptions).toEqual([{ label: 'copy', lastError }]);
    expect((await warnings()).map(({ reason }) => reason)).not.toContain('AckMissing');
  });

  it('is not called again if the target has saved the position, and follows a target that went back', async () => {
    const { store } = await filled();
    let saved: string | undefined;
    const positions: string[] = [];
    const offsets: number[] = [];
    const commit = ({ marker, offset, position, previous }: AnyMessage): void => {
      if (offsets.join() === '1,2') saved = positions[1];
      if (marker === undefined) offsets.push(offset);
      if (saved !== previous) throw new Error('another position');
      positions.push((saved = position));
      if (offset === 1) throw new Error('the answer was lost');
    };
    messagesOf(store, { after: () => saved, from: 1 })
      .pipe(handleMessages(commit, QUICK))
      .subscribe();
    await expect.poll(() => offsets).toEqual([1, 2, 3, 2, 3]);
  });

  it('reaches `onError` of the store if the subscriber has no callback for errors', async () => {
    const { store, warnings } = await filled();
    const failing = handleMessages(() => Promise.reject(new Error('down')), { retry: { times: 0 } });
    store.changes(NAMED).pipe(failing).subscribe();
    await expect.poll(warnings).toEqual([new Error('down')]);
  });
});

it('subscribes again after an error, but only when the running call has ended', async () => {
  const { store } = await filled();
  const errors: unknown[] = [];
  const source = { subscribe: vi.fn(), error: vi.fn() };
  const messages = messagesOf(store, NAMED).pipe(tap(source));
  const target = new TestTarget(messages, 'hanging', { onError: (error) => errors.push(error) });
  await target.isCalled(0);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await internalsOf(store)[CONSUMER_ADMIN]!().change({ name: 'broker', action: 'seek', after: 2 });
  await vi.waitFor(() => expect(source.error).toHaveBeenCalled());
  await vi.advanceTimersByTimeAsync(60_000);
  vi.useRealTimers();
  expect(source.subscribe).toHaveBeenCalledOnce();
  expect(target.calls.map(({ signal }) => signal.aborted)).toEqual([true]);
  target.resume();
  await target.gets('1: insert a', '3: insert c');
  expect(errors).toMatchObject([{ reason: 'LeaseLost' }]);
  expect(store.stats().subscriptions?.[0]?.lastError?.message).toContain('may have taken over');
});

it('begins no call after unsubscribing, and acknowledges the running one', async () => {
  const { store } = await filled();
  const target = new TestTarget(messagesOf(store, NAMED), 'hanging');
  await target.isCalled(0);
  target.unsubscribe();
  target.resume();
  await expect.poll(() => store.consumers()).toMatchObject([{ offset: 1 }]);
  await subscribe(store, NAMED).gets(...ALL.slice(1));
  expect(target.calls.map(({ signal }) => signal.aborted)).toEqual([true]);
});

describe('closing the store', () => {
  it.each([
    ['finishes the waiting messages', 'hanging', {}, 3],
    ['finishes only the running call at a handover', 'hanging', { handover: true }, 1],
    ['does not wait for a retry', 'down', {}, 0],
    ['does not wait for a retry at a handover', 'down', { handover: true }, 0],
  ] as const)('%s', async (_, state, options, handled) => {
    const { store, open, warnings } = await filled();
    const target = new TestTarget(messagesOf(store, NAMED), state, { retry: { firstMs: 600_000, maxMs: 600_000 } });
    await target.isCalled(0);
    // No timer fires, so `close` cannot be waiting for a time limit.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const closing = store.close(options);
    target.resume();
    await closing;
    vi.useRealTimers();
    await expect.poll(() => target.end).toBe('complete');
    await target.gets(...ALL.slice(0, handled));
    await subscribe(await open(), NAMED).gets(...ALL.slice(handled));
    expect(await warnings()).toEqual([]);
  });

  it.each(['owns its name', 'has lost its name'])('completes while a call hangs that %s', async (state) => {
    const { store } = await filled();
    const target = new TestTarget(messagesOf(store, NAMED), 'hanging');
    await target.isCalled(0);
    if (state === 'has lost its name')
      await internalsOf(store)[CONSUMER_ADMIN]!().change({ name: 'broker', action: 'seek', after: 2 });
    await store.close();
    await expect.poll(() => target.end).toBe('complete');
    expect(target.calls.map(({ signal }) => signal.aborted)).toEqual([true]);
  });

  it('ends the retries of a subscription without a name, with a warning', async () => {
    const { store, warnings } = await filled();
    const target = new TestTarget(messagesOf(store, { initial: false, from: 1 }), 'down');
    await target.isCalled(0);
    await store.close();
    await expect.poll(() => target.end).toBe('complete');
    expect(await warnings()).toMatchObject([{ reason: 'SubscriptionStuck' }]);
  });
});

it('queues no more than `maxUnacked` messages', async () => {
  const { store } = await filled();
  const emitted = vi.fn<() => void>();
  const target = new TestTarget(messagesOf(store, { ...NAMED, maxUnacked: 2 }).pipe(tap(emitted)), 'down');
  await target.isCalled(3);
  expect(emitted).toHaveBeenCalledTimes(2);
  target.resume();
  await target.gets(...ALL);
});

describe('after `filter`', () => {
  const SMALL = { ...NAMED, maxUnacked: 2, ackWaitMs: 20 };

  it.each([
    ['AckMissing', 3, []],
    ['SubscriptionStuck', 2, [2]],
  ])('stalls, and %s names `where`', async (reason, wanted, handled) => {
    const { store, warnings } = await filled();
    const target = new TestTarget(messagesOf(store, SMALL).pipe(filter(({ offset }) => offset === wanted)));
    const message = expect.stringMatching(/`filter`.*`where`/) as string;
    await expect.poll(warnings).toMatchObject([{ reason, offset: 1, message }]);
    expect(target.handled.map(({ offset }) => offset)).toEqual(handled);
  });

  it('continues if the program acknowledges what it leaves out', async () => {
    const { store } = await filled();
    const isWanted = ({ offset, ack }: AnyMessage): boolean => {
      if (offset < 3) ack();
      return offset === 3;
    };
    await new TestTarget(messagesOf(store, SMALL).pipe(filter(isWanted))).gets('3: insert c');
  });
});

it('finishes its queue after an earlier operator has completed', async () => {
  const { store } = await filled();
  const target = new TestTarget(messagesOf(store, NAMED).pipe(take(2)), 'down');
  await target.isCalled(2);
  target.resume();
  await expect.poll(() => target.end).toBe('complete');
  expect(target.handled.map(describeMessage)).toEqual(ALL.slice(0, 2));
});

it.each<[string, object, (messages: Observable<AnyMessage>) => Observable<unknown>]>([
  ['copies of messages', NAMED, map((message) => ({ ...message }))],
  ['lists of messages', NAMED, bufferTime(1)],
  ['a stream that is no subscription', { from: 1 }, tap()],
])('refuses %s', async (_, options, operator) => {
  const { store } = await filled();
  const target = new TestTarget(operator(messagesOf(store, options)) as Observable<AnyMessage>);
  await expect.poll(() => (target.end as MemoirError | undefined)?.code).toBe('OptionInvalid');
  expect(target.calls).toEqual([]);
});

it.each([
  [undefined, {}],
  [String, { times: 1 }],
  [String, { retry: { count: 1 } }],
  [String, { retry: { firstMs: -1 } }],
  [String, { onError: true }],
])('refuses the arguments %s and %j', (handler, options) => {
  expect(() => handleMessages(handler as never, options as never)).toThrow(
    expect.objectContaining({ code: 'OptionInvalid' }),
  );
});
