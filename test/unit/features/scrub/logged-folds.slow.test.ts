// A changed fold in a log that an opening does not fold again: a long one, or one without its first batches.
import * as t from 'io-ts';
import { openStore, projection, readSnapshot, table, type MemoirError } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { CodeRecord } from '../../../../src/features/scrub/code-record.js';
import { heap } from '../../../../src/platform/runtime/heap.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { scrubbed } from '../../../support/projections/revenue.js';
import { levelIn, stockOf, type StockRelease } from '../../../support/projections/stock.js';

let warnings: unknown[];
let dir: string;
beforeEach(() => {
  dir = testFolder();
  warnings = [];
});

async function open(release: StockRelease = {}, options: object = {}) {
  const onError = (error: unknown) => void warnings.push((error as MemoirError).reason ?? error);
  const store = await openStore({ ...stockOf(release), log: fileLog({ dir, fsync: 'never' }), onError, ...options });
  onTestFinished(() => store.close());
  return store;
}
type Store = Awaited<ReturnType<typeof open>>;

const receive = (store: Store, qty: number, batches = 1) =>
  Promise.all(Array.from({ length: batches }, () => store.transact((tx) => tx.emit('Received', { sku: 'a', qty }))));

/** Opens a release, receives the quantities, and returns the level. */
async function run(release: StockRelease, ...quantities: number[]) {
  await using store = await open(release);
  for (const qty of quantities) await receive(store, qty);
  return levelIn(store);
}

function makeLogsLong(): void {
  const isShort = vi.spyOn(CodeRecord.prototype, 'isLogShort', 'get').mockReturnValue(false);
  onTestFinished(() => isShort.mockRestore());
}

/** Begins the log with a snapshot that has a level of 10, and receives 5 more. */
async function beginWithoutFirstBatches(release: StockRelease = {}): Promise<void> {
  await using first = await open(release, { log: fileLog({ dir: testFolder() }) });
  await receive(first, 10);
  await using store = await open(release, {
    snapshot: await readSnapshot(await first.snapshot().toBytes(), { codec: avro }),
  });
  await receive(store, 5);
}

describe.each([false, true])('a changed constant (pipeline: %s)', (isPipeline) => {
  it('is repaired before a long log opens', async () => {
    await run({ isPipeline }, 10, 5);
    makeLogsLong();
    expect([await run({ isPipeline, factor: 2 }), warnings]).toEqual([30, ['ProjectionRepaired']]);
    await run({ isPipeline, factor: 2 }, 1);
    await using again = await open({ isPipeline, factor: 2 });
    expect(again.stats().scrub).toMatchObject([{ state: 'pending' }, { state: 'pending' }]);
  });

  it('is refused without the first batches, until the change is undone', async () => {
    await beginWithoutFirstBatches({ isPipeline });
    await using changed = await open({ isPipeline, factor: 2 });
    expect(() => changed.now().levels.get('a')).toThrow(/batch 2.*`keepRows: true`/);
    await expect(changed.transact((tx) => tx.levels.size)).rejects.toMatchObject({ reason: 'FoldChanged' });
    await expect(receive(changed, 1)).rejects.toMatchObject({ reason: 'FoldChanged' });
    await changed.close();
    expect([warnings, await run({ isPipeline })]).toEqual([['FoldChanged'], 15]);
  });
});

describe('a changed fold that cannot be repaired', () => {
  /** Receives 10 and 5, and then prevents repairs. */
  async function beginWithoutRoom(): Promise<void> {
    await run({}, 10, 5);
    const hasRoom = vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
    onTestFinished(() => hasRoom.mockRestore());
  }

  it('stays refused when the newest inputs are all its own', async () => {
    await beginWithoutRoom();
    await using changed = await open({ factor: 2 });
    await receive(changed, 1, 1100);
    await changed.close();
    expect([await run({ factor: 2 }), await run({})]).toEqual(['FoldChanged', 'FoldChanged']);
  });

  it('is accepted again by the folds that agree with all batches since the difference', async () => {
    await beginWithoutRoom();
    await using changed = await open({ factor: 2 });
    await receive(changed, 0, 1100);
    await changed.close();
    expect([await run({ factor: 2 }), await run({}, 1), await run({})]).toEqual(['FoldChanged', 16, 16]);
    await using store = await open();
    const { sequences } = await store.batch(store.head);
    expect(sequences).toEqual({ 'memoir.dependency.mixed.levels': 0 });
  });

  it('can be read with keepRows, and also when that option is removed later', async () => {
    await beginWithoutFirstBatches();
    expect(await run({ factor: 2 })).toBe('FoldChanged');
    expect(await run({ factor: 2, keepRows: true }, 1, 1)).toBe(19);
    for (const level of [21, 23]) expect(await run({ factor: 2 }, 1)).toBe(level);
    expect(await run({ factor: 3 })).toBe('FoldChanged');
  });

  it('is found in the background if only older batches show it', async () => {
    await beginWithoutFirstBatches();
    await using old = await open();
    await receive(old, 0, 1100);
    await old.close();
    await using changed = await open({ factor: 2 });
    expect(levelIn(changed)).toBe(15);
    await expect.poll(() => levelIn(changed)).toBe('FoldChanged');
  });

  it('is refused while the heap has no room for a copy', async () => {
    await run({}, 10, 5);
    const hasRoom = vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
    onTestFinished(() => hasRoom.mockRestore());
    expect([await run({}), await run({ factor: 2 }, 1)]).toEqual([15, 'FoldChanged']);
    await expect(run({ version: 2 })).rejects.toMatchObject({ code: 'ProjectionStale', reason: 'RebuildFailed' });
    hasRoom.mockRestore();
    expect(await run({ factor: 2 })).toBe(32);
  });

  it('is not mistaken for an unchanged one that an earlier batch would fail in', async () => {
    const withIndex = (unique: boolean) => {
      const levels = table(t.strict({ sku: t.string, qty: t.number }), {
        primaryKey: 'sku',
        indexes: { byQty: { on: ['qty'], unique } },
      });
      const { events } = stockOf();
      return {
        projections: [
          projection({
            name: 'levels',
            events,
            tables: { levels },
            on: { Received: (tx, { data }) => void tx.levels.put(data) },
          }),
        ],
      };
    };
    await using old = await open({}, withIndex(false));
    for (const [sku, qty] of [
      ['a', 1],
      ['b', 1],
      ['b', 2],
    ] as const)
      await old.transact((tx) => tx.emit('Received', { sku, qty }));
    await old.close();
    await using store = await open({}, withIndex(true));
    expect(store.now().levels.size).toBe(2);
  });

  it('is not looked for with scrub: false', async () => {
    await beginWithoutFirstBatches();
    expect(levelIn(await open({ factor: 2 }, { scrub: false }))).toBe(15);
  });
});

it('repairs a projection of rows that another fold has repaired after its last input', async () => {
  const Item = t.strict({ id: t.number, qty: t.number });
  const items = table(Item, { primaryKey: 'id' });
  const openWith = async (factor: number, options: object = {}) => {
    const scaled = projection({
      name: 'scaled',
      from: 'rows',
      sources: { items },
      tables: { scaled: table(Item, { primaryKey: 'id' }) },
      on: { changes: { items: (tx, { after }) => void tx.scaled.put({ id: after!.id, qty: factor * after!.qty }) } },
    });
    const log = fileLog({ dir, fsync: 'never' });
    return openStore({ tables: { items }, projections: [scaled], log, onError: () => undefined, ...options });
  };
  await using first = await openWith(1, { log: fileLog({ dir: testFolder() }) });
  await first.transact((tx) => tx.items.insert({ id: 1, qty: 10 }));
  await using old = await openWith(1, {
    snapshot: await readSnapshot(await first.snapshot().toBytes(), { codec: avro }),
  });
  await old.transact((tx) => tx.items.insert({ id: 2, qty: 5 }));
  await old.close();
  makeLogsLong();
  for (const factor of [2, 1, 1]) {
    await using store = await openWith(factor);
    expect(store.now().scaled.get(1)?.qty).toBe(10 * factor);
  }
});

describe('two releases with different folds on one log', () => {
  function sharing(writers: 'one' | 'many') {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'stock', writers, takeoverMs: 300 });
    return (release: StockRelease) =>
      open(release, { log: log(), retain: 'all' }) as Promise<Store & { sync(): unknown }>;
  }

  it('each read their own result, or throw', async () => {
    const join = sharing('many');
    const old = await join({});
    await receive(old, 10);
    const changed = await join({ factor: 2 });
    expect(levelIn(changed)).toBe(20);
    for (const [i, writer] of [old, changed, old].entries()) {
      await receive(writer, 1);
      await Promise.all([old.sync(), changed.sync()]);
      expect([11 + i, 'FoldChanged']).toContain(levelIn(old));
      expect([22 + 2 * i, 'FoldChanged']).toContain(levelIn(changed));
    }
    await expect.poll(() => levelIn(changed)).toBe(26);
    await changed.close();
    await expect.poll(() => levelIn(old)).toBe(13);
  });

  it('refuse nothing if they are the same', async () => {
    const join = sharing('many');
    const stores = [await join({}), await join({})];
    for (const store of [...stores, ...stores]) await receive(store, 1);
    await Promise.all(stores.map((store) => store.sync()));
    expect([stores.map((store) => levelIn(store)), warnings]).toEqual([[4, 4], []]);
  });

  it('do not show the rows of the elected writer in the other', async () => {
    const join = sharing('one');
    const old = await join({});
    await receive(old, 0);
    const changed = await join({ factor: 2 });
    await scrubbed(changed);
    await receive(old, 10);
    await changed.sync();
    expect(levelIn(changed)).toBe('FoldChanged');
    await old.close();
    await expect.poll(() => levelIn(changed)).toBe(20);
  });
});

describe('a background projection from a snapshot', () => {
  it('is compared before it resolves if a fold with another text has written the snapshot', async () => {
    await using store = await open();
    await receive(store, 10);
    makeLogsLong();
    const tables = { levels: table(t.strict({ sku: t.string, qty: t.number }), { primaryKey: 'sku' }) };
    const common = { name: 'copy', events: stockOf().events, tables };
    const first = projection({ ...common, on: { Received: (tx, { data }) => void tx.levels.put(data) } });
    const withFactor = (factor: number) =>
      projection({
        ...common,
        on: { Received: (tx, { data }) => void tx.levels.put({ ...data, qty: factor * data.qty }) },
      });
    using old = await store.project(first);
    const snapshot = await readSnapshot(await old.snapshot().toBytes(), { codec: avro });
    using minified = await store.project(withFactor(1), { snapshot });
    using changed = await store.project(withFactor(2), { snapshot });
    expect([minified, changed].map((one) => one.now().levels.get('a')?.qty)).toEqual([10, 20]);
    expect(warnings).toEqual(['ProjectionRepaired']);
  });
});
