import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { MemoirError, openStore, projection, readAt, table, timeline } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { TestRandom } from '../../../support/random/test-random.js';

function inFolder(): LogPlan {
  return fileLog({ dir: testFolder() });
}

function inDatabase(): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
}

const Item = t.strict({ id: t.number, n: t.number });
type Item = t.TypeOf<typeof Item>;
const items = table(Item, { primaryKey: 'id' });
const IDS = [0, 1, 2, 3];

/** A projection that copies the items, typed as in the first release. */
function copyWith(version: number, row: t.Mixed, convert: (item: Item) => object | undefined) {
  return projection({
    name: 'copy',
    version,
    from: 'rows',
    sources: { items },
    tables: { copy: table(row as typeof Item, { primaryKey: 'id' }) },
    on: {
      changes: {
        items(tx, { before, after }) {
          const copy = after && convert(after);
          const { id } = after ?? before;
          if (copy !== undefined) tx.copy.put(copy as Item);
          else if (tx.copy.has(id)) tx.copy.delete(id);
        },
      },
    },
  });
}

const Longer = t.strict({ id: t.number, n: t.number, x: t.number });
const Optional = t.exact(t.intersection([Item.type, t.partial({ x: t.number })]));
const RELEASES = {
  first: [copyWith(1, Item, (item) => item)],
  newFold: [copyWith(2, Item, ({ id, n }) => ({ id, n: -n }))],
  newField: [copyWith(3, Longer, (item) => ({ ...item, x: 1 }))],
  newFieldAndFewerRows: [copyWith(4, Longer, (item) => (item.id % 2 === 0 ? { ...item, x: 1 } : undefined))],
  newType: [copyWith(5, t.strict({ id: t.number, n: t.string }), ({ id, n }) => ({ id, n: String(n) }))],
  removedField: [copyWith(6, t.strict({ id: t.number }), ({ id }) => ({ id }))],
  optionalField: [copyWith(7, Optional, (item) => ({ ...item, x: item.n }))],
  noProjection: [],
};
type Release = keyof typeof RELEASES;
const FIELDS: Partial<Record<Release, readonly string[]>> = {
  newField: ['id', 'n', 'x'],
  newFieldAndFewerRows: ['id', 'n', 'x'],
  optionalField: ['id', 'n', 'x'],
  removedField: ['id'],
};
const OTHERS = Object.keys(RELEASES).slice(1) as Release[];

interface Options {
  readonly onError?: (error: unknown) => void;
  readonly keep?: { readonly batches: number };
}

function open(log: LogPlan, release: Release, options: Options = {}) {
  const projections = RELEASES[release] as typeof RELEASES.first;
  return openStore({
    tables: { items },
    projections,
    log,
    retain: 'all',
    keep: { batches: 2 },
    onError() {},
    ...options,
  });
}
type Store = Awaited<ReturnType<typeof open>>;
type View = Pick<ReturnType<Store['now']>, 'items' | 'copy'>;

const REFUSED = 'refused';

function copyIn(db: View): readonly Item[] | typeof REFUSED {
  try {
    return [...db.copy.scan()];
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'ProjectionStale') return REFUSED;
    throw error;
  }
}

/** What the writer of each offset has read there. */
type States = { readonly items: readonly Item[]; readonly copy: ReturnType<typeof copyIn> }[];

/** Runs a release, and adds its states. @param snapshots the probability of a snapshot after each batch */
async function run(store: Store, release: Release, states: States, random: TestRandom, snapshots: number) {
  for (let left = 5; left >= 0; left--) {
    states[store.head] ??= store.read((db) => ({
      items: [...db.items.scan()],
      copy: release === 'noProjection' ? REFUSED : copyIn(db),
    }));
    if (store.head > 0 && random.bool(snapshots)) await store.saveSnapshot();
    const id = random.pick(IDS);
    const isDeleted = store.read((db) => db.items.has(id)) && random.bool(0.6);
    if (left > 0)
      await store.transact((tx) => void (isDeleted ? tx.items.delete(id) : tx.items.put({ id, n: states.length })));
  }
}

/** Recorded rows without the fields that a release lacks. */
function seenBy(release: Release, rows: ReturnType<typeof copyIn>): unknown {
  const isDefined = ([name]: [string, unknown]): boolean => (FIELDS[release] ?? ['id', 'n']).includes(name);
  return rows === REFUSED ? rows : rows.map((row) => Object.fromEntries(Object.entries(row).filter(isDefined)));
}

/** Reads all states in every way, and returns the offsets at which the projection was refused. */
async function readAll(store: Store, states: States, random: TestRandom, release: Release = 'first') {
  const refused = new Set<number>();
  const check = (how: string, offset: number, copy: ReturnType<typeof copyIn>): void => {
    if (copy === REFUSED) refused.add(offset);
    else expect(copy, `${how} at ${offset} under ${release}`).toEqual(seenBy(release, states[offset]!.copy));
  };
  const checkView = (how: string, offset: number, db: View): void => {
    expect([...db.items.scan()]).toEqual(states[offset]!.items);
    check(how, offset, copyIn(db));
  };
  const byKey = (db: View) => copyIn({ copy: { scan: () => IDS.flatMap((id) => db.copy.get(id) ?? []) } } as never);
  const shuffled = states.map((_, offset) => ({ offset, rank: random.below(100) })).sort((a, b) => a.rank - b.rank);
  for (const { offset } of shuffled) check('get', offset, await readAt(store, offset, byKey));
  for (const { offset } of shuffled) {
    check('scan', offset, await readAt(store, offset, copyIn));
    using view = await store.asOfAsync(offset);
    checkView('asOf', offset, view);
  }
  for (const range of [{ from: 1 }, { from: store.head, to: 1 }])
    for await (const { batch, view } of store.stepsAsync(range)) checkView('steps', batch.offset, view);
  for (const query of [copyIn, byKey]) {
    const points = new Map<number, ReturnType<typeof copyIn>>();
    await timeline(store, query, { from: 1, to: store.head }).forEach(({ offset, value }) => points.set(offset, value));
    for (let offset = 1, value = points.get(1)!; offset <= store.head; offset++)
      check('timeline', offset, (value = points.get(offset) ?? value));
  }
  for (const { offset } of shuffled.slice(0, release === 'first' ? 4 : 0)) {
    using forked = await store.fork({ at: offset });
    // A fork rebuilds a projection that is refused.
    if (forked.head > offset) expect(forked.read(copyIn)).toEqual(states[offset]!.items);
    else checkView('fork', offset, forked.now());
    const earlier = random.below(offset + 1);
    check('past of a fork', earlier, await readAt(forked, earlier, copyIn));
  }
  return refused;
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

  it('is refused if the log does not show whether a release has started from an empty table', async () => {
    const log = newLog();
    const releases = ['newField', 'first', 'newField', 'first'] as const;
    const ends: number[] = [];
    for (const [id, release] of releases.entries()) {
      await using store = await open(log, release);
      ends.push((await store.transact((tx) => tx.items.put({ id, n: 1 }))).offset);
      if (id === 3) await store.saveSnapshot();
    }
    await using store = await open(log, 'first');
    // The third release has only inserted the rows 1 and 2. It had row 0, unless the second one saved a snapshot.
    expect(await readAt(store, ends[2]!, copyIn)).toBe(REFUSED);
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
  ])('warns that `diff` and `history` cover a time without rows, after %j', async (releases, withoutRows) => {
    const log = newLog();
    await (await deploy(log, releases, new TestRandom(1), () => 0)).store.close();
    const warnings: unknown[] = [];
    await using store = await open(log, 'first', { keep: { batches: 100 }, onError: (error) => warnings.push(error) });
    await store.diffAsync(store.head - 5, store.head);
    await store.historyAsync('copy', 0, { from: store.head - 5 });
    await store.historyAsync('items', 0);
    expect(warnings).toEqual([]);
    await store.diffAsync(withoutRows, store.head);
    await store.historyAsync('copy', 0);
    expect(warnings).toMatchObject(['diff', 'history'].map((path) => ({ reason: 'HistoryIncomplete', path })));
  });

  it('warns that `diff` and `history` may lack changes across a rebuild that ignored the earlier rows', async () => {
    const log = newLog();
    await (await deploy(log, ['first', 'newField'], new TestRandom(1), () => 1)).store.close();
    const warnings: unknown[] = [];
    await using store = await open(log, 'first', { onError: (error) => warnings.push(error) });
    await store.diffAsync(1, 5);
    await store.historyAsync('copy', 0, { from: 1, to: 5 });
    expect(warnings).toEqual([]);
    await store.diffAsync(5, 6);
    await store.historyAsync('copy', 0);
    expect(warnings).toMatchObject(['diff', 'history'].map((path) => ({ reason: 'HistoryIncomplete', path })));
  });
});

it('still refuses a projection before its build after another process has erased a row', async () => {
  const log = inFolder();
  await using writer = (await deploy(log, ['noProjection'], new TestRandom(1), () => 0)).store;
  await writer.transact((tx) => tx.items.put({ id: 9, n: 9 }));
  await using reader = await openStore({ tables: { items }, projections: RELEASES.first, log, readOnly: true });
  await reader.waitFor((await writer.erase({ table: 'items', key: 9 })).offset);
  expect(await readAt(reader, 3, copyIn)).toBe(REFUSED);
});

it.each<[Release[], number]>([
  [['first'], 0],
  [['noProjection'], 1],
  [['first', 'noProjection'], 1],
])('after %j, a search of the log beyond `keep` warns of %i times without rows', async (releases, count) => {
  const log = inFolder();
  const warnings: unknown[] = [];
  const onError = (error: unknown) => warnings.push((error as MemoirError).path);
  const options = { tables: { items }, log, keep: { batches: 2 }, onError };
  for (const release of [...releases, 'first'] as const) {
    await using writer = await openStore({ ...options, projections: RELEASES[release] });
    for (const id of IDS) await writer.transact((tx) => tx.items.put({ id, n: writer.head }));
    if (writer.head > releases.length * IDS.length) await writer.saveSnapshot();
  }
  await using store = await openStore({ ...options, projections: RELEASES.first });
  expect(await store.firstWhere((db) => db.copy.has(9), { from: 'log' })).toBeUndefined();
  expect(warnings.filter((path) => path === 'firstWhere')).toHaveLength(count);
});
