import * as t from 'io-ts';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';

import { openStore, table, type DurableStore } from '../../../../src/entries/index.js';
import { FORK_LINK } from '../../../../src/corrections/merge/fork-link.js';
import { offsetsIn, type FoundBatches, type OffsetRange } from '../../../../src/log/history/archive.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { runSteps } from '../../../../src/platform/async/steps.js';
import { platform } from '../../../../src/platform/platform.js';
import { TimeSlice } from '../../../../src/platform/scheduling/time-slices.js';
import type { FullParts } from '../../../../src/store/full-parts.js';
import { internalsOf } from '../../../../src/store/internals.js';
import { idle } from '../../../support/async/background-work.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { useSmallRuns } from '../../../support/logs/small-runs.js';
import { LedgerFolder } from '../../../support/stores/ledger.js';

const row = t.strict({ id: t.number, n: t.number });
const plain = table(row, { primaryKey: 'id' });
const tables = { busy: plain, rare: plain, rarer: plain };
type Store = DurableStore<typeof tables>;

const HEAD = 300;
const ALL = { from: 1, to: HEAD };
const OPTIONS = { tables, keep: { batches: 5 }, retain: 'all' } as const;
const multiples = (step: number, range: OffsetRange = ALL) => [...offsetsIn(range)].filter((n) => n % step === 0);
const pacer = () => new TimeSlice(platform);

beforeEach(useSmallRuns);

/** Each batch changes the row 0 of `busy`, each 20th changes `rare`, and each 50th `rarer`. */
async function fill(store: Pick<Store, 'head' | 'transact'>, head = HEAD): Promise<void> {
  for (let n = store.head + 1; n <= head; n++) {
    await store.transact((tx) => {
      if (n % 20 === 0) tx.rare.put({ id: n, n });
      tx.busy.put({ id: 0, n });
      if (n % 50 === 0) tx.rarer.put({ id: -n, n });
    });
    if (n % 25 === 0) await idle();
  }
}

async function linkOf(store: Store) {
  const fork = await store.fork();
  onTestFinished(() => fork.close());
  return internalsOf(fork)[FORK_LINK]!;
}

const partsOf = async (store: Store) => (await linkOf(store)).parent;

const ofTables = ({ retained }: FullParts, names: string[], range = ALL) =>
  runSteps(retained.archive!.batchesOfTables(names, range, pacer()));

const offsetsOf = async (...args: Parameters<typeof ofTables>) => (await ofTables(...args))?.offsets;

const firstOfRow = async ({ retained }: FullParts, from: number, limit: number, to = HEAD) =>
  (await runSteps(retained.archive!.batchesOfRow('busy', [0], { from, to, limit }, pacer())))?.offsets;

async function read({ retained }: FullParts, found: FoundBatches | undefined): Promise<number[]> {
  const reader = retained.reader(pacer(), found!.reader);
  const offsets: number[] = [];
  for (const offset of found!.offsets) offsets.push((await runSteps(reader.at(offset))).offset);
  return offsets;
}

class Folder extends LedgerFolder {
  store = (options = {}): Promise<Store> => this.open({ ...OPTIONS, ...options }, { segmentBytes: 8000 }) as never;

  get indexes() {
    return this.files('index').map((path) => this.disk.bytesOf(path));
  }

  damage(): void {
    for (const path of this.files('index')) for (let byte = -300; byte < -8; byte += 50) this.flip(path, byte);
  }

  /** Removes the trailers. */
  outdate(): void {
    for (const path of this.files('index')) this.disk.replaceFile(path, this.disk.bytesOf(path).slice(0, -8));
  }
}

class Shared extends BlockMedium {
  readonly errors: unknown[] = [];

  async store(options = {}): Promise<Store> {
    const log = sharedLog(() => Promise.resolve(this.openErasable()), { name: 'test', writers: 'many' });
    const store = await openStore({ ...OPTIONS, log, onError: (error) => this.errors.push(error), ...options });
    onTestFinished(() => store.close());
    return store;
  }

  namesWith(part: string): string[] {
    return [...this.values.keys()].filter((name) => name.includes(part));
  }

  damage(): void {
    this.values.get(this.namesWith('/tables-1/pages/').at(-1)!)!.fill(1);
  }

  outdate(): void {
    for (const name of this.namesWith('/tables-1/')) this.values.delete(name);
  }
}

/** Writes the batches, and their indexes. */
async function written<L extends Folder | Shared>(log: L): Promise<L> {
  const store = await log.store();
  await fill(store);
  await store.saveSnapshot();
  const parts = await partsOf(store);
  await expect.poll(() => offsetsOf(parts, ['rare']), { interval: 2 }).toBeDefined();
  await idle();
  await store.close();
  return log;
}

describe.each([
  ['a folder', () => written(new Folder())],
  ['a shared log', () => written(new Shared())],
])('the index of %s', (_, create) => {
  it('finds the batches that changed given tables in any offset range, unless most batches did', async () => {
    const parts = await partsOf(await (await create()).store({ readOnly: true }));
    for (const range of [ALL, { from: 20, to: 100 }, { from: 21, to: 99 }, { from: 190, to: HEAD }])
      expect(await read(parts, await ofTables(parts, ['rare'], range))).toEqual(multiples(20, range));
    const both = [...offsetsIn(ALL)].filter((n) => n % 20 === 0 || n % 50 === 0);
    expect(await offsetsOf(parts, ['rarer', 'rare'])).toEqual(both);
    expect(await offsetsOf(parts, ['unknown'])).toEqual([]);
    expect(await offsetsOf(parts, ['rare', 'busy'])).toBeUndefined();
  });

  it('finds the first changes of a row after any offset', async () => {
    const parts = await partsOf(await (await create()).store());
    for (let from = 1; from < HEAD - 10; from++) {
      const limit = from % 7 === 0 ? 70 : 1;
      const to = Math.min(HEAD, from + limit - 1);
      expect(await firstOfRow(parts, from, limit)).toEqual([...offsetsIn({ from, to })]);
    }
  });

  it('finds the batches of tables that were later renamed and merged', async () => {
    const merged = { busy: plain, both: table(row, { primaryKey: 'id', aliases: ['rare', 'rarer'] }) };
    const store = await (await create()).store({ tables: merged });
    await (store as unknown as DurableStore<typeof merged>).transact((tx) => tx.both.put({ id: 1, n: 1 }));
    const offsets = await offsetsOf(await partsOf(store), ['both'], { from: 230, to: store.head });
    expect(offsets).toEqual([240, 250, 260, 280, 300, store.head]);
  });

  it('still finds batches by table after index damage, and after an erasure', async () => {
    const log = await create();
    log.damage();
    const store = await log.store();
    const parts = await partsOf(store);
    await expect.poll(() => offsetsOf(parts, ['rare'])).toEqual(multiples(20));
    await store.erase({ table: 'rare', key: 40 }, { fields: { n: 0 } });
    await expect.poll(() => offsetsOf(parts, ['rare'])).toEqual(multiples(20));
    expect(log.errors).toEqual([]);
  });

  it('supports only lookups by row if it predates lookups by table, until a writer updates it', async () => {
    const log = await create();
    log.outdate();
    const reader = await partsOf(await log.store({ readOnly: true }));
    expect([await offsetsOf(reader, ['rare']), await firstOfRow(reader, 7, 2)]).toEqual([undefined, [7, 8]]);
    await log.store();
    await expect.poll(() => offsetsOf(reader, ['rare'])).toEqual(multiples(20));
    expect(log.errors).toEqual([]);
  });

  it("works for a fork, and treats each of the fork's own batches as a possible match", async () => {
    using fork = await (await (await create()).store()).fork({ at: 198 });
    await fill(fork as never, 202);
    const { parts } = internalsOf(fork)[FORK_LINK]!;
    const found = await ofTables(parts, ['rarer'], { from: 1, to: 202 });
    expect(await read(parts, found)).toEqual([50, 100, 150, 199, 200, 201, 202]);
    expect(await firstOfRow(parts, 10, 1, 202)).toEqual([10]);
    expect(await firstOfRow(parts, 197, 3, 202)).toEqual([197, 198, 199]);
  });
});

describe('the index of a folder', () => {
  it('does not reopen a file for each matching batch, and stops searching at the limit', async () => {
    const folder = await written(new Folder());
    const parts = await partsOf(await folder.store({ readOnly: true }));
    const { calls } = folder.disk;
    calls.length = 0;
    await firstOfRow(parts, 5, 1);
    expect(new Set(calls.filter((call) => call.startsWith('read index-'))).size).toBe(1);
    const found = await ofTables(parts, ['rare']);
    calls.length = 0;
    await read(parts, found);
    expect(calls.filter((call) => call.startsWith('open')).length).toBeLessThan(folder.files('log').length);
  });

  it('is rebuilt with the same content if it is outdated', async () => {
    const folder = await written(new Folder());
    const { indexes } = folder;
    expect(indexes.length).toBeGreaterThan(1);
    folder.outdate();
    await folder.store();
    await expect.poll(() => folder.indexes).toEqual(indexes);
  });
});

it("stores a shared log's index by table under a prefix that memoir 0.4 neither deletes nor merges", async () => {
  const log = await written(new Shared());
  const [folder] = log.namesWith('./runs/')[0]!.split('runs/') as [string];
  expect(log.namesWith(`${folder}tables-1/runs/`)).not.toEqual([]);
});
