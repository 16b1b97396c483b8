import type { TestRandom } from '../../../support/random/test-random.js';
import { SHARED, type Deployment, type KindName } from './kinds.js';
import { anyOf, expectMatch, expectTrue, matches } from './match.js';
import { difference, sortBy, type Draft, type Entry, type Model } from './model.js';
import { attempt, attemptAsync, inTime, Refusal, type Outcome } from './outcome.js';
import { drawCall, type Call, type Part, type Shared, type Statement } from './part.js';
import type { Batch, Change, Committed, Row, Store, Tables, Tx } from './store-types.js';
import { withoutRecording } from '../../../../src/log/batches/command-record.js';

/** What transactions need of the `World`. */
interface Context {
  readonly kind: KindName;
  readonly parts: readonly Part[];
  readonly model: Model;
  readonly time: number;
  readonly tables: Tables;
  readonly deployment: Deployment;
  readonly writer: Store;
  is(kinds: readonly KindName[] | undefined): boolean;
  share<A>(value: A, what?: Shared): A;
}

/** A transaction of a program. */
export interface Script {
  readonly calls: readonly Call[];
  /** The body lets a refused statement end the transaction, instead of going on. */
  readonly throws?: boolean;
  readonly meta?: Row;
}

/** What the model expects of a transaction. */
export interface Prediction extends Pick<Entry, 'id' | 'meta' | 'outcome'> {
  /** The time of the call. */
  readonly now: number;
  /** Makes the changes, and returns the result. */
  body(draft: Draft): unknown;
}

/**
 * Sends transactions to the store, and later runs them in the model in the same order.
 *
 * The store also appends batches by itself, for effects, projections and expiry. The model adopts their offsets, after
 * checking that they change nothing, except to delete all rows that have expired.
 */
export class Transactions {
  /** Batches as they were when the store appended them, by offset. */
  readonly appended = new Map<number, Batch>();
  /** Batches that the store appended while it was opened. */
  readonly #early = new Map<number, Batch>();
  readonly #pending: { readonly ended: Promise<unknown>; verify(): Promise<void> }[] = [];

  constructor(readonly world: Context) {}

  get arePending(): boolean {
    return this.#pending.length > 0;
  }

  async watch(): Promise<void> {
    const { deployment, model, writer } = this.world;
    const forget = (): void => [this.appended, this.#early].forEach((batches) => batches.clear());
    forget();
    for (const store of deployment.stores)
      store.changes({ markers: true, erasures: 'handled' }).subscribe((item) => {
        if (store !== this.world.writer) return;
        if (!('marker' in item)) this.appended.set(item.offset, this.world.share(item));
        else if (item.marker === 'reset') forget();
      });
    for (let offset = writer.head; offset > model.head; offset--) {
      const { value: batch } = await attemptAsync(() => writer.batch(offset));
      if (batch !== undefined) this.#early.set(offset, batch);
    }
  }

  /** @param canLoad whether the calls run only in real transactions of the store */
  drawCalls(random: TestRandom, isAsync = false, canLoad = false): Call[] {
    const statements = this.#statements()
      .filter(([, { isSyncOnly }]) => !(isAsync && isSyncOnly === true))
      .filter(([, { mayLoad }]) => canLoad || mayLoad !== true || !this.world.is(SHARED));
    return Array.from({ length: random.between(1, 5) }, () => drawCall(random, statements));
  }

  /** Runs statements in the store or in the model, and returns their results. */
  runCalls(tx: Tx, { calls, throws }: Script): unknown[] {
    const statements = new Map(this.#statements());
    return calls.map(([name, args]) => {
      try {
        return this.world.share(statements.get(name)?.run(tx, args)) ?? null;
      } catch (error) {
        if (throws === true) throw error;
        if (error instanceof Refusal) return anyOf(...error.codes);
        return attempt(() => raise(error)).code;
      }
    });
  }

  /** Starts a transaction, which is verified when the step has ended. */
  send(script: Script, options: object = {}, verify = this.expectCommit.bind(this)): void {
    const { world } = this;
    const meta = world.kind === 'state machine' ? undefined : (script.meta ?? {});
    const prediction = { now: world.time, meta, body: (draft: Draft) => this.runCalls(draft.tx, script) };
    const start = () => {
      const passed = { meta: structuredClone(meta), ...options };
      try {
        return world.deployment.transact((tx) => this.runCalls(tx, script), passed);
      } finally {
        world.share(passed.meta, 'argument');
      }
    };
    this.track(start, (outcome) => verify(outcome, prediction));
  }

  /** Makes a call now, and verifies its outcome after those of all earlier ones. */
  track<A>(call: () => A, verify: (outcome: Outcome<Awaited<A>>) => void): void {
    const outcome = attemptAsync(async () => this.world.share(await call()));
    this.#pending.push({ ended: outcome.catch(() => undefined), verify: async () => verify(await outcome) });
  }

  async ended(): Promise<void> {
    await inTime('a transaction', Promise.all(this.#pending.map(({ ended }) => ended)));
  }

  async verify(): Promise<void> {
    await this.ended();
    for (const one of this.#pending.splice(0)) await one.verify();
  }

  /** Runs a transaction in the model, compares the outcome, and commits it if the store has. */
  expectCommit(outcome: Outcome<Committed>, { now, body, ...entry }: Prediction): void {
    const { model } = this.world;
    const { value: committed, code } = outcome;
    const isAppended = committed !== undefined && committed.appended !== false;
    if (isAppended) this.adoptUpTo(committed.offset - 1);
    const draft = model.begin(now);
    let result: unknown;
    try {
      result = body(draft);
      draft.check('commit');
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return expectMatch('a refused transaction', code ?? outcome, anyOf(...error.codes, ...draft.mayFailWith));
    }
    if (committed === undefined) return expectTrue('a transaction fails', draft.mayFailWith.includes(code), outcome);
    expectMatch('the result of a transaction', committed.result, result);
    if (!isAppended) {
      // A body that writes an expired row again as it was leaves the stored state unchanged.
      const isUnchanged = difference(model.last.state, draft.state).length === 0;
      const lost = [...(isUnchanged ? [] : difference(draft.found, draft.state)), ...draft.events];
      return expectTrue('a transaction appends nothing', lost.length === 0, lost);
    }
    const batch = this.appended.get(committed.offset)!;
    model.append(draft.toEntry({ ...entry, isEmpty: batch.changes.length + batch.events.length === 0 }));
    expectMatch('the offset of a transaction', committed.offset, model.head);
    this.expectBatch(batch);
  }

  /** Takes over the batches that the store has appended by itself. */
  adoptUpTo(offset: number): void {
    const { model } = this.world;
    while (model.head < offset) {
      const next = model.head + 1;
      const batch = this.appended.get(next) ?? this.#early.get(next);
      if (batch !== undefined && this.world.parts.some((part) => part.adopt?.(batch))) continue;
      const draft = model.begin(batch?.at ?? this.world.time);
      const { state } = batch !== undefined && this.ofTables(batch.changes).length > 0 ? draft : model.last;
      model.append(draft.toEntry({ found: state, state }));
      if (batch !== undefined) this.expectBatch(batch);
    }
  }

  /** Compares a batch with the model. Changes of projections show in the states. */
  expectBatch({ offset, at, meta, changes, events }: Batch): void {
    const { model } = this.world;
    const entry = model.entries[offset]!;
    if (entry.erased !== undefined) return;
    expectMatch(
      'a batch',
      {
        offset,
        at,
        changes: this.ofTables(changes),
        events: events.map(({ type, data, stream, position }) => ({ type, data, stream, position })),
        meta: entry.meta && withoutRecording(meta),
      },
      {
        offset,
        at: entry.at,
        changes: difference(model.stateAt(offset - 1), entry.state),
        events: entry.events,
        meta: entry.meta,
      },
    );
  }

  /** The changes that make a difference to the tables of the program, sorted as in the model. */
  ofTables(changes: readonly Change[]): readonly Row[] {
    const real = changes.filter(({ table, before, after }) => table in this.world.tables && !matches(before, after));
    return sortBy(
      real.map(({ table, key, before, after }) => ({ table, key, before, after })),
      'table',
      'key',
    );
  }

  #statements(): [string, Statement][] {
    const all = this.world.parts.flatMap((part) => Object.entries(part.statements ?? {}));
    return all.filter(([, { kinds }]) => this.world.is(kinds));
  }
}

function raise(error: unknown): never {
  throw error;
}
