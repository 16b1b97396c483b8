/**
 * Compares three projections with a naive fold of all batches, at every offset. They derive rows from changes, from
 * events and from the tables of another projection. Some transactions are rolled back by their body, some because a
 * fold throws. The store is reopened, restored to a snapshot, and its projections are rebuilt, also while transactions
 * run.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { createStore, MemoirError, openStore, readSnapshot } from '../../../../../src/entries/index.js';
import { base, debts, events, found, naive, paid, totals } from '../../../../support/stores/order-projections.js';
import { MemoryMedium } from '../../../../support/logs/memory-byte-log.js';
import { runs } from '../../../../support/setup/runs.js';

/** Version n of `paid` multiplies its amounts by n. All versions of `totals` are equal. */
interface Versions {
  readonly paid: number;
  readonly totals: number;
}
const projections = (versions: Versions) => [debts(), totals(versions.totals), paid(versions.paid)] as const;

const customer = fc.constantFrom('ada', 'bob', 'cy', 'poison');
const order = fc.record({
  id: fc.constantFrom('o1', 'o2', 'o3', 'o4'),
  customer,
  cents: fc.integer({ min: -5, max: 9 }),
});
type Step =
  | { readonly put: readonly Order[]; readonly isAborted: boolean }
  | { readonly remove: string }
  | { readonly pay: { readonly customer: string; readonly cents: number } };
type Order = { readonly id: string; readonly customer: string; readonly cents: number };
const transaction: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ put: fc.array(order, { minLength: 1, maxLength: 3 }), isAborted: fc.boolean() }),
  },
  { weight: 2, arbitrary: fc.record({ remove: fc.constantFrom('o1', 'o2', 'o3', 'o4') }) },
  {
    weight: 3,
    arbitrary: fc.record({ pay: fc.record({ customer: fc.constantFrom('ada', 'bob'), cents: fc.nat(9) }) }),
  },
);
const step = fc.oneof(
  { weight: 11, arbitrary: transaction },
  { weight: 1, arbitrary: fc.constantFrom('reopen', 'rebuild', 'rebuild two', 'snapshot', 'restore') },
  { weight: 1, arbitrary: fc.record({ rebuildDuring: fc.array(transaction, { maxLength: 4 }) }) },
);

async function openOn(medium: MemoryMedium, versions: Versions) {
  return openStore({
    tables: base,
    events,
    projections: projections(versions),
    log: medium.plan({ keep: 'all' }),
    projectionPast: 'recorded',
    stateHash: true,
  });
}
type Opened = Awaited<ReturnType<typeof openOn>>;

/** Runs a transaction, which may fail only if its body or a fold throws. */
async function transact(store: Opened, one: Step): Promise<void> {
  try {
    await store.transact((tx) => {
      if ('put' in one) for (const row of one.put) tx.orders.put(row);
      if ('remove' in one) tx.orders.delete(one.remove);
      if ('pay' in one) tx.emit('Paid', one.pay);
      if ('isAborted' in one && one.isAborted) throw new Error('abort');
    });
  } catch (error) {
    const isPoison = error instanceof MemoirError && error.code === 'ProjectionFailed';
    if (!isPoison) expect((error as Error).message).toBe('abort');
    else expect(error).toMatchObject({ projection: 'totals', table: 'orders', cause: { message: 'poison' } });
  }
}

type StoredBatch = Awaited<ReturnType<Opened['batch']>>;

/** A store, and the batches from which the expected rows are computed. */
class Scenario {
  readonly #medium = new MemoryMedium();
  store!: Opened;
  versions: Versions = { paid: 1, totals: 1 };
  /** All batches since the store was created, also those that a restore has removed from the log. */
  history: readonly StoredBatch[] = [];
  /** The versions of `paid`, and the offset from which each applies. */
  #paid: readonly (readonly [offset: number, version: number])[] = [[0, 1]];
  #saved: { readonly bytes: Uint8Array; readonly versions: Versions; readonly head: number } | undefined;

  async open(): Promise<void> {
    this.store = await openOn(this.#medium, this.versions);
  }

  async run(one: typeof step extends fc.Arbitrary<infer A> ? A : never): Promise<void> {
    const { store } = this;
    if (typeof one === 'object') {
      if ('rebuildDuring' in one) await this.#rebuildDuring(one.rebuildDuring);
      else await transact(store, one);
    } else if (one === 'reopen') {
      await store.close();
      await this.open();
    } else if (one === 'snapshot') await this.#save();
    else if (one === 'restore') await this.#restore();
    else if (one === 'rebuild') await this.#rebuildAll();
    else await this.#rebuildTwo();
    const { head } = this.store;
    const added = await Array.fromAsync({ length: head - this.history.length }, (_, i) =>
      this.store.batch(this.history.length + 1 + i),
    );
    this.history = [...this.history, ...added];
  }

  async #save(): Promise<void> {
    const bytes = await this.store.snapshot().toBytes();
    this.#saved = { bytes, versions: this.versions, head: this.store.head };
  }

  /** Restores the last snapshot, or the current state if there is none. */
  async #restore(): Promise<void> {
    if (this.#saved === undefined) await this.#save();
    const { bytes, versions, head } = this.#saved!;
    this.#saved = undefined;
    const restoring = this.store.restore(await readSnapshot(bytes));
    const isStale = versions.paid !== this.versions.paid || versions.totals !== this.versions.totals;
    if (isStale && head > 0) return expect(restoring).rejects.toMatchObject({ code: 'ProjectionStale' });
    await restoring;
    this.history = this.history.slice(0, head);
    this.#paid = this.#paid.filter(([offset]) => offset <= head);
    if (head === 0) this.#paid = [[0, this.versions.paid]];
  }

  /** A rebuild with the same folds changes no rows. */
  async #rebuildAll(): Promise<void> {
    const { store, versions } = this;
    expect((await store.rebuild(totals(versions.totals))).changes).toEqual([]);
    if (store.retainedFrom > 1)
      return expect(store.rebuild(paid(versions.paid))).rejects.toMatchObject({ code: 'OffsetCompacted' });
    expect((await store.rebuild(debts())).changes).toEqual([]);
    expect((await store.rebuild(paid(versions.paid))).changes).toEqual([]);
  }

  async #rebuildTwo(): Promise<void> {
    if (this.store.retainedFrom > 1) return;
    const next = { paid: this.versions.paid + 1, totals: this.versions.totals + 1 };
    const [{ offset }] = await Promise.all([
      this.store.rebuild(paid(next.paid)),
      this.store.rebuild(totals(next.totals)),
    ]);
    this.#setVersions(offset, next);
  }

  async #rebuildDuring(writes: readonly Step[]): Promise<void> {
    if (this.store.retainedFrom > 1) return;
    const next = { ...this.versions, paid: this.versions.paid + 1 };
    const rebuilding = this.store.rebuild(paid(next.paid), { sliceMs: 0.001 });
    for (const one of writes) await transact(this.store, one);
    this.#setVersions((await rebuilding).offset, next);
  }

  #setVersions(offset: number, versions: Versions): void {
    this.versions = versions;
    this.#paid = [...this.#paid, [offset, versions.paid]];
  }

  /** The expected rows at an offset. */
  expected(offset: number): unknown {
    const folded = naive(this.history.slice(0, offset));
    const [, factor] = this.#paid.findLast(([from]) => from <= offset)!;
    return { ...folded, paid: { ...folded.paid, cents: folded.paid.cents * factor } };
  }
}

it('projections equal a naive fold of all batches at every offset', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), async (steps) => {
      const scenario = new Scenario();
      await scenario.open();
      for (const one of steps) await scenario.run(one);
      const { store, versions } = scenario;
      store.check({ report: true });
      const { retainedFrom: floor, head } = store;
      for (let offset = floor - 1; offset <= head; offset++)
        expect(found(await store.asOf(offset))).toEqual(scenario.expected(offset));
      const follower = await store.project(totals());
      await follower.waitFor(head);
      expect([...follower.now().totals.scan()]).toEqual([...store.now().totals.scan()]);
      follower.check({ report: true });
      follower.close();
      const snapshot = await readSnapshot(await store.snapshot().toBytes());
      const options = { tables: base, events, projections: projections(versions), stateHash: true };
      const restored = createStore({ ...options, snapshot });
      expect(found(restored.now())).toEqual(found(store.now()));
      expect(restored.stateHash()).toBe(store.stateHash());
      await store.close();
    }),
    { numRuns: runs(60) },
  );
});
