import { firstValueFrom, type Observable } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, handleMessages, openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { testCluster, v1 } from '../../../support/state-machines/nodes.js';
import { events } from '../../../support/stores/reminders.js';
import { TestSubscriber, type Subscribable } from '../../../support/stores/subscribers.js';

interface Deployment {
  readonly store: Subscribable;
  add(id: string): Promise<unknown>;
}

const { tables } = v1;
const environment = 'test';
const NO_START = { code: 'OptionInvalid', path: 'from', message: expect.stringContaining("`from: 'now'`") as string };

async function onLog(log: Parameters<typeof openStore>[0]['log']): Promise<Deployment> {
  const store = await openStore({ tables, environment, retain: 'all', log });
  onTestFinished(() => store.close());
  return { store, add: async (id) => store.transact((tx) => tx.jobs.insert({ id, name: id })) };
}

async function onNode(subscriptions: readonly string[]): Promise<Deployment> {
  const [node] = await testCluster({ hasFolders: true }).openThree({ ...v1, environment, subscriptions });
  return { store: node.store, add: (id) => node.run('add', { id, name: id }) };
}

function onSharedLog(): Promise<Deployment> {
  const medium = new BlockMedium();
  return onLog(sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'jobs' }));
}

const changes = (store: Subscribable, options: object) =>
  store.changes({ tables: ['jobs'], ...options } as never) as Observable<never>;

const keysOf = ({ messages }: TestSubscriber) => messages.flatMap((one) => one.changes.map(({ key }) => key));
const gets = (subscriber: TestSubscriber, keys: readonly string[]) =>
  expect.poll(() => subscriber.end ?? keysOf(subscriber), { timeout: 10_000 }).toEqual(keys);

const LOCAL = [
  ['a folder', () => onLog(fileLog({ dir: testFolder() }))],
  ['a shared log', onSharedLog],
  ['a node', () => onNode([])],
] as const;

it.each(LOCAL)("`from: 'now'` skips the batches so far on %s", async (_, open) => {
  const deployment = await open();
  await deployment.add('a');
  const subscriber = new TestSubscriber(changes(deployment.store, { name: 'broker', from: 'now' }));
  await deployment.add('b');
  await gets(subscriber, ['b']);
});

describe.each([...LOCAL, ['a node that lists it', () => onNode(['broker'])] as const])(
  'a new name on %s',
  (_, open) => {
    it.each([{}, { initial: false }, { from: undefined }, { after: () => undefined }])(
      'is refused with %o, without a retry',
      async (options) => {
        const { store } = await open();
        const handled = changes(store, { name: 'broker', ...options }).pipe(handleMessages(() => undefined));
        await expect(firstValueFrom(handled)).rejects.toMatchObject(NO_START);
      },
    );

    it('starts at `from`, and then continues without it', async () => {
      const deployment = await open();
      await deployment.add('a');
      const first = new TestSubscriber(changes(deployment.store, { name: 'broker', from: 1 }));
      await gets(first, ['a']);
      first.unsubscribe();
      await deployment.add('b');
      await gets(new TestSubscriber(changes(deployment.store, { name: 'broker' })), ['b']);
    });
  },
);

it("`from: 'now'` skips the batches so far, but only the first time", async () => {
  const deployment = await onLog(fileLog({ dir: testFolder() }));
  const subscribe = () => new TestSubscriber(changes(deployment.store, { name: 'broker', from: 'now' }));
  await deployment.add('a');
  subscribe().unsubscribe();
  await deployment.add('b');
  await gets(subscribe(), ['b']);
});

it.each([undefined, null, 'a position', () => undefined])('`after: %s` without a name needs a start', async (after) => {
  const dir = testFolder();
  const deployment = await onLog(fileLog({ dir }));
  await deployment.add('a');
  await using reader = await openStore({ tables, environment, readOnly: true, log: fileLog({ dir }) });
  for (const store of [createStore({ tables }), deployment.store, reader, (await onNode([])).store])
    expect(() => changes(store, { after })).toThrow(expect.objectContaining(NO_START));
});

it.each([{ name: 'broker' }, { after: undefined }, {}])(
  '`initial` is no start for only events: %o',
  async (options) => {
    await using store = await openStore({ tables, events, environment, log: fileLog({ dir: testFolder() }) });
    const selection = { ...options, initial: true, events: ['Reminded'] };
    const first = async (more: object) => firstValueFrom(changes(store, { ...selection, ...more }));
    await store.transact((tx) => tx.emit('Reminded', { text: 'a' }));
    await expect(first({ tables: undefined })).rejects.toMatchObject(NO_START);
    await expect(first({ tables: undefined, from: 1 })).resolves.toBeDefined();
  },
);
