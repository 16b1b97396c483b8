// An opening reads the log once for all projections, and commits what that pass has computed.
import { cpSync } from 'node:fs';

import { createStore, openStore, planRelease, type MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { beforeEach, describe, expect, it, vi } from 'vitest';

import { heap } from '../../../../src/platform/runtime/heap.js';
import { StandaloneProjection } from '../../../../src/projections/building/standalone-projection.js';
import { LogPass } from '../../../../src/projections/pass/log-pass.js';
import { seededRandom } from '../../../../src/txn/seeded-random.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  events,
  NAMES,
  salesChain,
  shops,
  writeSale,
  type Edit,
  type Name,
} from '../../../support/projections/sales-chain.js';
import { tableIn } from '../../../support/state-machines/untyped-reads.js';

type Edits = Partial<Record<Name, Edit>>;

const BATCHES = 100;
/** A batch with a sale that is folded only once, after the first read of a source. */
const WATCHED = 52;

const optionsOf = (edits: Edits) => ({ tables: { shops }, events, projections: Object.values(salesChain(edits)) });
const rowsOf = (store: { now(): object }) => NAMES.map((name) => [...tableIn(store.now(), name).scan()]);
const double = (n: number) => 2 * n;

let dir: string;
beforeEach(async () => {
  dir = testFolder();
  await using store = await openStore({ ...optionsOf({}), log: fileLog({ dir, fsync: 'never' }), clock: () => 1 });
  await Promise.all(Array.from({ length: BATCHES }, (_, i) => store.transact((tx) => writeSale(tx, i))));
});

/** A store that has had these definitions from its first batch on. */
function newStore(edits: Edits) {
  const store = createStore(optionsOf(edits));
  for (let i = 0; i < BATCHES; i++) store.transact((tx) => writeSale(tx, i));
  return store;
}

/** Runs work, and returns for each fold of the log the names of its projections. */
async function passesOf(work: () => unknown): Promise<string[]> {
  using fold = vi.spyOn(StandaloneProjection.prototype, 'buildFold');
  await work();
  const states = fold.mock.contexts.filter((_, i) => fold.mock.calls[i]![0].offset === WATCHED);
  return states.map((state) => (state as StandaloneProjection).group.map(({ name }) => name).join());
}

async function openCopy(edits: Edits, options = {}) {
  const copy = testFolder();
  cpSync(dir, copy, { recursive: true });
  const reports: string[] = [];
  const onError = (error: unknown) =>
    void reports.push(`${(error as MemoirError).reason} ${(error as MemoirError).projection}`);
  const log = fileLog({ dir: copy, fsync: 'never', isCopy: false });
  await using store = await openStore({ ...optionsOf(edits), log, onError, ...options });
  await store.waitForRebuilds();
  return { rows: rowsOf(store), reports };
}

const ALL_FROM_LOG = ['sales,audit,largest,weighted,streamed'];
const forAll = (edit: Edit): Edits => Object.fromEntries(NAMES.map((name) => [name, edit]));

describe.each<[string, Edits]>([
  ['unchanged code', {}],
  ['new versions of all projections', forAll({ version: 2, value: double })],
  ['a new version of one projection', { streamed: { version: 2, value: double } }],
  ['a new version of a projection with readers', { sales: { version: 2, value: double } }],
  ['a new version of a reader', { audit: { version: 2, value: double } }],
  ['changed folds without a new version', { sales: { value: double }, streamed: { value: double } }],
  ['a changed fold and a new version', { weighted: { value: double }, sales: { version: 2, value: double } }],
])('with %s', (_, edits) => {
  it('an opening folds the log once, and gives the rows of a new store', async () => {
    const expected = rowsOf(newStore(edits));
    const passes = await passesOf(async () => expect((await openCopy(edits)).rows).toEqual(expected));
    expect(passes).toEqual(ALL_FROM_LOG);
  });

  it('a plan folds the log once', async () => {
    expect(await passesOf(() => planRelease({ ...optionsOf(edits), log: fileLog({ dir }) }))).toEqual(ALL_FROM_LOG);
  });
});

describe('the pass', () => {
  it('serves check', async () => {
    const store = newStore({});
    expect(await passesOf(() => store.check())).toEqual(ALL_FROM_LOG);
  });

  it('serves a verification in the background', async () => {
    expect(await passesOf(() => openCopy({ sales: { value: double } }, { rebuild: 'online' }))).toEqual(ALL_FROM_LOG);
  });

  it('is repeated for one projection at a time if a fold throws', async () => {
    const value = (n: number, id: number) => (id === 2 ? (JSON.parse('') as number) : n);
    const edits = { streamed: { value }, weighted: { value: double } };
    const { rows, reports } = await openCopy(edits);
    expect(rows).toEqual(rowsOf(newStore({ weighted: edits.weighted })));
    expect(reports).toEqual(['CheckSkipped streamed', 'ProjectionRepaired weighted']);
  });

  it('is repeated for one projection at a time if the heap has no room for all', async () => {
    const edits = forAll({ version: 2, value: double });
    using _ = vi.spyOn(heap, 'hasRoomFor').mockImplementation((bytes) => bytes < 2 ** 20);
    const passes = await passesOf(async () => expect((await openCopy(edits)).rows).toEqual(rowsOf(newStore(edits))));
    expect(passes).toEqual(['sales', 'audit', 'weighted', 'streamed']);
  });

  it('frees its rows when the store has opened', async () => {
    using foldTo = vi.spyOn(LogPass.prototype, 'foldTo');
    await using _ = await openStore({
      ...optionsOf({ sales: { value: double } }),
      log: fileLog({ dir }),
      onError() {},
    });
    expect(foldTo).toHaveBeenCalled();
    expect(foldTo.mock.contexts.filter((pass) => (pass as LogPass).last.offset > 0)).toEqual([]);
  });

  it.each([1, 2, 3, 4])(
    'gives the rows and the reports of separate folds in random releases (seed %i)',
    async (seed) => {
      const random = seededRandom(`release ${seed}`);
      const throwing = (n: number, id: number) => (id === 3 ? (JSON.parse('') as number) : n);
      const randomEdit = (): Edit => ({
        version: random() < 0.25 ? 2 : 1,
        keepRows: random() < 0.12,
        ...(random() < 0.3 && { value: random() < 0.15 ? throwing : double }),
      });
      const outcomeOf = (edits: Edits) => openCopy(edits).catch((error: MemoirError) => error.message);
      for (let release = 0; release < 12; release++) {
        const edits = Object.fromEntries(NAMES.map((name) => [name, randomEdit()]));
        const together = await outcomeOf(edits);
        using _ = vi.spyOn(LogPass.prototype, 'covers').mockReturnValue(false);
        expect(together).toEqual(await outcomeOf(edits));
      }
    },
  );
});
