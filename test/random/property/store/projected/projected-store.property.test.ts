/**
 * Compares a projection that follows a store with a naive fold of the store's log, at every offset that can be read.
 * The follower reads rows or the log. Its folds fail once, twice or always for some orders, so that batches are parked
 * and replayed. It is closed and resumed from a checkpoint, while the store is restored, compacted, and rebuilds the
 * projection that it follows.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { tableLabel, StateHash } from '../../../../../src/codecs/values/state-hash.js';
import {
  createStore,
  readSnapshot,
  type MemoirError,
  type VerifiedSnapshot,
} from '../../../../../src/entries/index.js';
import {
  tallies,
  talliesOf,
  trails,
  trailsOf,
  type Expected,
  type Folded,
  type Missing,
  type FoldFaults,
} from '../../../../support/stores/following-projections.js';
import { base, events, totals } from '../../../../support/stores/order-projections.js';
import { runs } from '../../../../support/setup/runs.js';

const order = fc.record({
  id: fc.constantFrom('o1', 'o2', 'o3', 'o4'),
  customer: fc.constantFrom('ada', 'bob', 'ada', 'bob', 'invalid'),
  cents: fc.integer({ min: -5, max: 9 }),
});
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ put: fc.array(order, { minLength: 1, maxLength: 3 }) }) },
  { weight: 2, arbitrary: fc.record({ remove: fc.constantFrom('o1', 'o2', 'o3', 'o4') }) },
  { weight: 2, arbitrary: fc.record({ pay: fc.nat(9) }) },
  { weight: 6, arbitrary: fc.record({ turns: fc.nat(4) }) },
  { weight: 2, arbitrary: fc.record({ failures: fc.integer({ min: 1, max: 2 }) }) },
  { weight: 2, arbitrary: fc.record({ replay: fc.nat(6), isCorrected: fc.boolean(), waits: fc.boolean() }) },
  {
    weight: 6,
    arbitrary: fc.constantFrom('catch up', 'catch up', 'checkpoint', 'resume', 'replay corrected', 'rebuild'),
  },
  { weight: 2, arbitrary: fc.constantFrom('save', 'restore', 'compact', 'start') },
);
type Step = typeof step extends fc.Arbitrary<infer A> ? A : never;

const settings = fc.record({
  from: fc.constantFrom('rows', 'log'),
  /** The batches that the store and the follower retain, and the store's `history.batches`. */
  storeKeeps: fc.constantFrom(2, 6, 1000),
  followerKeeps: fc.constantFrom(1, 4, 1000),
  history: fc.constantFrom(1, 3, 1000),
  /** Batches that the follower folds per turn of the event loop. */
  batches: fc.integer({ min: 1, max: 3 }),
  hold: fc.boolean(),
  parkedMax: fc.constantFrom(0, 2, 1000, 1000),
});
type Settings = typeof settings extends fc.Arbitrary<infer A> ? A : never;

const openStore = ({ storeKeeps, history }: Settings, onError: (error: unknown) => void) =>
  createStore({
    tables: base,
    events,
    projections: [totals()] as const,
    stateHash: true,
    onError,
    keep: { batches: storeKeeps },
    history: { batches: history, checkpointEvery: 2 },
  });
type Store = ReturnType<typeof openStore>;
type Follower = Awaited<ReturnType<Store['project']>>;
type Rows = Readonly<Record<string, { scan(): Iterable<unknown> }>>;

const turn = () => new Promise((resolve) => setTimeout(resolve));

/** The rows of each table by key, as computed from the follower's stream of changes. */
type StreamedRows = Map<string, Map<string, unknown>>;

class Scenario {
  readonly #settings: Settings;
  readonly #store: Store;
  readonly #errors: unknown[] = [];
  /** All batches of each lineage, also those that the store no longer has. */
  readonly #logs = new Map<string, readonly Folded[]>();
  #faults: FoldFaults = { failures: new Map(), rejectsInvalid: true };
  #follower: Follower | undefined;
  #streamed: StreamedRows = new Map();
  #saved: VerifiedSnapshot | undefined;
  #checkpoint: VerifiedSnapshot | undefined;
  /** The changes that the checkpoint lacks, and those that the follower lacked when it was resumed. */
  #missingInCheckpoint: readonly Missing[] = [];
  #missingAtStart: readonly Missing[] = [];
  #version = 1;
  #resets = 0;

  constructor(options: Settings) {
    this.#settings = options;
    this.#store = openStore(options, (error) => void this.#errors.push(error));
    this.#logs.set(this.#store.lineage, []);
  }

  async run(one: Step): Promise<void> {
    if (one === 'catch up') await this.#catchUp();
    else if (one === 'checkpoint') await this.#save();
    else if (one === 'resume') await this.#resume();
    else if (one === 'start') await this.#start();
    else if (one === 'replay corrected') await this.#replayCorrected();
    else if (one === 'save') this.#saved = await readSnapshot(await this.#store.snapshot().toBytes());
    else if (one === 'restore') await this.#restore();
    else if (one === 'compact') this.#store.compact(this.#store.head + 1);
    else if (one === 'rebuild') await this.#rebuild();
    else if ('turns' in one) for (let n = 0; n < one.turns; n++) await turn();
    else if ('failures' in one) this.#faults.failures.set(this.#store.head + 1, one.failures);
    else if ('replay' in one) await this.#replay(this.#store.head - one.replay, one.isCorrected, one.waits);
    else this.#transact(one);
    // If the follower has failed, it is started again with folds that do not throw.
    if (this.#follower === undefined && one !== 'start') {
      this.#faults = { failures: new Map(), rejectsInvalid: false };
      await this.#start();
    }
    await this.verify();
  }

  #transact(one: Step & object): void {
    this.#store.transact((tx) => {
      if ('put' in one) for (const row of one.put) tx.orders.put(row);
      if ('remove' in one) tx.orders.delete(one.remove);
      if ('pay' in one) tx.emit('Paid', { customer: 'ada', cents: one.pay });
    });
    this.#record();
  }

  #record(): void {
    const { lineage, head } = this.#store;
    const log = this.#logs.get(lineage)!;
    const added = Array.from({ length: head - log.length }, (_, i) => this.#store.batch(log.length + 1 + i));
    this.#logs.set(lineage, [...log, ...(added as unknown as Folded[])]);
  }

  #projection() {
    return (this.#settings.from === 'rows' ? tallies : trails)(this.#faults) as unknown as ReturnType<typeof totals>;
  }

  /** Starts the follower from the last checkpoint, if there is one. */
  async #resume(): Promise<void> {
    if (this.#checkpoint !== undefined) await this.#start(this.#checkpoint);
    // A checkpoint that is rejected once is rejected always.
    if (this.#follower === undefined) this.#checkpoint = undefined;
  }

  /** Replaces the follower. Starting one may fail, but only for the expected reasons. */
  async #start(snapshot?: VerifiedSnapshot): Promise<void> {
    this.#follower?.close();
    this.#follower = undefined;
    this.#missingAtStart = snapshot === undefined ? [] : this.#missingInCheckpoint;
    const { followerKeeps, batches, hold, parkedMax } = this.#settings;
    const { lineage, retainedFrom: floor } = this.#store;
    const options = { batches, hold, parkedMax, keep: { batches: followerKeeps }, retry: { times: 2, firstMs: 0 } };
    try {
      this.#follower = (await this.#store.project(this.#projection(), {
        ...options,
        ...(snapshot !== undefined && { snapshot }),
      })) as unknown as Follower;
    } catch (error) {
      const { code, limit } = error as MemoirError;
      if (code === 'LineageChanged') expect(snapshot?.lineage).not.toBe(lineage);
      else if (code === 'OffsetCompacted') expect(floor).toBeGreaterThan((snapshot?.offset ?? 0) + 1);
      else expect([code, limit ?? 0]).toEqual(['ProjectionFailed', parkedMax]);
    }
    this.#listen();
  }

  /** Maintains `#streamed` from the follower's changes; it is read again at the start and after a reset. */
  #listen(): void {
    const follower = this.#follower;
    if (follower === undefined) return;
    const readAll = (): void => {
      this.#streamed = new Map(Object.entries(this.#rowsIn(follower.now())).map(([name, rows]) => [name, byKey(rows)]));
    };
    readAll();
    follower.changes({ markers: true }).subscribe((item) => {
      if ('marker' in item) {
        if (item.marker !== 'reset') return;
        this.#resets++;
        return readAll();
      }
      for (const { table, before, after } of item.changes) {
        const rows = this.#streamed.get(table)!;
        if (after === undefined) rows.delete(keyOf(before));
        else rows.set(keyOf(after), after);
      }
    });
  }

  async #save(): Promise<void> {
    const follower = this.#follower;
    if (follower === undefined || follower.failure !== undefined) return;
    this.#missingInCheckpoint = this.#missing;
    // The snapshot has this state, whatever the follower does while it is encoded.
    const { head, lineage } = follower;
    const stateHash = follower.stateHash();
    this.#checkpoint = await readSnapshot(await follower.snapshot().toBytes());
    expect(this.#checkpoint).toMatchObject({ offset: head, lineage, stateHash });
  }

  /** The parked changes. For those parked before the checkpoint, the follower knows only the offset. */
  get #missing(): readonly Missing[] {
    const before = (parked: Missing): readonly Missing[] =>
      this.#missingAtStart.filter(({ offset }) => offset === parked.offset);
    return this.#follower!.parked.flatMap((one) =>
      one.error.message.includes('before the snapshot') ? before(one) : [one],
    );
  }

  async #replayCorrected(): Promise<void> {
    const [first] = this.#follower?.parked ?? [];
    if (first !== undefined) await this.#replay(first.offset, true, true);
  }

  async #replay(offset: number, isCorrected: boolean, waits: boolean): Promise<void> {
    const follower = this.#follower;
    if (follower === undefined || offset < 1) return;
    if (isCorrected) this.#faults = { ...this.#faults, rejectsInvalid: false };
    const replaying = follower
      .replay(offset, isCorrected ? this.#projection() : undefined)
      .catch((error: MemoirError) => {
        expect(error.code).toMatch(/^(OffsetCompacted|OffsetInFuture|StoreClosed|ProjectionFailed)$/u);
      });
    if (waits) await replaying;
  }

  async #restore(): Promise<void> {
    const saved = this.#saved ?? (await readSnapshot(await this.#store.snapshot().toBytes()));
    const before = this.#logs.get(this.#store.lineage)!;
    await this.#store.restore(saved);
    this.#logs.set(this.#store.lineage, before.slice(0, saved.offset));
  }

  /** After a rebuild, older snapshots have another version of the projection and cannot be restored. */
  async #rebuild(): Promise<void> {
    this.#saved = undefined;
    await this.#store.rebuild(totals(++this.#version, this.#version));
    this.#record();
  }

  async #catchUp(): Promise<void> {
    const follower = this.#follower;
    if (follower === undefined) return;
    const isBehind = () => follower.lag > 0 || follower.lineage !== this.#store.lineage;
    for (const end = performance.now() + 30_000; isBehind() && follower.failure === undefined;) {
      if (performance.now() > end) throw new Error(`the follower is still ${follower.lag} batches behind after 30 s`);
      await turn();
    }
  }

  #rowsIn(view: object): Expected {
    const names = Object.keys(this.#expected(this.#follower!.lineage, 0, []));
    return Object.fromEntries(names.map((name) => [name, [...(view as Rows)[name]!.scan()]]));
  }

  #expected(lineage: string, offset: number, missing: readonly Missing[]): Expected {
    const batches = this.#logs.get(lineage)!.slice(0, offset);
    return (this.#settings.from === 'rows' ? talliesOf : trailsOf)(batches, missing);
  }

  async verify(): Promise<void> {
    const follower = this.#follower;
    if (follower === undefined) return;
    const { lineage, retainedFrom: floor, head, parked, failure } = follower;
    if (failure !== undefined) {
      expect(failure.code).toMatch(/^(OffsetCompacted|ProjectionFailed)$/u);
      expect(() => follower.now()).toThrow(expect.objectContaining({ cause: failure }) as Error);
      this.#follower = undefined;
      return;
    }
    const log = this.#logs.get(lineage)!;
    expect(parked.length).toBeLessThanOrEqual(this.#settings.parkedMax);
    for (const { error } of parked) expect(error.code).toBe('ProjectionFailed');
    for (const { offset, change } of this.#missing)
      expect(JSON.stringify(change ?? log[offset - 1]!.changes)).toContain('invalid');
    const now = Object.entries(this.#rowsIn(follower.now()));
    expect(this.#streamed).toEqual(new Map(now.map(([name, rows]) => [name, byKey(rows)])));
    const states = Array.from({ length: head - floor + 2 }, (_, i) => {
      const offset = floor - 1 + i;
      const missing = this.#missing.filter((one) => one.offset <= offset);
      const rows = this.#expected(lineage, offset, missing);
      expect(follower.stateHash(offset)).toBe(hashOf(this.#projection().name, rows, missing));
      return { offset, rows };
    });
    const progress = () => [follower.lineage, follower.head, follower.parked.length, follower.failure, this.#resets];
    const before = progress();
    const found = await Promise.all(
      states.map(async ({ offset }) => {
        using view = await follower.asOf(offset);
        return { offset, rows: this.#rowsIn(view) };
      }),
    ).catch((error: unknown) => error);
    // The follower keeps folding during these reads.
    if (progress().some((one, i) => one !== before[i])) return this.verify();
    expect(found).toEqual(states);
  }

  async end(): Promise<void> {
    await this.#catchUp();
    await this.verify();
    this.#follower?.check({ report: true });
    if (this.#follower !== undefined) {
      // With corrected folds, it must equal a follower that never failed.
      await this.#replayCorrected();
      await this.#catchUp();
      await this.verify();
    }
    this.#follower?.close();
    expect(this.#store.holders().filter(({ kind }) => kind === 'cursor')).toEqual([]);
    this.#store.check({ report: true });
    this.#store.close();
    for (const error of this.#errors)
      expect((error as MemoirError).code).toMatch(/^(ProjectionFailed|OffsetCompacted)$/u);
  }
}

function keyOf(row: unknown): string {
  const { id, customer, key } = row as Record<string, string>;
  return (id ?? key ?? customer)!;
}

function byKey(rows: readonly unknown[]): Map<string, unknown> {
  return new Map(rows.map((row) => [keyOf(row), row]));
}

/** The expected state hash of the follower. */
function hashOf(name: string, tables: Expected, missing: readonly Missing[]): string {
  const sum = new StateHash();
  for (const [table, rows] of Object.entries(tables)) for (const row of rows) sum.add(tableLabel(table), row);
  sum.add('sequence', [`memoir.projection.${name}`, 1]);
  for (const offset of new Set(missing.map((one) => one.offset)))
    sum.add('sequence', [`memoir.parked.${offset}`, offset]);
  return sum.digest().toHex();
}

/** Parked changes are replayed while a checkpoint is encoded. */
const replayDuringCheckpoint: [Settings, Step[]] = [
  { from: 'rows', storeKeeps: 6, followerKeeps: 1, history: 1, batches: 1, hold: false, parkedMax: 2 },
  [
    { put: [{ id: 'o4', customer: 'invalid', cents: 0 }] },
    { remove: 'o4' },
    ...[0, 1, 2, 3].map((cents): Step => ({ put: [{ id: 'o1', customer: 'ada', cents }] })),
    'catch up',
    { pay: 0 },
    { turns: 1 },
    { replay: 6, isCorrected: false, waits: false },
    'checkpoint',
  ],
];

it('a following projection equals a naive fold of the log at every offset', async () => {
  await fc.assert(
    fc.property(settings, fc.array(step, { minLength: 1, maxLength: 50, size: 'max' }), async (options, steps) => {
      const scenario = new Scenario(options);
      await scenario.run('start');
      for (const one of steps) await scenario.run(one);
      await scenario.end();
    }),
    { numRuns: runs(60), examples: [replayDuringCheckpoint] },
  );
});
