import { inspect } from 'node:util';

import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { event, handleMessages, openStore, projection, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import type { AnyMessage } from '../../../../../src/changes/subscriptions/subscription-types.js';
import type { AnyChange } from '../../../../../src/log/batch.js';
import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';
import { TestTarget } from '../../../../support/stores/handled-messages.js';
import { messagesOf, subscribe } from '../../../../support/stores/subscribers.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

const User = z.object({ id: z.string(), email: z.string() });
const byEmail = { on: ['email'], unique: true } as const;
const tables = {
  users: table(User, { primaryKey: 'id', indexes: { byEmail } }),
  notes: table(User, { primaryKey: 'id' }),
};
const events = { Joined: event(User, { personal: { table: 'users', key: 'id', fields: { email: 'erased' } } }) };
const DEFINITIONS = { environment: 'test', tables, events } as const;
const ADA = { table: 'users', key: 'ada' } as const;
const FIELDS = { fields: { email: 'erased' } };
const BROKER = { name: 'broker', events: ['Joined'], from: 1 };
const COPY = { name: 'copy', initial: true, tables: ['users'] };
const userOf = (id: string) => ({ id, email: `${id}@example.org` });
const named = ({ notReached }: { notReached: readonly string[] }) =>
  notReached.flatMap((text) => /^the subscription "(\w+)"/.exec(text)?.[1] ?? []);
const textSince = (target: TestTarget, calls: number) =>
  inspect(target.calls.slice(calls), { depth: null, showHidden: true });

const folder = () => fileLog({ dir: testFolder(), fsync: 'never' });

function shared() {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'erasures', writers: 'many' });
}

async function open(log: ReturnType<typeof folder | typeof shared> = folder(), options: object = {}) {
  const { onError, warnings } = collectWarnings();
  const store = await openStore({ ...DEFINITIONS, retain: 'all', log, onError, ...options });
  onTestFinished(() => store.close());
  const join = async (id: string) =>
    (await store.transact((tx) => tx.emit('Joined', tx.users.put(userOf(id))), { meta: { actor: userOf(id).email } }))
      .offset;
  const remove = async (id: string) => (await store.transact((tx) => tx.users.delete(id))).offset;
  return { store, join, remove, warnings };
}

/** A copy with the row of ada, whose target is down. */
async function lagging({ store, join }: Awaited<ReturnType<typeof open>>, options: object = {}) {
  await join('ada');
  const target = new TestTarget(messagesOf(store, { ...COPY, ...options }));
  await target.gets('reset users', 'rows ada', 'loaded users');
  target.resume('down');
  return target;
}

describe.each([
  ['a folder', () => open()],
  ['a folder without batches in memory', () => open(folder(), { keep: { batches: 1 } })],
  ['a shared log', () => open(shared())],
])('an erasure on %s', (_, opening) => {
  it('reaches the waiting events, each retry and the last error', async () => {
    const { store, join, warnings } = await opening();
    const target = new TestTarget(messagesOf(store, BROKER), 'down', { retry: { firstMs: 200, maxMs: 200 } });
    const offsets = [await join('ada'), await join('bob'), await join('ada')];
    await expect.poll(() => store.stats().subscriptions?.[0]?.lastError?.message).toContain('ada@');
    const receipt = await eraseAsAdvised(store, ADA, { texts: [userOf('ada').email] });
    const calls = target.calls.length;
    expect([receipt.isFound, named(receipt)]).toEqual([true, []]);
    expect(JSON.stringify(store.stats())).not.toContain('ada@');
    await target.isCalled();
    target.resume();
    await target.gets(...offsets.map((offset) => `${offset}: Joined`));
    expect(textSince(target, calls)).not.toContain('ada@');
    expect(target.handled.map((one) => one.events[0]!.data['email'])).toEqual(['erased', 'bob@example.org', 'erased']);
    expect(await warnings()).toEqual([]);
  });

  it('keeps the deletions of several erasures, without a load or a warning', async () => {
    const opened = await opening();
    const { store, join, remove, warnings } = opened;
    const copy = await lagging(opened);
    const plain = new TestTarget(messagesOf(store, { name: 'plain', tables: ['users'] }), 'down');
    await expect.poll(() => store.stats().subscribers).toHaveLength(2);
    const expected = [`${await join('bob')}: `, `${await remove('ada')}: delete ada`];
    expected.push(`${await join('eve')}: insert eve`);
    for (const [key, options, change] of [
      ['ada', {}, ''],
      ['bob', FIELDS, ''],
      ['bob', {}, 'delete bob'],
    ] as const) {
      await expect.poll(() => store.stats().subscribers.map(({ lag }) => lag)).toEqual([0, 0]);
      expected.push(`${(await eraseAsAdvised(store, { ...ADA, key }, options)).offset}: ${change}`);
    }
    for (const target of [copy, plain]) {
      const calls = target.calls.length;
      target.resume();
      await target.gets(...expected);
      expect(textSince(target, calls)).not.toMatch(/ada@|bob@/);
      expect([...target.rows.values()]).toEqual([userOf('eve')]);
    }
    expect(await warnings()).toEqual([]);
  });
});

it.each([
  ['a batch', false],
  ['a chunk of a load', true],
])('emits no erased value of %s whose call has failed after its commit', async (_, isLoaded) => {
  const { store, join } = await open();
  let saved: string | undefined;
  let erasing: ReturnType<typeof store.erase> | undefined;
  const emitted: string[] = [];
  if (isLoaded) await join('ada');
  const copy = handleMessages<AnyMessage>(
    (message) => {
      saved = message.position;
      if (JSON.stringify(message).includes('ada@')) throw new Error('the answer was lost');
    },
    { retry: { firstMs: 1 }, onError: () => (erasing = eraseAsAdvised(store, ADA)) },
  );
  messagesOf(store, { ...COPY, after: () => saved })
    .pipe(copy)
    .subscribe((message) => emitted.push(JSON.stringify(message)));
  await expect.poll(() => emitted.join()).toContain('loaded');
  if (!isLoaded) await join('ada');
  await expect.poll(() => erasing !== undefined).toBe(true);
  expect(named(await erasing!)).toEqual([]);
  await join('bob');
  await expect.poll(() => emitted.join()).toContain('bob@');
  expect(emitted.join()).not.toContain('ada@');
});

it('keeps the selection that `where` has made of the original rows', async () => {
  const opened = await open();
  const { store, join } = opened;
  const target = await lagging(opened, { where: ({ after }: AnyChange) => String(after!['email']).includes('@') });
  const first = await join('bob');
  const { offset: second } = await store.transact((tx) => tx.users.put({ id: 'ada', email: 'none' }));
  const { offset } = await eraseAsAdvised(store, ADA, FIELDS);
  target.resume();
  await target.gets(`${first}: insert bob`, `${second}: delete ada`, `${offset}: `);
  expect(target.handled.at(-2)!.changes[0]!.before).toEqual({ id: 'ada', email: 'erased' });
});

it('delivers a row of a projection whose history the erasure removes, but which stays as it is', async () => {
  const longest = projection({
    name: 'longest',
    events,
    tables: { longest: table(z.object({ id: z.string(), length: z.int() }), { primaryKey: 'id' }) },
    on: {
      Joined(tx, { data: { email } }) {
        if (email.length > (tx.longest.get('all')?.length ?? 0)) tx.longest.put({ id: 'all', length: email.length });
      },
    },
  });
  const { store, join } = await open(folder(), { projections: [longest] });
  const target = new TestTarget(messagesOf(store, { ...COPY, tables: ['longest'] }));
  await target.gets('reset longest', 'loaded longest');
  target.resume('down');
  await join('ada');
  await join('bob');
  await eraseAsAdvised(store, ADA);
  target.resume();
  await expect.poll(() => store.stats().consumers?.[0]?.lag).toBe(0);
  expect([...target.rows.values()]).toEqual([{ id: 'all', length: 15 }]);
  expect(target.handled.filter(({ marker }) => marker === 'reset')).toHaveLength(1);
});

describe('a waiting chunk of a load', () => {
  async function loading() {
    const opened = await open();
    await Promise.all([opened.join('ada'), opened.join('bob')]);
    await opened.store.transact((tx) => tx.notes.put(userOf('note')));
    const target = new TestTarget(messagesOf(opened.store, COPY), 'hanging');
    await target.isCalled(0);
    target.resume();
    await Promise.resolve();
    target.resume('down');
    await target.gets('reset users');
    await target.isCalled(1);
    return { ...opened, target };
  }

  it('is dropped if its table is erased from', async () => {
    const { store, target } = await loading();
    await eraseAsAdvised(store, ADA);
    const calls = target.calls.length;
    target.resume();
    await target.gets('reset users', 'rows bob', 'loaded users');
    expect(textSince(target, calls)).not.toContain('ada');
  });

  it('is kept if another table is', async () => {
    const { store, target } = await loading();
    await eraseAsAdvised(store, { table: 'notes', key: 'note' });
    target.resume();
    await target.gets('rows ada,bob', 'loaded users');
  });
});

it('names the subscriptions that it cannot reach in the receipt', async () => {
  const { store, join } = await open();
  const offset = await join('ada');
  const running = new TestTarget(messagesOf(store, { ...BROKER, name: 'running' }), 'hanging');
  const holding = subscribe(store, { ...BROKER, name: 'holding' }, { isHolding: true });
  const unnamed = subscribe(store, { initial: false, from: 1, events: ['Joined'], label: 'own' }, { isHolding: true });
  const done = subscribe(store, { ...BROKER, name: 'done' });
  await Promise.all([running.isCalled(0), ...[holding, unnamed, done].map((one) => one.gets(`${offset}: Joined`))]);
  for (const dryRun of [true, false]) {
    const receipt = await eraseAsAdvised(store, ADA, { dryRun });
    expect([receipt.isFound, named(receipt).toSorted()]).toEqual([true, ['holding', 'own', 'running']]);
  }
  for (const one of [running, holding, unnamed]) one.resume();
});

it('names a call that outlasts its subscriber, until it ends', async () => {
  const { store, join } = await open();
  await join('ada');
  const target = new TestTarget(messagesOf(store, BROKER), 'hanging');
  await target.isCalled(0);
  target.unsubscribe();
  expect(named(await eraseAsAdvised(store, ADA, { dryRun: true }))).toEqual(['broker']);
  target.resume();
  expect(named(await eraseAsAdvised(store, ADA))).toEqual([]);
});

it('applies the erasure of another process', async () => {
  const log = shared();
  const opened = await open(log);
  const target = await lagging(opened);
  const expected = [`${await opened.join('bob')}: insert bob`];
  expected.push(`${(await opened.store.transact((tx) => tx.users.put({ id: 'ada', email: 'ada@new' }))).offset}: `);
  expected.push(`${await opened.remove('ada')}: delete ada`);
  await opened.store.waitFor((await eraseAsAdvised((await open(log)).store, ADA)).offset);
  const calls = target.calls.length;
  target.resume();
  await target.gets(...expected, 'reset users', 'rows bob', 'loaded users');
  expect(textSince(target, calls)).not.toContain('ada@');
});

it('applies the erasure of a tenant', async () => {
  const stores = await openStores({ ...DEFINITIONS, logs: fileLogs({ dir: testFolder(), fsync: 'never' }) });
  onTestFinished(() => stores.close());
  await stores.use(
    'acme',
    async (store) => {
      const { offset } = await store.transact((tx) => tx.emit('Joined', tx.users.put(userOf('ada'))));
      const target = new TestTarget(messagesOf(store, BROKER), 'down');
      await target.isCalled(0);
      await eraseAsAdvised(store, ADA);
      target.resume();
      await target.gets(`${offset}: Joined`);
      expect(JSON.stringify(target.handled)).not.toContain('ada@');
    },
    { create: true },
  );
});

it('applies an erasure in a cluster, on the leader and on a follower', async () => {
  const commands = { join: commandOn(tables, events)(User, (tx, user) => void tx.emit('Joined', tx.users.put(user))) };
  const release = { ...DEFINITIONS, commands, subscriptions: ['broker'] };
  const cluster = testCluster({ hasFolders: true });
  const leader = await cluster.open('n1', release);
  const follower = await cluster.open('n2', release);
  const { name: _name, ...unnamed } = BROKER;
  const targets = [
    new TestTarget(messagesOf(leader.store, BROKER), 'down'),
    new TestTarget(messagesOf(follower.store, { ...BROKER, name: 'local' }), 'down'),
    new TestTarget(messagesOf(follower.store, { ...unnamed, initial: false }), 'hanging'),
    new TestTarget(messagesOf(leader.store, { ...BROKER, name: 'running' }), 'hanging'),
  ];
  for (const id of ['bob', 'ada', 'eve']) await leader.run('join', userOf(id));
  await Promise.all(targets.map((target) => target.isCalled(0)));
  expect(named(await eraseAsAdvised(leader, ADA as unknown as { table: 'jobs'; key: string }))).toEqual(['running']);
  for (const target of targets) target.resume();
  await leader.run('join', userOf('zoe'));
  for (const { handled } of targets)
    await expect
      .poll(() => handled.map((one) => String(one.events[0]!.data['email']).split('@')[0]), { timeout: 20_000 })
      .toEqual(['bob', 'erased', 'eve', 'zoe']);
  expect(cluster.errors).toEqual([]);
});
