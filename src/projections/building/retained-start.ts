import { copyRows } from '../../engine/tables/copy-rows.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { PinnedState } from '../../engine/views/view.js';
import { incompleteRanges } from '../../log/system-catalog/incomplete-ranges.js';
import { runSteps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { ownerOf } from '../past/refusals.js';
import type { ProjectionParts } from '../projections-feature.js';
import { checkedLogOf } from './log-input.js';
import { applyLogged, loadSnapshot, snapshotsUpTo, SnapshotUnusable } from './recorded-start.js';
import type { StandaloneProjection } from './standalone-projection.js';

/**
 * Finds and loads the state at which a build with `from: 'retained'` starts: the oldest snapshot whose later batches
 * are all retained and intact. See docs/design/projections.md#without-the-first-batches.
 */
export class RetainedStart {
  readonly #parts: ProjectionParts;
  readonly #isInBackground: boolean;
  /** The offset up to which the present attempt has got. Its snapshot is not later than that. */
  #reached = 0;
  /** Set once an attempt has failed. The next one needs a snapshot after that offset. */
  #failure: { readonly offset: number; readonly error: unknown } | undefined;

  constructor(parts: ProjectionParts, { isInBackground = false } = {}) {
    this.#parts = parts;
    this.#isInBackground = isInBackground;
  }

  get avoidsFirstBatches(): boolean {
    return this.#failure !== undefined;
  }

  /** Returns the offset after which the batches are to be folded; undefined if the projection does not allow that. */
  async load({ definition, engine, group, sources, upstream }: StandaloneProjection): Promise<number | undefined> {
    if (!definition.mayStartAtSnapshot) return undefined;
    const others = upstream === undefined ? [] : [upstream.state];
    if (!this.#isInBackground) return this.#loadTables([{ engine, group }, ...others]);
    // A background projection starts without rows, even if the store has tables of the same names.
    const definitions = [...definitionsOf(engine)].filter(([name]) => sources.has(name));
    const copies = new Engine(new Map(definitions), this.#parts.settings.filterRows);
    const start = await this.#loadTables([{ engine: copies, group: [] }, ...others]);
    copyRows(copies.tables, copies.version, engine);
    return start;
  }

  async #loadTables(targets: readonly Pick<StandaloneProjection, 'engine' | 'group'>[]): Promise<number> {
    const parts = this.#parts;
    const { retained } = parts;
    const pacer = new TimeSlice(platform);
    const input = { source: parts, log: checkedLogOf(retained, pacer), pacer };
    const all = await runSteps(snapshotsUpTo(input, retained.head));
    const snapshots = all.filter((offset) => offset > (this.#failure?.offset ?? -1));
    const complete = targets.map(({ engine }) => firstCompleteState(parts, engine));
    const start = Math.max(snapshots[0] ?? retained.retainedFrom - 1, ...complete);
    const snapshot = snapshots.findLast((offset) => offset <= start);
    if (snapshot === undefined) {
      this.#reached = Infinity;
      if (this.#failure !== undefined) throw this.#failure.error;
      // A store in memory has no snapshots, but it has the state before its oldest batch.
      for (const { engine } of targets) await copyPastRows(parts, start, engine, []);
    } else {
      this.#reached = snapshot;
      for (const { engine, group } of targets) {
        await runSteps(loadSnapshot(input, snapshot, engine, group));
        await runSteps(applyLogged(input, engine, snapshot, start));
      }
    }
    return start;
  }

  /** Call when an attempt has ended. @param offset the newest batch that the attempt has folded */
  noteProgress(offset: number): void {
    this.#reached = Math.max(this.#reached, offset);
  }

  /** True if the build may try again after an error, from a later snapshot. */
  continuesAfter(error: unknown): boolean {
    const isDamage = error instanceof MemoirError && error.code === 'Damaged';
    if (this.#reached === Infinity || !(isDamage || error instanceof SnapshotUnusable)) return false;
    if (isDamage) this.#parts.settings.onError(error);
    this.#failure = { offset: this.#reached, error };
    return true;
  }
}

/** The offset from which no erasure has removed rows of the projections whose tables an engine has. */
function firstCompleteState({ metadata, settings }: ProjectionParts, engine: Engine): number {
  const owners = new Set(engine.tables.keys().map((table) => ownerOf(settings.projections, table)));
  const ranges = incompleteRanges(metadata.sequences).filter(({ projection }) => owners.has(projection));
  return ranges.reduce((first, { to }) => Math.max(first, to + 1), 0);
}

/** Fills an engine with the store's rows at an offset. @param checked the tables that must have been readable then */
export async function copyPastRows(
  parts: ProjectionParts,
  offset: number,
  engine: Engine,
  checked: Iterable<string>,
): Promise<void> {
  const { projectionPast, retention, reconstruction } = parts;
  const past: Pick<PinnedState, 'tables' | 'version' | 'checkTable'> =
    projectionPast.sourceOf(offset) === 'memory'
      ? { tables: parts.engine.tables, version: retention.versions.at(offset) }
      : await runSteps(reconstruction.rebuild(offset, new TimeSlice(platform)));
  for (const table of checked) past.checkTable?.(table);
  copyRows(past.tables, past.version, engine);
}
