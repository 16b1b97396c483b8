// Runs transactions on a durable store, and compares their outcomes and the states with a model.
import * as t from 'io-ts';
import { expect } from 'vitest';

import {
  openStore,
  table,
  type Batch,
  type DurableStore,
  type Keep,
  type LogPlan,
  type MemoirError,
} from '../../../src/entries/index.js';
import type { MemoryMedium, WriteFault } from '../logs/memory-byte-log.js';

export interface Item {
  readonly id: string;
  readonly n: number;
}
export const tables = {
  items: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } }),
};
export type LoggedStore = DurableStore<typeof tables>;
export const ID_WINDOW = 4;

/** A transaction, and its options. */
export interface Call {
  readonly puts: readonly Item[];
  readonly deletes: readonly string[];
  readonly sequence: boolean;
  readonly throws: boolean;
  readonly id: string | undefined;
  readonly expect: 'right' | 'wrong' | undefined;
}

/** The expected state after a batch. */
export interface State {
  readonly rows: ReadonlyMap<string, Item>;
  readonly sequence: number;
  readonly id: string | undefined;
}

interface Prediction {
  /** The outcome if the log does not fail; a number is the offset of a new batch. */
  readonly outcome: number | 'empty' | 'repeated' | 'thrown' | 'Conflict';
  /** The newest batch that must be settled first, including its own. */
  readonly after: number;
  /** Whether the log had failed before the call. */
  readonly hasFailed: boolean;
  readonly id: string | undefined;
}

/** A failed append, with the offsets of its entries. */
interface Failure {
  readonly from: number;
  readonly to: number;
  readonly fault: WriteFault;
}

/** What remains when a store is closed. */
export interface World {
  readonly medium: MemoryMedium;
  /** The expected state at each offset from 0. */
  states: State[];
  /** The batches that `transact` returned, by offset. */
  readonly given: Map<number, Batch<typeof tables>>;
  clock: number;
}

export class Session {
  readonly #world: World;
  store!: LoggedStore;
  failure: Failure | undefined;
  acknowledged: number;
  #calls = 0;
  readonly #settled: number[] = [];
  readonly #promises: Promise<void>[] = [];
  readonly errors: unknown[] = [];
  /** Transactions that a subscriber runs, one for each batch. */
  readonly #nested: Call[];
  #closing = false;
  /** True after a repeated id. Its batch may have to be loaded, and later calls wait for that. */
  #mayWait = false;

  constructor(world: World, nested: readonly Call[] = []) {
    this.#world = world;
    this.#nested = [...nested];
    this.acknowledged = world.states.length - 1;
  }

  /** Opens the store, checks its content, and subscribes checks to its streams. */
  async open(keep: Keep, every: number): Promise<void> {
    const { medium } = this.#world;
    const plan = medium.plan({ snapshotEvery: { batches: every } });
    const log: LogPlan = { ...plan, open: () => this.#openLog(plan) };
    const onError = (error: unknown): unknown => this.errors.push(error);
    this.store = await openStore({
      tables,
      log,
      keep,
      retain: keep,
      idWindow: ID_WINDOW,
      stateHash: true,
      clock: () => this.#world.clock,
      onError,
    });
    const { store } = this;
    expect(store.head).toBe(this.#world.states.length - 1);
    this.look(store.head);
    for (let offset = store.retainedFrom; offset <= store.head; offset++) {
      const batch = this.#world.given.get(offset);
      if (batch !== undefined) expect(await store.batch(offset)).toStrictEqual(batch);
    }
    store.check();
    let last = store.head;
    let lastAt = store.lastBatch()?.at ?? 0;
    store.changes().subscribe(({ offset, at }) => {
      expect(offset).toBe(++last);
      expect(offset).toBeLessThanOrEqual(medium.floor + medium.entries.length - 1);
      expect(at).toBeGreaterThanOrEqual(lastAt);
      lastAt = at;
      this.look(offset);
      const nested = this.#closing ? undefined : this.#nested.shift();
      if (nested !== undefined) this.call(nested);
    });
    store
      .live((db) => [db.offset, [...db.items.scan('byN')]] as const)
      .subscribe(([offset, rows]) => expect(rows).toEqual(sortedByN(this.#world.states[offset]!)));
  }

  async #openLog(plan: LogPlan) {
    const log = await plan.open();
    const append = log.append.bind(log);
    log.append = async (bodies, schema) => {
      const from = log.head + 1;
      try {
        await append(bodies, schema);
      } catch (error) {
        const fault = (error as MemoirError).code === 'LogRefused' ? 'refused' : log.head < from ? 'lost' : 'stored';
        this.failure ??= { from, to: from + bodies.length - 1, fault };
        throw error;
      }
    };
    return log;
  }

  /** Compares the state at an offset with the model. It may be compacted. The session waits for that when it ends. */
  look(offset: number): void {
    this.#promises.push(this.#look(offset));
  }

  async #look(offset: number): Promise<void> {
    const { store } = this;
    const expected = sortedByN(this.#world.states[offset]!);
    let view;
    try {
      view = await store.asOf(offset);
    } catch (error) {
      expect(error).toMatchObject({ code: 'OffsetCompacted', requested: offset });
      const { floor } = error as MemoirError;
      expect(floor).toBeGreaterThan(offset + 1);
      expect(floor).toBeLessThanOrEqual(store.retainedFrom);
      (await store.asOf(store.retainedFrom - 1)).close();
      return;
    }
    expect([...view.items.scan('byN')]).toEqual(expected);
    expect(view.items.size).toBe(expected.length);
    view.close();
    expect(store.now().offset).toBe(store.head);
  }

  /** Runs a transaction, and checks its outcome. */
  call(call: Call): void {
    const number = this.#calls++;
    const prediction = this.#predict(call);
    this.#mayWait ||= prediction.outcome === 'repeated';
    const mayBeginLate = this.#mayWait;
    const expected = call.expect === undefined ? {} : { expect: this.#head + (call.expect === 'wrong' ? 1 : 0) };
    // The head of the model already includes the new batch.
    if (typeof prediction.outcome === 'number' && call.expect === 'right') expected.expect = prediction.outcome - 1;
    const returned = this.store.transact(
      (tx) => {
        if (call.sequence) tx.nextId('s');
        for (const id of call.deletes) tx.items.delete(id);
        for (const item of call.puts) tx.items.put(item);
        if (call.throws) throw new RangeError('thrown');
      },
      { ...expected, ...(call.id !== undefined && { id: call.id }) },
    );
    const settle = (result: unknown): void => {
      this.#settled.push(number);
      this.#checkOutcome(prediction, result, mayBeginLate);
    };
    this.#promises.push(returned.then(settle, settle));
  }

  get #head(): number {
    return this.#world.states.length - 1;
  }

  #predict(call: Call): Prediction {
    const { states } = this.#world;
    const head = this.#head;
    const common = { after: head, hasFailed: this.failure !== undefined, id: call.id };
    if (common.hasFailed) return { ...common, outcome: 'empty' };
    // The clock advances by less than five minutes, so no id is forgotten.
    const known = call.id !== undefined && states.some(({ id }) => id === call.id);
    if (known) return { ...common, outcome: 'repeated' };
    if (call.expect === 'wrong') return { ...common, outcome: 'Conflict' };
    if (call.throws) return { ...common, outcome: 'thrown' };
    const before = states[head]!;
    const rows = new Map(before.rows);
    for (const id of call.deletes) rows.delete(id);
    for (const item of call.puts) rows.set(item.id, item);
    const sequence = before.sequence + (call.sequence ? 1 : 0);
    const isSame = JSON.stringify(sorted(rows)) === JSON.stringify(sorted(before.rows));
    if (isSame && !call.sequence && call.id === undefined) return { ...common, outcome: 'empty' };
    states.push({ rows, sequence, id: call.id });
    return { ...common, outcome: head + 1, after: head + 1 };
  }

  #checkOutcome({ outcome, after, hasFailed, id }: Prediction, result: unknown, mayBeginLate: boolean): void {
    const { failure } = this;
    if (hasFailed) {
      expect(result).toMatchObject({ code: expect.stringMatching(/^(LogRefused|Aborted)$/) as string });
      return;
    }
    if (failure !== undefined && after >= failure.from) {
      const own = typeof outcome === 'number' && outcome <= failure.to;
      const code = failure.fault === 'refused' ? 'LogRefused' : 'OutcomeUnknown';
      const named = { code, offset: outcome, ...(id !== undefined && { id }) };
      // A call that has waited may begin only after the log has failed.
      const others = mayBeginLate ? /^(LogRefused|Aborted)$/ : /^Aborted$/;
      expect(result).toMatchObject(own ? named : { code: expect.stringMatching(others) as string });
      if (own) expect((result as MemoirError).id).toBeTypeOf('string');
      return;
    }
    expect(this.store.head).toBeGreaterThanOrEqual(after);
    if (outcome === 'thrown') expect(result).toBeInstanceOf(RangeError);
    else if (outcome === 'Conflict') expect(result).toMatchObject({ code: 'Conflict' });
    else if (outcome === 'repeated') expect(result).toMatchObject({ repeated: true, id });
    else if (outcome === 'empty') expect(result).toMatchObject({ appended: false });
    else {
      const { result: _, ...batch } = result as Batch<typeof tables> & { readonly result: unknown };
      expect(batch.offset).toBe(outcome);
      expect(batch.id).toBeTypeOf('string');
      this.#world.given.set(outcome, batch);
      this.acknowledged = Math.max(this.acknowledged, outcome);
    }
  }

  /** Closes the store, and removes the batches from the model that the log must have lost. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.store.close();
    await Promise.all(this.#promises);
    expect(this.#settled).toEqual(Array.from({ length: this.#calls }, (_, i) => i));
    const { failure } = this;
    const head = failure === undefined ? this.#head : failure.fault === 'stored' ? failure.to : failure.from - 1;
    expect(head).toBeGreaterThanOrEqual(this.acknowledged);
    this.#world.states = this.#world.states.slice(0, head + 1);
  }
}

const sorted = (rows: ReadonlyMap<string, Item>) => [...rows].sort(([a], [b]) => (a < b ? -1 : 1));

function sortedByN({ rows }: State): readonly Item[] {
  return [...rows.values()].sort((a, b) => a.n - b.n || (a.id < b.id ? -1 : 1));
}
