// `topN` under releases whose source table has other fields.

import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { topN } from '../../../../src/entries/folds.js';
import {
  createStore,
  openStore,
  planRelease,
  readAt,
  readSnapshot,
  table,
  type MemoirError,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const Plain = z.object({ id: z.string(), points: z.number() });
const Card = Plain.extend({ note: z.string().optional(), text: z.string().optional() });

function releaseOf(row: z.ZodType, fields = {}) {
  const cards = table(row as typeof Card, { primaryKey: 'id', indexes: { byPoints: ['points'] }, fields });
  return { tables: { cards }, projections: [topN({ name: 'top', of: { cards }, index: 'byPoints', n: 3 })] as const };
}

const plain = releaseOf(Plain);
const noted = releaseOf(Card.omit({ text: true }));
const renamed = releaseOf(Card.omit({ note: true }), { text: { aliases: ['note'] } });

const open = (log: LogPlan, release: typeof plain, options = {}) =>
  openStore({ ...release, log, retain: 'all', onError() {}, ...options });
type Store = Awaited<ReturnType<typeof open>>;

const topIn = (db: Pick<ReturnType<Store['now']>, 'top'>) => Array.from(db.top.scan(), ({ row }) => row);
const ada = { id: 'ada', points: 5 };
const addNote = (store: Store) => store.transact((tx) => tx.cards.put({ ...ada, note: 'call' }));
const raise = (store: Store) => store.transact((tx) => tx.cards.update('ada', { points: 6 }));

function inDatabase(writers: 'one' | 'many'): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'cards', writers, takeoverMs: 200 });
}

const whenWriter = (store: Store) => expect.poll(() => Reflect.get(store, 'role'), { timeout: 10_000 }).toBe('writer');

/** Runs a release, and returns its top rows and its head at the start. */
async function deploy(log: LogPlan, release: typeof plain, work?: (store: Store) => Promise<unknown>, options = {}) {
  await using store = await open(log, release, options);
  if ('rebuild' in options) await store.waitForRebuilds();
  const found = { top: store.read(topIn), head: store.head };
  await work?.(store);
  return found;
}

describe.each(['blocking', 'online'])('with %s rebuilds, `topN` has the rows of its source', (rebuild) => {
  it('after a rename and its rollback, with one rebuild each', async () => {
    const log = fileLog({ dir: testFolder() });
    await deploy(log, noted, addNote);
    const afterRename = { top: [{ ...ada, text: 'call' }], head: 2 };
    expect(await deploy(log, renamed, undefined, { rebuild })).toEqual(afterRename);
    expect(await deploy(log, renamed, undefined, { rebuild })).toEqual(afterRename);
    expect(await deploy(log, noted, undefined, { rebuild })).toEqual({ top: [{ ...ada, note: 'call' }], head: 3 });
  });

  it('after the rollback of an optional field, and keeps its past', async () => {
    const log = fileLog({ dir: testFolder() });
    await deploy(log, noted, addNote);
    expect(await deploy(log, plain, raise)).toEqual({ top: [ada], head: 1 });
    await using store = await open(log, noted, { rebuild });
    expect(store.read(topIn)).toEqual([{ ...ada, points: 6, note: 'call' }]);
    expect(await readAt(store, 1, topIn)).toEqual([{ ...ada, note: 'call' }]);
  });
});

it('`topN` has a renamed field in a store that loads an older snapshot', async () => {
  const old = createStore(noted);
  old.transact((tx) => tx.cards.put({ ...ada, note: 'call' }));
  const bytes = await old.snapshot().toBytes();
  const created = createStore({ ...renamed, snapshot: await readSnapshot(bytes) });
  const restored = createStore(renamed);
  await restored.restore(bytes);
  for (const store of [created, restored]) expect(store.read(topIn)).toEqual([{ ...ada, text: 'call' }]);
});

describe('a new optional field', () => {
  it('is safe in the plan, and rebuilds nothing', async () => {
    const log = fileLog({ dir: testFolder() });
    await deploy(log, plain, (store) => store.transact((tx) => tx.cards.put(ada)));
    expect(await planRelease({ ...noted, log, retain: 'all' })).toMatchObject({
      goingBack: 'safe',
      overlapping: 'safe',
      warnings: [],
    });
    expect(await deploy(log, noted)).toEqual({ top: [ada], head: 1 });
  });

  it('rebuilds nothing in a rolling deploy', async () => {
    const log = inDatabase('one');
    await using old = await open(log, plain);
    await old.transact((tx) => tx.cards.put(ada));
    await using next = await open(log, noted);
    await raise(old);
    await old.close();
    await whenWriter(next);
    expect([next.head, await readAt(next, 1, topIn)]).toEqual([2, [ada]]);
  });

  it('lets overlapping writers answer, and the newer one restores its values', async () => {
    const log = inDatabase('many');
    await using old = await open(log, plain);
    await using next = await open(log, noted);
    await addNote(next);
    await next.waitFor((await raise(old)).offset);
    await expect.poll(() => next.read(topIn), { timeout: 10_000 }).toEqual([{ ...ada, points: 6, note: 'call' }]);
    await old.waitFor(next.head);
    expect([old.read(topIn), await readAt(next, 1, topIn)]).toEqual([
      [{ ...ada, points: 6 }],
      [{ ...ada, note: 'call' }],
    ]);
  });

  it('keeps its values for a process that loads a snapshot of the release without it', async () => {
    const log = inDatabase('one');
    await using first = await open(log, noted);
    await addNote(first);
    await using old = await open(log, plain);
    await first.close();
    await whenWriter(old);
    await using running = await open(log, noted);
    await old.transact((tx) => tx.cards.put({ id: 'bob', points: 7 }));
    await old.saveSnapshot();
    await old.close();
    await whenWriter(running);
    expect((await deploy(log, noted, undefined, { readOnly: true })).top[0]).toEqual({ ...ada, note: 'call' });
  });
});

it('two writers on both sides of a rename do not rebuild in turn', async () => {
  const log = inDatabase('many');
  await using old = await open(log, noted);
  await addNote(old);
  await using next = await open(log, renamed);
  await next.waitFor((await raise(old)).offset);
  await expect.poll(() => next.read(topIn), { timeout: 10_000 }).toEqual([{ ...ada, points: 6, text: 'call' }]);
  await next.close();
  await expect.poll(() => old.read(topIn), { timeout: 10_000 }).toEqual([{ ...ada, points: 6, note: 'call' }]);
  // Two writes, and a rebuild after each of them and after the end of the newer release.
  expect(old.head).toBe(5);
});

describe("a read-only store with a recomputed past has its source's rows in `topN`", () => {
  const required = releaseOf(Plain.extend({ note: z.string() }), { note: { default: 'none' } });
  const follow = (log: LogPlan, release: typeof plain) =>
    openStore({ ...release, log, readOnly: true, projectionPast: 'recomputed', onError() {} });

  it.each([
    ['a renamed field', noted, renamed],
    ['an optional field that the writer lacks', plain, noted],
    ['a required field that the writer lacks', plain, required],
  ])('with %s', async (_, writers, own) => {
    const log = fileLog({ dir: testFolder() });
    await deploy(log, own === required ? plain : noted, (store) =>
      store.transact((tx) => tx.cards.put(own === required ? ada : { ...ada, note: 'call' })),
    );
    await using early = await follow(log, own);
    await using writer = await open(log, writers);
    const { offset } = await raise(writer);
    await using late = await follow(log, own);
    for (const reader of [early, late]) {
      await reader.waitFor(offset);
      expect(reader.read(topIn)).toEqual(reader.read((db) => [...db.cards.scan()]));
      expect(Object.keys(reader.read(topIn)[0]!)).toHaveLength(3);
    }
  });
});

it('a process that waits to take over says that `topN` has other fields, and blames no fold', async () => {
  const log = inDatabase('one');
  const writer = await open(log, noted);
  await addNote(writer);
  const reasons: unknown[] = [];
  await using next = await open(log, renamed, { onError: ({ reason }: MemoirError) => reasons.push(reason) });
  expect(reasons).toEqual(['VersionDiffers']);
  expect(() => next.read(topIn)).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
  await writer.close();
  await whenWriter(next);
  expect([reasons, next.read(topIn)]).toEqual([['VersionDiffers'], [{ ...ada, text: 'call' }]]);
});
