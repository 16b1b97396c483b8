// Hands a folder to a standby in many situations, and compares the store with a cold open of a copy.
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { projection, readAt, table, upgrade, type MemoirError } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import type { FileLogOptions } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';
import * as z from 'zod';

import { segmentsIn, SHUTDOWN_MARKER, snapshotsIn } from '../../../../src/storage/file/files/file-names.js';
import { eventually } from '../../../support/async/eventually.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { TestStandby, useFastPolling } from '../../../support/stores/handover.js';
import {
  events,
  filledTasks,
  openTasks,
  release,
  tasks,
  TASKS,
  users,
  withTasks,
  writeTasks,
  type TaskStore,
} from '../../../support/stores/standby-tasks.js';
import { readNamedUpTo } from '../../../support/stores/named-reader.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

interface Situation {
  readonly old?: object;
  readonly next?: object;
  readonly log?: Partial<FileLogOptions>;
  /** Runs while the standby follows. */
  readonly during?: (old: TaskStore, dir: string) => unknown;
  /** Runs just before the close. The standby sees it only with the lock. */
  readonly last?: (old: TaskStore, dir: string) => unknown;
  readonly afterClose?: (dir: string) => void;
  readonly observe?: (store: TaskStore) => unknown;
  /** What `onChange` gets. Default: warm, once. */
  readonly warmth?: readonly boolean[];
}

const work = table(z.object({ id: z.int(), hours: z.number() }), { primaryKey: 'id' });
const sumsTable = table(z.object({ id: z.int(), n: z.int() }), { primaryKey: 'id' });
const sums = (version: number): object => ({
  ...release,
  projections: [
    projection({
      name: 'sums',
      version,
      events,
      tables: { sums: sumsTable },
      on: { Paid: (tx, { data }) => void tx.sums.put({ id: 0, n: (tx.sums.get(0)?.n ?? 0) + data.n * version }) },
    }),
  ],
});
const load = {
  ...release,
  projections: [groupBy({ name: 'load', of: { tasks }, by: 'owner', measures: { n: count() } })],
};
const referring = (existing = 'refuse') =>
  withTasks({}, { references: { owner: { fields: ['owner'], to: () => users, existing } } });
const unique = (field: string) => withTasks({}, { indexes: { one: { on: [field], unique: true } } });
const moveHours = upgrade({
  name: 'move',
  from: { tasks },
  to: { tasks, users, work },
  run(old, tx) {
    for (const { id, hours } of old.tasks.scan()) tx.work.insert({ id, hours });
  },
});
const erase = (old: TaskStore) => eraseAsAdvised(old, { table: 'tasks', key: TASKS - 1 });
const compacting = { ...release, retain: { batches: 12 }, keep: { batches: 12 } };
const windowed = { ...release, keep: { batches: 25 }, retain: { batches: 25 } };
const named = { ...release, environment: 'test' };
const small = { segmentBytes: 8192, host: { disk: fastDisk } };

async function restore(old: TaskStore): Promise<void> {
  const bytes = await old.snapshot().toBytes();
  await writeTasks(old);
  await old.restore(bytes);
  await writeTasks(old, 12);
}

/** Removes the newest batches, as a power cut does. */
function loseTail(dir: string): void {
  const path = join(dir, segmentsIn(readdirSync(dir)).at(-1)![1]);
  truncateSync(path, readFileSync(path).lastIndexOf('changed'));
  rmSync(join(dir, SHUTDOWN_MARKER));
}

const SITUATIONS: Record<string, Situation> = {
  'the same release': { last: (old) => writeTasks(old) },
  'synchronous transactions': { next: { ...release, sync: true } },
  'a window that must be in memory': { old: windowed, next: windowed },
  'an added field': { next: withTasks({ done: z.boolean() }, { fields: { done: { default: false } } }) },
  'a removed table': {
    next: { ...release, tables: { tasks }, retired: ['users'] },
    during: (old) => old.transact((tx) => tx.users.insert({ id: 77 })),
  },
  'an added unique index': { next: unique('name') },
  'an added reference': { next: referring() },
  'a migration': {
    next: {
      ...withTasks({ hours: z.string() }),
      migrate: { tasks: { 2: (row: { hours: number }) => ({ ...row, hours: `${row.hours}h` }) } },
    },
  },
  'the same projection': { old: sums(1), next: sums(1) },
  'a changed projection': { old: sums(1), next: sums(2) },
  'an added projection': { next: load },
  'an added projection that is built online': { next: { ...load, rebuild: 'online' } },
  'an upgrade': { next: { ...release, tables: { tasks, users, work }, upgrades: [moveHours] } },
  'an erasure that comes last': { last: erase, warmth: [true, false] },
  'a restore that comes last': { last: restore, warmth: [true, false] },
  'batches that vanish': { afterClose: loseTail, warmth: [true, false] },
  'transaction ids': {
    during: (old) => old.transact((tx) => void tx.nextId('x'), { id: 'once', input: 1 }),
    async observe(store) {
      const again = (input: number) => store.transact((tx) => void tx.nextId('x'), { id: 'once', input });
      expect(await again(1)).toMatchObject({ repeated: true });
      return again(2).catch((error: MemoirError) => error.code);
    },
  },
  'a named consumer': {
    old: named,
    next: named,
    async during(old) {
      await readNamedUpTo(old, { name: 'copy', from: 1 }, 9);
    },
    observe: (store) => readNamedUpTo(store, { name: 'copy' }),
  },
};

/** In these, the standby loads the state again. How often it does depends on when it looks. */
const RELOADING: Record<string, Situation> = {
  'a restore': { during: restore },
  'an erasure': { during: erase },
  'a table that the writer adds': {
    async during(old) {
      const wider = old.addTable('work', work);
      await wider.transact((tx) => tx.work.insert({ id: 1, hours: 1 }));
    },
  },
};

type AnyTables = Record<string, { scan(index?: string): Iterable<unknown> } | undefined>;

function rowsOf(db: unknown): unknown {
  return ['tasks', 'users', 'work', 'load', 'sums'].map((name) => [...((db as AnyTables)[name]?.scan() ?? [])]);
}

async function contentOf(store: TaskStore, { observe }: Situation): Promise<unknown> {
  await store.waitForRebuilds();
  store.check();
  const { head } = store;
  const past = await readAt(store, head - 5, rowsOf).catch((error: MemoirError) => error.code);
  const history = await store.history('tasks', 10, { from: head - 10 });
  const observed = await observe?.(store);
  const { result: next } = await store.transact((tx) => [tx.nextId('n'), tx.stream('s1').head]);
  return { head, past, history, observed, next, rows: store.read(rowsOf), hash: store.stateHash() };
}

async function start({ old = release, next = release, log }: Situation) {
  const dir = join(testFolder(), 'data');
  const options = { dir, fsync: 'never', ...log } as const;
  const writer = await filledTasks(old, options);
  return { dir, options, writer, standby: new TestStandby<TaskStore>(next, options) };
}

async function handOver(situation: Situation): Promise<TestStandby<TaskStore>> {
  const { dir, options, writer, standby } = await start(situation);
  await standby.whenWarm();
  await situation.during?.(writer, dir);
  await writeTasks(writer);
  await standby.whenWarm();
  standby.isBlind = true;
  await standby.whenWarm();
  await situation.last?.(writer, dir);
  await writer.close();
  situation.afterClose?.(dir);
  cpSync(dir, `${dir}-copy`, { recursive: true });
  const store = await standby.takeOver();
  const read = { ...standby.readWithLock };
  const errors: unknown[] = [];
  const ofCopy = { ...(situation.next ?? release), onError: (error: unknown) => errors.push(error) };
  const cold = await openTasks(ofCopy, { ...options, dir: `${dir}-copy`, isCopy: false });
  expect(await contentOf(store, situation)).toEqual(await contentOf(cold, situation));
  expect(standby.errors.map(String)).toEqual(errors.map(String));
  expect(standby.openSources).toBe(0);
  Object.assign(standby.readWithLock, read);
  return standby;
}

beforeEach(useFastPolling);

describe('a takeover gives the store of a cold open', () => {
  it.each(Object.entries(SITUATIONS))('with %s', async (_, situation) => {
    expect((await handOver(situation)).warmth).toEqual(situation.warmth ?? [true]);
  });

  it.each(Object.entries(RELOADING))('with %s', async (_, situation) => {
    const { warmth } = await handOver(situation);
    expect([warmth[0], warmth[1], warmth.at(-1)]).toEqual([true, false, true]);
  });

  it('with a compaction, which may overtake the standby', async () => {
    const { warmth } = await handOver({ old: compacting, next: compacting, log: small, during: compact });
    expect(warmth).toContain(true);
  });

  it('without reading a snapshot or a batch with the lock', async () => {
    const options = { ...referring(), projections: (sums(1) as typeof load).projections };
    expect((await handOver({ old: options, next: options })).readWithLock).toEqual({ snapshots: 0, entries: 0 });
  });
});

describe('a release that does not fit the data', () => {
  const incomplete = { old: compacting, log: small };

  it.each<[string, string, Situation]>([
    ['an incompatible field', 'SchemaIncompatible', { next: withTasks({ hours: z.string() }) }],
    ['duplicates', 'UniqueViolation', { next: unique('owner') }],
    ['streams that it has no tables for', 'SchemaIncompatible', { old: { ...release, streamsAsState: ['s'] } }],
    ['a projection of deleted batches', 'OffsetCompacted', { ...incomplete, next: sums(1), last: compact }],
    ['a broken reference', 'RowInvalid', { next: referring(), last: removeUser }],
  ])('is refused before it is warm: %s', async (_, code, { old = release, next = release, log, last }) => {
    const options = { dir: testFolder(), fsync: 'never', ...log } as const;
    const writer = await filledTasks(old, options);
    await last?.(writer, options.dir);
    const standby = new TestStandby(next, options);
    await expect(standby.opened).rejects.toMatchObject({ code });
    expect([standby.states, standby.openSources]).toEqual([[], 0]);
    await writeTasks(writer, 1);
  });

  it('is refused once the writer deletes the batches that a new projection needs', async () => {
    const options = { dir: testFolder(), fsync: 'never', ...small } as const;
    const writer = await filledTasks(compacting, options);
    const standby = new TestStandby(sums(1), options);
    await standby.whenWarm();
    // The standby reads each batch before it is deleted, so nothing else makes it load the state again.
    while (standby.sources[0]!.floor === 1) {
      await writeTasks(writer);
      await standby.whenWarm();
      await writer.saveSnapshot();
      await standby.sources[0]!.look().catch(() => undefined);
    }
    await expect(standby.opened).rejects.toMatchObject({ code: 'OffsetCompacted' });
    expect(standby.warmth.lastIndexOf(true)).toBe(0);
    await writeTasks(writer, 1);
  });

  const duplicate = (old: TaskStore) =>
    old.transact((tx) => tx.tasks.put({ id: -1, owner: 0, name: `task ${TASKS - 1}`, hours: 0 }));
  const orphan = (old: TaskStore) => old.transact((tx) => tx.tasks.put({ id: -1, owner: 99, name: '', hours: 0 }));
  const BREAKS = [
    ['a duplicate', 'UniqueViolation', unique('name'), duplicate],
    ['the deletion of a referenced row', 'RowInvalid', referring(), removeUser],
    ['a reference to a missing row', 'RowInvalid', referring(), orphan],
  ] as const;

  it.each(BREAKS)('is refused while it follows: %s', async (_, code, next, write) => {
    const { writer, standby } = await start({ next });
    await standby.whenWarm();
    await write(writer);
    await expect(standby.opened).rejects.toMatchObject({ code });
    expect(standby.warmth).toEqual([true, false]);
  });

  it.each(BREAKS)('is refused at the takeover, and releases the folder: %s', async (_, code, next, write) => {
    const { writer, standby, options } = await start({ next });
    await standby.whenWarm();
    standby.isBlind = true;
    await standby.whenWarm();
    await write(writer);
    await writer.close();
    await expect(standby.takeOver()).rejects.toMatchObject({ code });
    expect((await openTasks(release, options)).head).toBe(writer.head);
  });

  it("reports a reference with existing: 'report' once, and stays warm", async () => {
    const { writer, standby } = await start({ next: referring('report') });
    await standby.whenWarm();
    await removeUser(writer);
    await standby.whenWarm();
    await orphan(writer);
    await writer.close();
    await standby.takeOver();
    expect(standby.errors).toMatchObject([{ reason: 'ReferenceViolation' }]);
    expect(standby.warmth).toEqual([true]);
  });
});

it('a standby is not warm while the newest snapshot is damaged, and then opens cold', async () => {
  const options = { dir: testFolder(), fsync: 'never' } as const;
  const writer = await filledTasks(release, options);
  const [[, name]] = snapshotsIn(readdirSync(options.dir)) as [[number, string]];
  writeFileSync(join(options.dir, name), readFileSync(join(options.dir, name)).subarray(0, -20));
  const standby = new TestStandby<TaskStore>(release, options);
  await eventually(() => expect(standby.sources.length).toBeGreaterThan(1));
  expect(standby.states).toEqual([{ isWarm: false, reason: expect.stringContaining(name) as unknown }]);
  await writer.close();
  expect((await standby.takeOver()).stateHash()).toBe(writer.stateHash());
  expect(snapshotsIn(readdirSync(options.dir))).toEqual([]);
});

function removeUser(old: TaskStore): Promise<unknown> {
  return old.transact((tx) => tx.users.delete(3));
}

/** Writes until the first file of the log is deleted. */
async function compact(old: TaskStore, dir: string): Promise<void> {
  do {
    await writeTasks(old);
    await old.saveSnapshot();
  } while (segmentsIn(readdirSync(dir))[0]![0] === 1);
}
