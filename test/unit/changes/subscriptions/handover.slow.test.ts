import * as t from 'io-ts';
import { concatMap, groupBy, mergeMap, retry, tap, type Observable } from 'rxjs';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { openNode } from '../../../../src/entries/fsm.js';
import {
  handleMessages,
  openStore,
  table,
  type CloseOptions,
  type DurableStore,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { localCluster } from '../../../../src/entries/testing.js';
import type { AnyMessage } from '../../../../src/changes/subscriptions/subscription-types.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { messagesOf, type Subscribable } from '../../../support/stores/subscribers.js';

const tables = { cells: table(t.strict({ id: t.number, value: t.number }), { primaryKey: 'id' }) };
const rowOf = (value: number) => ({ id: value % 2, value });
const commands = { put: commandOn(tables)(t.number, (tx, value) => void tx.cells.put(rowOf(value))) };
const SEARCH = { name: 'search', from: 1, tables: ['cells'] };
const BACKLOG = 40;
const HANDOVER = { handover: true };

interface Process {
  readonly store: Subscribable;
  put(value: number): Promise<unknown>;
  close(options?: CloseOptions): Promise<void>;
}

const processOf = (store: DurableStore<typeof tables>): Process => ({
  store,
  put: (value) => store.transact((tx) => tx.cells.put(rowOf(value))),
  close: (options) => store.close(options),
});

function nodeWith(subscriptions: string[]) {
  const cluster = localCluster();
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  return async (): Promise<Process> => {
    const node = await openNode({
      tables,
      commands,
      subscriptions,
      consensus: cluster.member('a'),
      log,
      environment: 'test',
    });
    return { store: node.store, put: (value) => node.run('put', value), close: (options) => node.close(options) };
  };
}

/** Each returns a function that starts a process on the same data. */
const DEPLOYMENTS = {
  'a folder'() {
    const log = fileLog({ dir: testFolder(), fsync: 'never' });
    return async () => processOf(await openStore({ tables, log, environment: 'test', retain: 'all' }));
  },
  'a shared log'() {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', takeoverMs: 600_000 });
    return async () => processOf(await openStore({ tables, log, environment: 'test', retain: 'all' }));
  },
  'many stores'() {
    const dir = testFolder();
    return async (): Promise<Process> => {
      const stores = await openStores({
        tables,
        logs: fileLogs({ dir, fsync: 'never' }),
        environment: 'test',
        retain: 'all',
      });
      const tenant = await stores.use('acme', processOf, { create: true });
      return { ...tenant, close: (options) => stores.close(options) };
    };
  },
  'a node': () => nodeWith([]),
  'a node that replicates the position': () => nodeWith(['search']),
};

type Pipe = (messages: Observable<AnyMessage>, handle: (message: AnyMessage) => Promise<void>) => Observable<unknown>;
const inOrder: Pipe = (messages, handle) => messages.pipe(concatMap(handle));

afterEach(() => void vi.useRealTimers());

/** Closes a process with a backlog, lets a successor catch up, and checks the target. Handlers take `msOf` a row. */
async function replace(
  open: () => Promise<Process>,
  options: CloseOptions,
  pipe = inOrder,
  msOf = (_id: unknown) => 100,
) {
  const target = new Map<unknown, unknown>();
  const handled = { old: 0, next: 0 };
  function apply({ changes, ack }: AnyMessage, by: keyof typeof handled): void {
    for (const { key, after } of changes) target.set(key, after);
    handled[by]++;
    ack();
  }

  const old = await open();
  for (let value = 0; value < BACKLOG; value++) await old.put(value);
  const closing = Promise.withResolvers<void>();
  const emitted = vi.fn<() => void>();
  let error: unknown;
  pipe(messagesOf(old.store, SEARCH).pipe(tap(emitted)), async (message) => {
    await closing.promise;
    await new Promise((resolve) => setTimeout(resolve, msOf(message.changes[0]!.key)));
    apply(message, 'old');
  }).subscribe({ error: (thrown) => (error = thrown) });
  await expect.poll(() => emitted.mock.calls.length).toBe(BACKLOG);

  const elapsed = performance.now();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  vi.advanceTimersByTime(elapsed); // the fake clock starts at 0, and must not run backwards
  closing.resolve();
  await advanceUntil(old.close(options));
  const handledAtClose = handled.old;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(handled.old).toBe(handledAtClose);
  vi.useRealTimers();

  const next = await open();
  onTestFinished(() => next.close());
  messagesOf(next.store, SEARCH).subscribe((message) => apply(message, 'next'));
  await next.put(BACKLOG);
  await expect.poll(() => Object.fromEntries(target)).toEqual({ 0: rowOf(BACKLOG), 1: rowOf(BACKLOG - 1) });
  return { ...handled, error };
}

async function advanceUntil(promise: Promise<void>): Promise<void> {
  const onSettled = vi.fn<() => void>();
  promise.then(onSettled, onSettled);
  while (onSettled.mock.calls.length === 0) await vi.advanceTimersByTimeAsync(10);
  return promise;
}

it.each(Object.entries(DEPLOYMENTS))('leaves the backlog to the successor on %s', async (_, deploy) => {
  expect(await replace(deploy(), HANDOVER)).toMatchObject({
    old: 3,
    next: BACKLOG - 2,
    error: { code: 'StoreClosed' },
  });
});

it.each(Object.entries(DEPLOYMENTS))('finishes only the running call of `handleMessages` on %s', async (_, deploy) => {
  const managed: Pipe = (messages, handle) => messages.pipe(handleMessages(handle));
  expect(await replace(deploy(), HANDOVER, managed)).toEqual({ old: 1, next: BACKLOG, error: undefined });
});

const folder = DEPLOYMENTS['a folder'];

it('finishes the backlog without the option', async () => {
  expect(await replace(folder(), {})).toEqual({ old: BACKLOG, next: 1, error: undefined });
});

it('finishes a short backlog without an error', async () => {
  expect(await replace(folder(), HANDOVER, inOrder, () => 2)).toEqual({ old: BACKLOG, next: 1, error: undefined });
});

it('waits for a slow handler', async () => {
  expect(await replace(folder(), HANDOVER, inOrder, () => 4000)).toMatchObject({ old: 1, next: BACKLOG });
});

it('gives up on a handler that hangs', async () => {
  const hanging: Pipe = (messages) => inOrder(messages, () => Promise.withResolvers<void>().promise);
  expect(await replace(folder(), HANDOVER, hanging)).toMatchObject({ old: 0, error: { code: 'StoreClosed' } });
});

it('waits for concurrent handlers, and saves their progress', async () => {
  const byRow: Pipe = (messages, handle) =>
    messages.pipe(
      groupBy(({ changes }) => changes[0]!.key),
      mergeMap((row) => inOrder(row, handle)),
      retry(),
    );
  const result = await replace(folder(), HANDOVER, byRow, (id) => (id === 0 ? 900 : 300));
  expect(result).toEqual({ old: 2, next: BACKLOG - 1, error: undefined });
});

it('waits for a queue that the error does not reach', async () => {
  const afterRetry: Pipe = (messages, handle) => inOrder(messages.pipe(retry()), handle);
  expect(await replace(folder(), HANDOVER, afterRetry)).toMatchObject({ old: BACKLOG, next: 1 });
});

it('refuses an invalid option, but not the argument of a listener', async () => {
  const running = await folder()();
  await expect(running.close({ handover: 'yes' as never })).rejects.toMatchObject({ code: 'OptionInvalid' });
  await running.put(1);
  await running.close('SIGTERM' as never);
});
