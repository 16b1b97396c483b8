// Before its boundary, a projection's table is what today's definition gives for the log up to there.
// See docs/design/the-past.md#the-recomputed-past.
//
// Invariants:
// - A reader takes both its states and its changes from here. Recorded changes do not lead between recomputed states.
// - A table that cannot be recomputed throws when it is read. Its recorded rows are never shown instead.
// - A reader has one state at a time: the next call moves the tables.

import type { ReadContext } from '../../engine/views/read-context.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { PinnedState } from '../../engine/views/view.js';
import { createBatch, type AnyBatch } from '../../log/batch.js';
import { lineageChangedError } from '../../log/position.js';
import { runStepsNow, type Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { Suspension } from '../partial/suspension.js';
import type { PastStateParts } from '../past-states-feature.js';
import { FoldCursor } from './fold-cursor.js';
import { FoldPlan } from './fold-plan.js';
import type { FurtherProjections } from './further-projections.js';
import { Refolder } from './refolder.js';

/** Replaces recorded rows by recomputed ones for one reader, in states and in batches. */
export class RecomputedTables {
  plan: FoldPlan;
  readonly #parts: PastStateParts;
  readonly #pacer: Pacer;
  readonly #further: FurtherProjections | undefined;
  readonly #refolder: Refolder;
  /** The tables that are ready to be read in the present state. */
  #ready = new Set<string>();

  constructor(parts: PastStateParts, pacer: Pacer, further?: FurtherProjections) {
    this.plan = new FoldPlan(parts, further?.definitions);
    this.#parts = parts;
    this.#pacer = pacer;
    this.#further = further;
    this.#refolder = new Refolder(parts, pacer);
  }

  /** The memory of the tables that this reader holds. */
  get bytes(): number {
    return this.#refolder.bytes;
  }

  /** Adopts the rebuilds and erasures since the last call. For a reader of many states, before each one. */
  refresh(): void {
    if (!this.plan.isCurrent) this.plan = new FoldPlan(this.#parts, this.#further?.definitions);
  }

  /** Those of the tables whose recorded rows are read at an offset. */
  recordedAt(offset: number, tables: Iterable<string>): readonly string[] {
    return [...tables].filter((table) => offset >= this.plan.boundaryOf(table));
  }

  /**
   * Runs work on a state, and restarts it whenever it reads a table that takes time to fold.
   *
   * @param preloaded tables to fold beforehand, in one pass
   */
  *run<A>(state: PinnedState, work: (state: PinnedState) => Steps<A>, preloaded: readonly string[] = []): Steps<A> {
    const suspension = new Suspension();
    const covered = yield* this.#cover(state, preloaded, (folding) => suspension.now(folding));
    return yield* covered === state ? work(state) : suspension.repeat(() => work(covered));
  }

  /**
   * Returns a state for a view that the program holds. An asynchronous reader folds all tables now, because its view
   * cannot wait later. If this throws, it releases the state.
   */
  *open(state: PinnedState): Steps<PinnedState> {
    try {
      return yield* this.#cover(state, this.#pacer.isSync ? [] : this.plan.foldedAt(state.offset), runStepsNow);
    } catch (error) {
      state.release();
      this.close();
      throw error;
    }
  }

  /**
   * The same batch, with the changes that today's folds make of it in some tables.
   *
   * @param onRefused gets each table that cannot be recomputed, whose changes are left out. Default: throw its error.
   */
  *convert(batch: AnyBatch, tables: readonly string[], onRefused = rethrow): Steps<AnyBatch> {
    const { plan } = this;
    const { offset, at, id, hasGeneratedId, meta, events, sequences } = batch;
    const folded = tables.filter((table) => offset <= plan.boundaryOf(table));
    if (folded.length === 0) return batch;
    this.#refolder.aimAt({ plan, offset, batch });
    yield* this.#fold(folded);
    const changes = batch.changes.filter(({ table }) => !folded.includes(table));
    for (const table of folded) {
      const result = this.#refolder.resultOf(plan.ownerOf(table)!)!;
      if (result instanceof MemoirError) onRefused(result, table);
      else for (const change of result.changes!) if (change.table === table) changes.push(change);
    }
    return createBatch({ offset, at, id, hasGeneratedId, meta, changes, events, sequences });
  }

  /** Moves the tables to the cache, for later readers. This object can still be used afterwards. */
  close(): void {
    this.#refolder.close();
  }

  /** @param now runs steps from within a query */
  *#cover(state: PinnedState, preloaded: readonly string[], now: (steps: Steps<void>) => void): Steps<PinnedState> {
    const { plan } = this;
    const { log } = this.#parts;
    const { offset } = state;
    const folded = plan.foldedAt(offset);
    this.#refolder.aimAt({ plan, offset });
    if (folded.length === 0) return state;
    const { lineage } = log;
    const stamp = log.stamp();
    this.#ready = new Set();
    yield* this.#load(folded.filter((table) => preloaded.includes(table)));
    const substitute = (table: string, context: ReadContext): UntypedTableReader | undefined => {
      if (!folded.includes(table)) return undefined;
      context.assertOpen();
      if (!this.#ready.has(table)) {
        if (stamp.hasDiverged) throw lineageChangedError(log, lineage);
        now(this.#load([table]));
      }
      const result = this.#refolder.resultOf(plan.ownerOf(table)!)!;
      if (result instanceof MemoirError) throw result;
      return new UntypedTableReader(result.engine.tables.get(table)!, atVersion(context, Infinity));
    };
    if (this.#further === undefined) return { ...state, substitute };
    const { tables, View } = this.#further;
    return { ...state, substitute, tables: new Map([...state.tables, ...tables]), View };
  }

  *#load(tables: readonly string[]): Steps<void> {
    yield* this.#fold(tables);
    for (const table of tables) {
      const result = this.#refolder.resultOf(this.plan.ownerOf(table)!);
      if (result instanceof FoldCursor) yield* result.sort(table, this.#pacer);
      this.#ready.add(table);
    }
  }

  #fold(tables: readonly string[]): Steps<void> {
    return this.#refolder.fold(this.plan.projections.filter((one) => tables.some((table) => one.tables.has(table))));
  }
}

/** The state of `asOf`, with the tables that must be folded for it. If this throws, it releases the state. */
export function* withRecomputedTables(parts: PastStateParts, state: PinnedState, pacer: Pacer): Steps<PinnedState> {
  if (state.offset >= Math.max(...parts.projectionPast.boundaries.values())) return state;
  const recomputed = new RecomputedTables(parts, pacer);
  const release = (): void => {
    recomputed.close();
    state.release();
  };
  return { ...(yield* recomputed.open(state)), release };
}

function rethrow(error: MemoirError, _table: string): void {
  throw error;
}

/** The versions of the store's engine mean nothing in an engine that folds beside it. */
export function atVersion(context: ReadContext, version: number): ReadContext {
  const { offset, lineage, readSet, filterRows } = context;
  const assertOpen = (): void => context.assertOpen();
  return { version, snapshotVersion: () => version, offset, lineage, readSet, filterRows, assertOpen };
}
