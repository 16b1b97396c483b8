import { existsSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  effects,
  event,
  openStore,
  planRelease,
  table,
  type LogPlan,
} from '../../../../src/entries/index.js';
import { etcdLog } from '../../../../src/entries/log-etcd.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { jetstreamLog } from '../../../../src/entries/log-jetstream.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { mirror } from '../../../../src/entries/mirror.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { users: table(t.strict({ id: t.string, mail: t.string }), { primaryKey: 'id' }) };
const events = { Mailed: t.strict({ to: t.string }) };
const mails = [effects({ name: 'mails', events, on: { Mailed: () => Promise.resolve() } })];
const keep = { batches: 5 };

const newDir = (): string => join(testFolder(), 'data');
const refusalOf = (path: string, wayOut: string) => ({
  code: 'DefinitionInvalid',
  path,
  message: expect.stringContaining(wayOut),
});

describe.each([
  [
    'openStore',
    (dir: string, ofLog: object, more: object) => openStore({ tables, ...more, log: fileLog({ dir, ...ofLog }) }),
  ],
  [
    'openStores',
    (dir: string, ofLog: object, more: object) => openStores({ tables, ...more, logs: fileLogs({ dir, ...ofLog }) }),
  ],
])('%s', (_, open) => {
  it.each([
    ['keep on the store', {}, { keep }, refusalOf('retain', "retain: 'all'")],
    ['keep on the log', { keep }, {}, refusalOf('retain', "retain: 'all'")],
    [
      'effects without environment',
      {},
      { events, effects: mails },
      refusalOf('environment', "environment: 'production'"),
    ],
    ["drop: 'all'", {}, { drop: 'all' }, refusalOf('drop', 'List the names')],
  ])('refuses %s before it creates the folder', async (_title, ofLog, more, refusal) => {
    const dir = newDir();
    await expect(open(dir, ofLog, more)).rejects.toMatchObject(refusal);
    expect(existsSync(dir)).toBe(false);
  });

  it.each([{ keep: 'all' }, { keep, retain: 'all', events, effects: mails, environment: 'test', drop: ['notes'] }])(
    'opens if each rule is met, and so does a reader without those options',
    async (more) => {
      const dir = newDir();
      await (await open(dir, { keep }, more)).close();
      const reader = await open(dir, { keep }, { keep, events, effects: mails, readOnly: true });
      await expect(reader.close()).resolves.toBeUndefined();
    },
  );
});

describe('retain', () => {
  // The refusal comes before any connection, and `join` is replaced so that a test cannot make one.
  it.each([
    ['etcd', () => etcdLog({ endpoints: ['http://etcd.invalid'], name: 'shop' })],
    ['JetStream', () => jetstreamLog({ servers: ['nats.invalid'], name: 'shop' })],
  ])('is required for %s', async (_, plan) => {
    const log = { ...plan(), join: () => Promise.reject(new Error('connects')) } as LogPlan;
    await expect(openStore({ tables, log })).rejects.toMatchObject(refusalOf('retain', 'is required for this log'));
    await expect(openStore({ tables, log, retain: 'all' })).rejects.toThrow('connects');
  });

  it('is required for a custom shared log that does not hold all history, before a block is appended', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' });
    await expect(openStore({ tables, log })).rejects.toMatchObject({ path: 'retain' });
    expect(medium.last).toBe(0);
    const unlimited = Object.assign(medium.open(), { history: 'all' } as const);
    await using store = await openStore({
      tables,
      log: sharedLog(() => Promise.resolve(unlimited), { name: 'shop' }),
    });
    expect(store.head).toBe(0);
  });

  it('is checked by planRelease, and not in memory', async () => {
    const log = fileLog({ dir: testFolder() });
    await expect(planRelease({ tables, keep, log })).rejects.toMatchObject({ path: 'retain' });
    expect(createStore({ tables, keep }).head).toBe(0);
  });
});

it('requires an environment for the mirror of a stored log, also of a reader, but not of a fork', async () => {
  const log = fileLog({ dir: newDir() });
  await using store = await openStore({ tables, log });
  await using reader = await openStore({ tables, log, readOnly: true });
  await using named = await openStore({ tables, log, readOnly: true, environment: 'test' });
  using fork = await store.fork();
  const start = (source: object) => () => mirror(source as never, { tables: ['users'] });
  for (const source of [store, reader]) expect(start(source)).toThrow('environment: is required for a mirror');
  // These get as far as the next check.
  for (const source of [named, fork]) expect(start(source)).toThrow('give either `postgres` or `sqlite`');
});

describe('personal', () => {
  function storeWith(options: object) {
    const store = createStore({
      tables,
      events: { ...events, Tick: event(t.strict({}), { personal: [] }) },
      ...options,
    });
    store.transact((tx) => tx.users.insert({ id: 'ada', mail: 'ada@example.org' }));
    return store;
  }
  const ada = { table: 'users', key: 'ada' } as const;

  it.each([false, true])(
    'is required by an erasure, which names the undeclared events (dryRun: %s)',
    async (dryRun) => {
      const store = storeWith({});
      const refusal = refusalOf('events.Mailed.personal', 'the events Mailed.');
      await expect(store.erase(ada, { dryRun })).rejects.toMatchObject(refusal);
      expect([store.head, store.now().users.size]).toEqual([1, 1]);
    },
  );

  it('lets an erasure run if all events have it', async () => {
    const store = storeWith({ events: { Mailed: event(events.Mailed, { personal: [] }) } });
    expect(await store.erase(ada)).toMatchObject({ offset: 2, kept: [] });
  });
});
