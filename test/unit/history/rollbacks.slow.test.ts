import { describe, expect, it, vi } from 'vitest';

import { openStore, readAt, type MemoirError } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import type { LogPlan } from '../../../src/log/byte-log.js';
import { HeadStatus } from '../../../src/projections/past/head-status.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import {
  copyIn,
  IDS,
  items,
  open,
  OTHERS,
  readAll,
  REFUSED,
  RELEASES,
  run,
  type Release,
  type States,
} from '../../support/projections/changed-shapes.js';
import { TestRandom } from '../../support/random/test-random.js';

function inFolder(): LogPlan {
  return fileLog({ dir: testFolder() });
}

function inDatabase(): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
}

/** Runs the releases, and then the first one again, whose store it returns. */
async function deploy(log: LogPlan, releases: readonly Release[], random: TestRandom, snapshots: () => number) {
  const states: States = [];
  for (const release of releases) {
    await using store = await open(log, release);
    await run(store, release, states, random, snapshots());
  }
  const store = await open(log, 'first');
  await run(store, 'first', states, random, snapshots());
  return { store, states };
}

describe.each([
  ['a folder', inFolder],
  ['a shared log', inDatabase],
])('the past of a projection after a rollback, in %s', (_, newLog) => {
  const rolledBack = ['newType', 'noProjection'] as const;
  it.each(rolledBack)('has the states of the first release, before and after %s', async (release) => {
    const log = newLog();
    const random = new TestRandom(1);
    // The first release runs twice, so that its last states are nearer to the snapshot than to the empty state.
    const snapshots = [0, 0, 1, 0];
    const { store, states } = await deploy(log, ['first', 'first', release], random, () => snapshots.shift()!);
    const ownOffsets = [...states.keys()].filter((offset) => offset <= 10 || offset >= store.head - 5);
    await store.close();
    await using reopened = await open(log, 'first');
    const refused = await readAll(reopened, states, random);
    expect(ownOffsets.filter((offset) => refused.has(offset))).toEqual([]);
  });

  it.each([24])('is right or refused after random releases (seed %i)', async (seed) => {
    const log = newLog();
    const random = new TestRandom(seed);
    const releases = ['first', random.pick(OTHERS), random.pick([...OTHERS, 'first', 'first']), random.pick(OTHERS)];
    const { store, states } = await deploy(log, releases as Release[], random, () => random.pick([0, 0, 0.3]));
    await using writer = store;
    expect(await readAll(writer, states, random), releases.join()).not.toContain(writer.head);
    await writer.close();
    for (const release of new Set(releases as Release[])) {
      if (release === 'noProjection') continue;
      await using reopened = await open(log, release);
      states[reopened.head] ??= { items: states.at(-1)!.items, copy: reopened.read(copyIn) };
      await readAll(reopened, states, random, release);
    }
  });

  // Each case has the releases, the probability of snapshots in each, and the number of batches in memory.
  it.each<[Release[], number[], number]>([
    [['first', 'newField', 'first'], [0, 0, 0.5], 2],
    [['first', 'newFieldAndFewerRows', 'first', 'newFieldAndFewerRows', 'first'], [], 100],
    [['first', 'optionalField', 'first', 'optionalField'], [0, 0, 1], 2],
    [['optionalField', 'first', 'optionalField'], [], 100],
  ])('has the whole rows of every state after %j, with the snapshots %j', async (releases, snapshots, batches) => {
    const log = newLog();
    const random = new TestRandom(5);
    const states: States = [];
    for (const [i, release] of releases.entries()) {
      await using store = await open(log, release, { keep: { batches } });
      await run(store, release, states, random, snapshots[i] ?? 0);
      if (i === releases.length - 1) expect(await readAll(store, states, random, release)).toEqual(new Set());
    }
  });

  it.each<[Release, 'whole' | 'changed', unknown]>([
    ['twoNewFields', 'whole', [0, 1, 2].map((id) => ({ id, n: 1 }))],
    ['newField', 'whole', [0, 1, 2].map((id) => ({ id, n: 1 }))],
    ['twoNewFields', 'changed', REFUSED], // as version 0.10 writes it
  ])('is refused only if the log does not show from which rows %s has started (%s)', async (third, rows, expected) => {
    const log = newLog();
    const releases = ['newField', 'first', third, 'first'] as const;
    const ends: number[] = [];
    for (const [id, release] of releases.entries()) {
      using isWhole = vi.spyOn(HeadStatus.prototype, 'wasInterrupted');
      if (id === 2 && rows === 'changed') isWhole.mockReturnValue(false);
      await using store = await open(log, release);
      ends.push((await store.transact((tx) => tx.items.put({ id, n: 1 }))).offset);
      if (id === 3) await store.saveSnapshot();
    }
    await using store = await open(log, 'first');
    // The third release had row 0, unless the second one saved a snapshot. Only a whole rebuild lists that row.
    expect(await readAt(store, ends[2]!, copyIn)).toEqual(expected);
  });

  it('has the states before a release without the projection, whose snapshot mixes two tables', async () => {
    const log = newLog();
    const random = new TestRandom(5);
    const snapshots = [0, 0, 1, 0];
    const { store, states } = await deploy(log, ['first', 'optionalField', 'noProjection'], random, () =>
      snapshots.shift()!,
    );
    await store.close();
    await using writer = await open(log, 'first', { keep: { batches: 100 } });
    expect([...(await readAll(writer, states, random))].filter((offset) => offset <= 11)).toEqual([]);
  });

  it.each<[Release[], number]>([
    [['noProjection'], 3],
    [['first', 'noProjection'], 8],
  ])('refuses `history` and `diff` for a time without rows, after %j', async (releases, withoutRows) => {
    const log = newLog();
    await (await deploy(log, releases, new TestRandom(1), () => 0)).store.close();
    const warnings: unknown[] = [];
    await using store = await open(log, 'first', { keep: { batches: 100 }, onError: (error) => warnings.push(error) });
    await store.diff(store.head - 5, store.head);
    await store.history('copy', 0, { from: store.head - 5 });
    await store.history('items', 0);
    expect(warnings).toEqual([]);
    await expect(store.diff(withoutRows, store.head)).rejects.toMatchObject({ code: 'ProjectionStale' });
    await expect(store.history('copy', 0)).rejects.toMatchObject({ code: 'ProjectionStale' });
  });

  it('refuses `history` and `diff` across a rebuild that ignored the earlier rows', async () => {
    const log = newLog();
    await (await deploy(log, ['first', 'newField'], new TestRandom(1), () => 1)).store.close();
    const warnings: unknown[] = [];
    await using store = await open(log, 'first', { onError: (error) => warnings.push(error) });
    await store.diff(1, 5);
    await store.history('copy', 0, { from: 1, to: 5 });
    expect(warnings).toEqual([]);
    await expect(store.diff(5, 6)).rejects.toMatchObject({ code: 'ProjectionStale' });
    await expect(store.history('copy', 0)).rejects.toMatchObject({ code: 'ProjectionStale' });
  });
});

const projectionPast = 'recorded';

it('still refuses a projection before its build after another process has erased a row', async () => {
  const log = inFolder();
  await using writer = (await deploy(log, ['noProjection'], new TestRandom(1), () => 0)).store;
  await writer.transact((tx) => tx.items.put({ id: 9, n: 9 }));
  await using reader = await openStore({
    tables: { items },
    projections: RELEASES.first,
    projectionPast,
    log,
    readOnly: true,
  });
  await reader.waitFor((await writer.erase({ table: 'items', key: 9 })).offset);
  expect(await readAt(reader, 3, copyIn)).toBe(REFUSED);
});

it.each<[Release[], string | undefined]>([
  [['first'], undefined],
  [['noProjection'], 'ProjectionStale'],
  [['first', 'noProjection'], 'ProjectionStale'],
])('after %j, a search of the log beyond `keep` ends with %s', async (releases, code) => {
  const log = inFolder();
  const options = { tables: { items }, log, projectionPast, keep: { batches: 2 }, retain: 'all' } as const;
  for (const release of [...releases, 'first'] as const) {
    await using writer = await openStore({ ...options, projections: RELEASES[release] });
    for (const id of IDS) await writer.transact((tx) => tx.items.put({ id, n: writer.head }));
    if (writer.head > releases.length * IDS.length) await writer.saveSnapshot();
  }
  await using store = await openStore({ ...options, projections: RELEASES.first });
  const search = store.firstWhere((db) => db.copy.has(9));
  expect(await search.catch((error: MemoirError) => error.code)).toBe(code);
});
