// Projections on a log that has deleted its first batches, or cannot read them.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import {
  createStore,
  event,
  openStore,
  planRelease,
  projection,
  readAt,
  readSnapshot,
  table,
  type MemoirError,
} from 'memoir';
import { count, window } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { levelIn, stockOf, type StockRelease } from '../../../support/projections/stock.js';
import { tableIn } from '../../../support/state-machines/untyped-reads.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const Move = t.strict({ sku: t.string, qty: t.number });
const notes = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });

let warnings: unknown[];
let dir: string;
let log: () => object;
beforeEach(() => {
  dir = testFolder();
  log = () => fileLog({ dir, fsync: 'never', segmentBytes: 256 });
  warnings = [];
});

const onError = (error: unknown) => void warnings.push((error as MemoirError).reason ?? (error as MemoirError).code);
const optionsOf = (release: StockRelease, more: object) => ({
  ...stockOf(release),
  tables: { notes },
  log: log() as ReturnType<typeof fileLog>,
  retain: 'all' as const,
  onError,
  ...more,
});

async function open(release: StockRelease = {}, more: object = {}) {
  const store = await openStore(optionsOf(release, more));
  onTestFinished(() => store.close());
  return store;
}
type Store = Awaited<ReturnType<typeof open>>;

const receive = (store: Store, qty: number) => store.transact((tx) => tx.emit('Received', { sku: 'a', qty }));

/** Opens a release, receives the quantities, and returns the level. */
async function run(release: StockRelease, ...quantities: number[]) {
  await using store = await open(release);
  for (const qty of quantities) await receive(store, qty);
  return levelIn(store);
}

/** Receives 100 before the oldest snapshot, and 10 and 1 after it. Only the later batches are retained. */
async function begin(release: StockRelease = {}, more: object = {}): Promise<void> {
  await using store = await open(release, { keep: { batches: 1 }, ...more });
  const { offset } = await receive(store, 100);
  await store.saveSnapshot();
  await receive(store, 10);
  store.compact(offset + 1);
  await store.saveSnapshot();
  await receive(store, 1);
}

const headOfLog = async () => (await planRelease(optionsOf({ keepRows: true }, {}))).tried.batches;
const naming = (fields: object) => ({
  ...fields,
  message: expect.stringMatching(/`from: 'retained'`.*`keepRows: true`/),
});

/** Sums the quantities into a field. */
function sums(field: string, options: object = {}, fields = {}) {
  const { events } = stockOf();
  const rows = table(t.strict({ sku: t.string, [field]: t.number }), { primaryKey: 'sku', fields });
  const Received = (tx: object, { data }: { data: t.TypeOf<typeof Move> }) => {
    const own = tableIn(tx, 'sums') as ReturnType<typeof tableIn> & { put(row: object): unknown };
    own.put({ sku: data.sku, [field]: ((own.get(data.sku)?.[field] as number | undefined) ?? 0) + data.qty });
  };
  return projection({ name: 'sums', events, tables: { sums: rows }, on: { Received }, ...options } as never);
}
const sumIn = (db: object) => tableIn(db, 'sums').get('a');

describe.each(['a folder', 'a shared log'])('on %s without its first batches', (kind) => {
  beforeEach(() => {
    const medium = new BlockMedium();
    if (kind === 'a shared log') log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'stock' });
  });

  it('opens while the deleted batches are still stored, because no snapshot follows them', async () => {
    await using first = await open({}, { keep: { batches: 1 } });
    for (const qty of [100, 10]) await receive(first, qty);
    first.compact((await receive(first, 1)).offset);
    await receive(first, 1000);
    await first.close();
    await using store = await open();
    expect([store.retainedFrom, levelIn(store)]).toEqual([first.retainedFrom, 1111]);
  });

  describe.each([false, true])('a projection (pipeline: %s)', (isPipeline) => {
    beforeEach(() => begin({ isPipeline }));

    it('opens without a warning if it is unchanged', async () => {
      await using store = await open({ isPipeline });
      expect([store.retainedFrom, levelIn(store), warnings]).toEqual([2, 111, []]);
    });

    it.each([
      ['a changed fold', { factor: 2 }, { code: 'ProjectionStale', reason: 'FoldChanged' }],
      ['a raised version', { version: 2 }, { code: 'OffsetCompacted' }],
    ])('is refused with %s, before anything is written, as the plan says', async (_, change, error) => {
      const head = await headOfLog();
      const plan = await planRelease(optionsOf({ isPipeline, ...change }, {}));
      expect(plan.problems).toEqual([expect.stringContaining("`from: 'retained'`")]);
      for (const rebuild of ['blocking', 'online'])
        await expect(open({ isPipeline, ...change }, { rebuild })).rejects.toMatchObject(naming(error));
      expect([await headOfLog(), await run({ isPipeline }, 1)]).toEqual([head, 112]);
    });

    it.each([
      [{ factor: 2 }, 'blocking'],
      [{ factor: 2 }, 'online'],
      [{ factor: 2, version: 2 }, 'blocking'],
      [{ factor: 2, version: 2 }, 'online'],
    ])("is built from the oldest snapshot with from: 'retained', %j and %s rebuilds", async (change, rebuild) => {
      const release = { isPipeline, from: 'retained', ...change } as const;
      expect((await planRelease(optionsOf(release, {}))).problems).toEqual([]);
      await using store = await open(release, { rebuild });
      await receive(store, 1000);
      await store.waitForRebuilds();
      expect(levelIn(store)).toBe(100 + 2 * 1011);
      const { head } = store;
      await store.close();
      await using again = await open(release);
      expect([again.head, levelIn(again)]).toEqual([head, 100 + 2 * 1011]);
    });
  });

  it("a rollback with from: 'retained' builds the old rows again, although no input has come", async () => {
    await begin();
    expect([await run({ from: 'retained', factor: 2 }), await run({ from: 'retained' })]).toEqual([122, 111]);
  });

  it('a rollback that lacks an event type accepts the rows of a build that has folded such an event', async () => {
    await begin();
    await using newer = await open({ restocks: true });
    await newer.transact((tx) => tx.emit('Restocked' as never, { sku: 'a', qty: 1000 } as never));
    await newer.close();
    const release = { from: 'retained', factor: 2 } as const;
    expect([await run({ ...release, restocks: true }, 1), await run(release)]).toEqual([2124, 2124]);
  });

  it('keepRows accepts a changed fold, and can be removed again', async () => {
    await begin();
    expect(await run({ factor: 2, keepRows: true }, 1)).toBe(113);
    for (const level of [115, 117]) expect(await run({ factor: 2 }, 1)).toBe(level);
    await expect(run({ factor: 3 })).rejects.toMatchObject({ reason: 'FoldChanged' });
  });

  it("a new projection needs from: 'retained', and starts at the snapshot without rows", async () => {
    await begin();
    const { projections, events } = stockOf();
    const adding = (one: object) => open({}, { projections: [...projections, one] });
    await expect(adding(sums('qty'))).rejects.toMatchObject(naming({ code: 'OffsetCompacted', projection: 'sums' }));
    const days = window({
      name: 'days',
      of: { Received: events.Received },
      every: 2 ** 50,
      from: 'retained',
      measures: { n: count() },
    });
    for (let left = 2; left > 0; left--) {
      await using store = await open({}, { projections: [...projections, sums('qty', { from: 'retained' }), days] });
      expect(store.read((db) => [sumIn(db), [...tableIn(db, 'days').scan()][0]])).toMatchObject([
        { qty: 11 },
        { n: 2 },
      ]);
    }
    expect(warnings).toEqual([]);
  });

  it('a new projection reads its sources as they were at each retained batch', async () => {
    await using first = await open();
    await first.transact((tx) => tx.notes.put({ id: 'a', text: 'old' }));
    await first.close();
    await begin();
    await using second = await open();
    await second.transact((tx) => tx.notes.put({ id: 'a', text: 'new' }));
    await second.transact((tx) => tx.emit('Received', { sku: 'a', qty: 0 }));
    await second.close();
    const { projections, events } = stockOf();
    const noted = projection({
      name: 'noted',
      from: 'retained',
      events,
      sources: { notes },
      tables: { noted: notes },
      on: { Received: (tx, { data }) => void tx.noted.put({ id: `${data.qty}`, text: tx.notes.get('a')!.text }) },
    });
    await using store = await open({}, { projections: [...projections, noted] });
    expect(Array.from(tableIn(store.now(), 'noted').scan(), ({ text }) => text)).toEqual(['new', 'old', 'old']);
  });

  it('a renamed field costs nothing, and the retained past stays readable', async () => {
    await begin({}, { projections: [sums('qty')] });
    for (let left = 2; left > 0; left--) {
      await using store = await open({}, { projections: [sums('total', {}, { total: { aliases: ['qty'] } })] });
      expect(await readAt(store, 2, sumIn)).toEqual({ sku: 'a', total: 110 });
      await receive(store, 0);
    }
    expect(warnings).toEqual([]);
  });

  it("a table that no longer fits starts without rows with from: 'retained'", async () => {
    await begin({}, { projections: [sums('qty')] });
    const projections = [sums('total', { version: 2, from: 'retained' })];
    for (let left = 2; left > 0; left--) {
      await using store = await open({}, { projections });
      expect(store.read(sumIn)).toEqual({ sku: 'a', total: 11 });
    }
  });

  it('a new default of the input is accepted without a warning if the rows stay the same', async () => {
    await begin();
    const Received = event(t.strict({ sku: t.string, qty: t.number, by: t.string }), {
      fields: { by: { default: '' } },
    });
    const release = (factor: number) => ({
      events: { Received },
      projections: [
        projection({
          name: 'levels',
          events: { Received },
          tables: { levels: table(Move, { primaryKey: 'sku' }) },
          on: {
            Received: (tx, { data }) =>
              void tx.levels.put({ sku: 'a', qty: (tx.levels.get('a')?.qty ?? 0) + factor * data.qty }),
          },
        }),
        stockOf().projections[1],
      ],
    });
    await expect(open({}, release(2))).rejects.toMatchObject({ reason: 'FoldChanged' });
    await using store = await open({}, release(1));
    expect([await readAt(store, 2, (db) => tableIn(db, 'levels').get('a')), warnings]).toMatchObject([
      { qty: 110 },
      [],
    ]);
    await store.close();
    await expect(open({}, release(2))).rejects.toMatchObject({ reason: 'FoldChanged' });
  });

  it("a read-only store computes its own rows with from: 'retained', and is refused without it", async () => {
    await begin();
    const writer = await open();
    await expect(open({ factor: 2 }, { readOnly: true })).rejects.toMatchObject({ reason: 'FoldChanged' });
    const projections = [stockOf({ factor: 2, from: 'retained' }).projections[0]];
    const reader = await open({}, { projections, readOnly: true });
    await reader.waitFor((await receive(writer, 1000)).offset);
    expect([tableIn(reader.now(), 'levels').get('a'), levelIn(writer)]).toMatchObject([{ qty: 2122 }, 1111]);
  });

  it('a changed reader is refused although the release also rebuilds its source', async () => {
    const release = (version: number, factor: number) => {
      const [levels] = stockOf({ from: 'retained', version }).projections;
      const moves = projection({
        name: 'moves',
        sources: levels.tables,
        tables: { moves: table(Move, { primaryKey: 'sku' }) },
        on: {
          changes: { levels: (tx) => void tx.moves.put({ sku: 'a', qty: (tx.moves.get('a')?.qty ?? 0) + factor }) },
        },
      });
      return { projections: [levels, moves] };
    };
    await begin({}, release(1, 1));
    await expect(open({}, release(2, 2))).rejects.toMatchObject({ reason: 'FoldChanged', projection: 'moves' });
    await (await open({}, release(1, 1))).close();
    await (await open({}, release(2, 1))).close();
    expect(warnings).toContain('ReaderNotRebuilt');
  });

  it('a reader that comes after the correction of its source folds the corrected rows', async () => {
    await begin({ factor: 100 });
    const [levels] = stockOf({ from: 'retained' }).projections;
    const peak = projection({
      name: 'peak',
      from: 'retained',
      sources: levels.tables,
      tables: { peak: table(Move, { primaryKey: 'sku' }) },
      on: {
        changes: {
          levels: (tx, { after }) =>
            void tx.peak.put({ sku: 'a', qty: Math.max(after!.qty, tx.peak.get('a')?.qty ?? 0) }),
        },
      },
    });
    const peakIn = (db: object) => tableIn(db, 'peak').get('a');
    await using corrected = await open({}, { projections: [levels] });
    using inBackground = await corrected.project(peak);
    expect(inBackground.read(peakIn)).toMatchObject({ qty: 10_011 });
    await corrected.close();
    for (let left = 2; left > 0; left--) {
      await using store = await open({}, { projections: [levels, peak] });
      expect(store.read(peakIn)).toMatchObject({ qty: 10_011 });
    }
  });

  describe('a reader that adds up the level at each event', () => {
    const chain = (release: StockRelease = {}, options = {}) => {
      const { projections, events } = stockOf(release);
      const [levels] = projections;
      const Received = (tx: object): void => {
        const own = tableIn(tx, 'sums') as ReturnType<typeof tableIn> & { put(row: object): unknown };
        own.put({ sku: 'a', qty: Number(own.get('a')?.['qty'] ?? 0) + Number(tableIn(tx, 'levels').get('a')!['qty']) });
      };
      const tables = { sums: table(Move, { primaryKey: 'sku' }) };
      const reader = { name: 'sums', events, sources: levels.tables, tables, on: { Received }, ...options };
      return [levels, projection(reader as never)];
    };
    const retained = { from: 'retained' } as const;

    it.each(['blocking', 'online'])('is corrected with its source by a %s rebuild', async (rebuild) => {
      await begin({}, { projections: chain(retained, retained) });
      const projections = chain({ ...retained, factor: 2, version: 2 }, retained);
      await using store = await open({}, { projections, rebuild });
      await store.waitForRebuilds();
      expect(store.read(sumIn)).toMatchObject({ qty: 100 + 120 + 122 });
    });

    it.each(['blocking', 'online'])('returns with its source, by a %s rebuild, as the plan says', async (rebuild) => {
      await begin({}, { projections: chain() });
      await using without = await open({}, { projections: [] });
      for (const qty of [1000, 1000]) await receive(without, qty);
      await without.saveSnapshot();
      await without.close();
      if (kind === 'a folder')
        expect((await planRelease(optionsOf({}, { projections: chain() }))).problems).toEqual([]);
      for (let left = 2; left > 0; left--) {
        await using store = await open({}, { projections: chain(), rebuild });
        await store.waitForRebuilds();
        expect(store.read(sumIn)).toMatchObject({ qty: 100 + 110 + 111 + 1111 + 2111 });
      }
    });

    it.each([
      [{}, false],
      [retained, true],
    ])('is added after the correction of a source that then has %j (read-only: %s)', async (source, readOnly) => {
      await begin({}, { projections: chain().slice(0, 1) });
      await (await open({}, { projections: chain({ ...retained, factor: 2 }).slice(0, 1) })).close();
      await using store = await open({}, { projections: chain({ ...source, factor: 2 }, retained), readOnly });
      expect(store.read(sumIn)).toMatchObject({ qty: 120 + 122 });
    });
  });

  it.each([{ factor: 2 }, { version: 2 }])('the plan of %j says what a rollback needs', async (change) => {
    await begin();
    const plan = (release: StockRelease) => planRelease(optionsOf({ from: 'retained', ...release }, {}));
    const { goingBack, changes } = await plan(change);
    expect([goingBack, (await plan({})).goingBack]).toEqual(['limited', 'safe']);
    expect(changes).toContainEqual(expect.objectContaining({ note: expect.stringContaining("`from: 'retained'`") }));
  });

  it('the plan accepts a projection that returns, and continues from its last state', async () => {
    await begin({}, { projections: [sums('qty')] });
    await using without = await open({}, { projections: [] });
    for (const qty of [1000, 0, 0]) await receive(without, qty);
    await without.close();
    expect((await planRelease(optionsOf({}, { projections: [sums('qty')] }))).problems).toEqual([]);
    await using store = await open({}, { projections: [sums('qty')] });
    expect(store.read(sumIn)).toMatchObject({ qty: 1111 });
  });

  it('a projection from rows is repaired, and repaired back by a rollback that no input precedes', async () => {
    const release = (factor: number) => ({
      projections: [
        projection({
          name: 'lengths',
          from: 'rows',
          sources: { notes },
          tables: { lengths: table(Move, { primaryKey: 'sku' }) },
          on: {
            changes: {
              notes: (tx, { key, after }) => void tx.lengths.put({ sku: key, qty: factor * after!.text.length }),
            },
          },
        }),
      ],
    });
    await begin({}, release(1));
    await using old = await open({}, release(1));
    await old.transact((tx) => tx.notes.put({ id: 'a', text: 'abc' }));
    await old.close();
    for (const factor of [2, 1, 1]) {
      await using store = await open({}, release(factor));
      expect(tableIn(store.now(), 'lengths').get('a')).toMatchObject({ qty: 3 * factor });
    }
  });
});

it('finds a changed fold after an erasure, and builds across an erasure that has spared its rows', async () => {
  await begin();
  await using store = await open();
  await store.transact((tx) => tx.notes.put({ id: 'ada@example.org', text: '' }));
  await eraseAsAdvised(store, { table: 'notes', key: 'ada@example.org' });
  await receive(store, 1000);
  await store.close();
  expect(await run({})).toBe(1111);
  await expect(run({ factor: 2 })).rejects.toMatchObject({ reason: 'FoldChanged' });
  expect(await run({ factor: 2, from: 'retained' })).toBe(2122);
});

it('a build does not fold deleted batches that the files still have', async () => {
  await using store = await open();
  await receive(store, 100);
  await store.saveSnapshot();
  store.compact((await receive(store, 10)).offset);
  await store.close();
  expect(readdirSync(dir).filter((name) => name.startsWith('log-'))).toHaveLength(2);
  await expect(run({ factor: 2 })).rejects.toMatchObject({ reason: 'FoldChanged' });
  await expect(run({ version: 2 })).rejects.toMatchObject({ code: 'OffsetCompacted' });
  expect(await run({ factor: 2, from: 'retained' })).toBe(120);
});

describe('damage in a batch before an intact snapshot', () => {
  beforeEach(async () => {
    await using store = await open({}, { keep: { batches: 1 } });
    await store.transact((tx) => [
      tx.emit('Received', { sku: 'a', qty: 100 }),
      tx.notes.put({ id: '<damaged>', text: 'x'.repeat(500) }),
    ]);
    for (const qty of [10, 1]) {
      await store.saveSnapshot();
      await receive(store, qty);
    }
    await store.close();
    const file = join(
      dir,
      readdirSync(dir).find((name) => name.startsWith('log-'))!,
    );
    const bytes = readFileSync(file);
    bytes[bytes.indexOf('<damaged>')]! ^= 1;
    writeFileSync(file, bytes);
  });
  const openDamaged = (release: StockRelease) => open(release, { keep: { batches: 1 } });

  it('is reported, and the store opens', async () => {
    await using store = await openDamaged({});
    expect([levelIn(store), new Set(warnings)]).toEqual([111, new Set(['Damaged'])]);
  });

  it('counts as deleted history for a changed fold', async () => {
    await expect(openDamaged({ factor: 2 })).rejects.toMatchObject(naming({ reason: 'FoldChanged' }));
    await using store = await openDamaged({ factor: 2, from: 'retained' });
    expect(levelIn(store)).toBe(122);
  });
});

it("a store in memory starts a projection with from: 'retained' at its snapshot, or at its oldest batch", async () => {
  const { events } = stockOf();
  using first = createStore({ events });
  first.transact((tx) => tx.emit('Received', { sku: 'a', qty: 100 }));
  const snapshot = await readSnapshot(await first.snapshot().toBytes());
  expect(() => createStore({ events, snapshot, projections: [sums('qty')] })).toThrow(/sums/);
  const retained = sums('qty', { from: 'retained' });
  using store = createStore({ events, snapshot, projections: [retained] });
  store.transact((tx) => tx.emit('Received', { sku: 'a', qty: 10 }));
  await store.rebuild(retained);
  expect(store.read(sumIn)).toMatchObject({ qty: 10 });
});

it("from: 'retained' folds the whole log while there is one", async () => {
  await run({}, 100, 10);
  expect(await run({ from: 'retained', factor: 2 })).toBe(220);
});
