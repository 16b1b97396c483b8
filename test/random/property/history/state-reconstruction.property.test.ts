/**
 * Reads past states while few row versions are kept in memory, with checkpoints at short intervals or none at all.
 * Between transactions the event loop runs, so that checkpoints are written early, late, or after retention has removed
 * their batches. After each step some states are compared with copies of the rows at their offsets, at the end all of
 * them: forwards, backwards, or in large steps.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import {
  MemoirError,
  createStore,
  openStore,
  table,
  type DurableStore,
  type NoEvents,
  type Store,
  type Transaction,
  type View,
} from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { runs } from '../../../support/setup/runs.js';

const Item = t.intersection([
  t.strict({ id: t.string, rank: t.number, tags: t.array(t.string) }),
  t.partial({ note: t.string }),
]);
type Item = t.TypeOf<typeof Item>;
const tables = {
  items: table(Item, { primaryKey: 'id', indexes: { byRank: ['rank'], byTag: { each: 'tags' } } }),
};
type Db = View<typeof tables>;
type Rows = ReadonlyMap<string, Item>;

const id = fc.integer({ min: 0, max: 5 }).map((n) => `i${n}`);
const item: fc.Arbitrary<Item> = fc.record({
  id,
  rank: fc.integer({ min: 0, max: 3 }),
  tags: fc.subarray(['x', 'y', 'z']),
});
const write = fc.record({
  puts: fc.array(item, { maxLength: 3 }),
  removes: fc.array(id, { maxLength: 2 }),
});
type Write = typeof write extends fc.Arbitrary<infer A> ? A : never;

const history = fc.record({
  batches: fc.constantFrom(0, 1, 3, 8, Infinity),
  checkpointEvery: fc.constantFrom(1, 2, 5, 9, Infinity),
});
const keep = fc.constantFrom('all' as const, { batches: 3 }, { batches: 12 }, { batches: 30 });
const common = [
  { weight: 8, arbitrary: fc.record({ write: fc.array(write, { minLength: 1, maxLength: 8 }) }) },
  { weight: 4, arbitrary: fc.constant({ pause: true } as const) },
  { weight: 2, arbitrary: fc.record({ openView: fc.nat(99) }) },
  { weight: 1, arbitrary: fc.record({ closeView: fc.nat(9) }) },
  { weight: 1, arbitrary: fc.record({ compact: fc.nat(5) }) },
];

const pause = () => new Promise<void>((resolve) => void setTimeout(resolve, 2));
const ranked = (rows: Rows): readonly Item[] =>
  [...rows.values()].sort((a, b) => a.rank - b.rank || (a.id < b.id ? -1 : 1));

/** An open view, and the rows that it must have. */
interface OpenView {
  readonly db: Db;
  readonly state: Rows;
}

/** The expected rows at each offset, and the open views. */
class Model {
  readonly states = new Map<number, Rows>([[0, new Map()]]);
  readonly views: OpenView[] = [];
  /** The distance between two offsets that are read one after the other. */
  readonly #stride: number;
  #position = 0;
  /** The offset from which on there is the index byNote. */
  indexedSince: number | 'dropped' | undefined;

  constructor(stride: number) {
    this.#stride = stride;
  }

  /** The body of a transaction; it also records the expected rows. */
  apply({ puts, removes }: Write, head: number): (tx: Transaction<typeof tables>) => void {
    const next = new Map(this.states.get(head));
    return (tx) => {
      for (const row of puts)
        next.set(row.id, tx.items.put(typeof this.indexedSince === 'number' ? { ...row, note: 'n' } : row));
      for (const key of removes) expect(tx.items.delete(key)).toBe(next.delete(key));
      this.states.set(head + 1, next);
    };
  }

  /** Compares up to `most` states with the expected rows. */
  async check(store: CheckedStore, checkpointEvery: number, most: number): Promise<void> {
    const { head, retainedFrom: floor } = store;
    const count = head - floor + 2;
    for (let i = 0; i < Math.min(count, most); i++) {
      this.#position += this.#stride;
      const offset = floor - 1 + (((this.#position % count) + count) % count);
      const db = await store.asOf(offset);
      expect(db.offset).toBe(offset);
      this.compare({ db, state: this.states.get(offset)! });
      db.close();
    }
    if (floor > 1) await expect(async () => store.asOf(floor - 2)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    for (const view of this.views) this.compare(view);
    const { checkpoints } = store.stats().history;
    expect(checkpoints).toBeLessThanOrEqual((head - floor + 1) / checkpointEvery + 2);
    for (const key of ['i0', 'i3']) {
      const changes = (await store.history('items', key, { from: floor })).map(({ offset, after }) => [offset, after]);
      const expected = [...this.states.keys()].filter(
        (offset) =>
          offset >= floor && !isSame(this.states.get(offset)!.get(key), this.states.get(offset - 1)?.get(key)),
      );
      expect(changes).toEqual(expected.map((offset) => [offset, this.states.get(offset)!.get(key)]));
    }
    store.check();
  }

  compare({ db, state }: OpenView): void {
    const expected = ranked(state);
    expect([...db.items.scan('byRank')]).toEqual(expected);
    expect(db.items.size).toBe(state.size);
    expect(db.items.get('i1')).toEqual(state.get('i1'));
    expect(db.items.count('byTag', { prefix: ['x'] })).toBe(expected.filter(({ tags }) => tags.includes('x')).length);
    expect(db.items.explain('byRank').offset).toBe(db.offset);
    const { indexedSince } = this;
    const code = codeOf(() => expect(db.items.count('byNote' as never)).toBe(state.size));
    if (indexedSince === undefined) expect(code).toBe('RangeInvalid');
    else if (indexedSince === 'dropped') expect(code).toBe('IndexDropped');
    else expect(code).toBe(db.offset < indexedSince ? 'IndexNotYet' : undefined);
  }
}

type CheckedStore = Pick<
  Store<typeof tables, NoEvents, boolean>,
  'asOf' | 'head' | 'retainedFrom' | 'history' | 'check' | 'stats'
>;
const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** The code of the error that `run` throws; undefined if it throws none. */
function codeOf(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return error instanceof MemoirError ? error.code : error;
  }
  return undefined;
}

/** Runs a step that works on stores in memory and on a log. */
async function runCommonStep(
  store: Store<typeof tables> | DurableStore<typeof tables>,
  model: Model,
  step: { openView?: number; closeView?: number; compact?: number; pause?: true },
): Promise<void> {
  if (step.pause !== undefined) await pause();
  if (step.openView !== undefined) {
    const offset = store.retainedFrom - 1 + (step.openView % (store.head - store.retainedFrom + 2));
    model.views.push({ db: await store.asOf(offset), state: model.states.get(offset)! });
  }
  if (step.closeView !== undefined && model.views.length > 0)
    model.views.splice(step.closeView % model.views.length, 1)[0]!.db.close();
  if (step.compact !== undefined) store.compact(Math.max(0, store.head - step.compact));
}

/** States compared after each step. */
const STATES_PER_STEP = 6;
const strides = fc.constantFrom(-1, 1, 7);

it('asOf returns every retained state of a store that is reopened on its log', async () => {
  const opening = fc.record({ history, keep, save: fc.boolean() });
  const steps = fc.array(fc.oneof(...common, { weight: 2, arbitrary: opening }), { maxLength: 25, size: 'max' });
  const property = fc.property(opening, steps, strides, async (firstOptions, all, stride) => {
    const medium = new MemoryMedium();
    const model = new Model(stride);
    let options = firstOptions;
    const open = () =>
      openStore({ tables, log: medium.plan(), history: options.history, keep: options.keep, retain: options.keep });
    let store = await open();
    for (const step of all) {
      if ('history' in step) {
        if (step.save) await store.saveSnapshot();
        await store.close();
        options = step;
        store = await open();
      } else if ('write' in step) {
        for (const one of step.write) await store.transact(model.apply(one, store.head));
      } else await runCommonStep(store, model, step);
      await model.check(store, options.history.checkpointEvery, STATES_PER_STEP);
    }
    await store.close();
    await model.check(store, options.history.checkpointEvery, Infinity);
  });
  await fc.assert(property, { numRuns: runs(40) });
});

/** Adds a note to every row, and an index on notes, which rows of older states do not have. */
async function addNoteIndex(store: Store<typeof tables>, model: Model): Promise<void> {
  const rows = [...model.states.get(store.head)!.values()];
  const puts = rows.map((row) => ({ ...row, note: row.id }));
  if (puts.length > 0) store.transact(model.apply({ puts, removes: [] }, store.head));
  await store.addIndex('items', 'byNote', ['note']);
  model.indexedSince = store.head;
}

it('asOf returns every retained state of a store whose indexes change, and which is restored', async () => {
  const schema = fc.constantFrom('add' as const, 'drop' as const, 'restore' as const);
  const anyStep = fc.oneof(...common, { weight: 2, arbitrary: fc.record({ schema }) });
  const steps = fc.array(anyStep, { maxLength: 25, size: 'max' });
  const property = fc.property(history, keep, steps, strides, async (historyOptions, retention, all, stride) => {
    const store = createStore({ tables, history: historyOptions, keep: retention });
    const model = new Model(stride);
    for (const step of all) {
      if ('schema' in step) {
        const isIndexed = typeof model.indexedSince === 'number';
        if (step.schema === 'add' && !isIndexed) await addNoteIndex(store, model);
        if (step.schema === 'drop' && isIndexed) {
          store.dropIndex('items', 'byNote' as never);
          model.indexedSince = 'dropped';
        }
        if (step.schema === 'restore') {
          await store.restore(await store.snapshot().toBytes(), { lineage: 'another' });
          expect([store.retainedFrom, store.stats().history]).toMatchObject([
            store.head + 1,
            { checkpoints: 0, made: 0 },
          ]);
          for (const view of model.views.splice(0)) model.compare(view);
          // A restored store has its current indexes at all offsets.
          model.indexedSince = isIndexed ? 0 : model.indexedSince;
        }
      } else if ('write' in step) {
        for (const one of step.write) store.transact(model.apply(one, store.head));
      } else await runCommonStep(store, model, step);
      await model.check(store, historyOptions.checkpointEvery, STATES_PER_STEP);
    }
    await model.check(store, historyOptions.checkpointEvery, Infinity);
  });
  await fc.assert(property, { numRuns: runs(40) });
});
