// Compares the folds of projections with what the log has recorded of them, from the newest batch backwards. Each batch
// is first undone, and then folded again from the rows that it had before it. So this needs neither the first batches
// nor a long time. See src/projections/README.md#changed-folds.

import { applyChange, revertBatch } from '../../engine/tables/apply-batch.js';
import { copyRowsInSteps } from '../../engine/tables/copy-rows.js';
import { invertChange } from '../../engine/tables/diff.js';
import { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { BatchReader } from '../../log/history/archive.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { tablesForRebuild } from '../../projections/building/standalone-projection.js';
import { BatchCheck, inEngineTransaction } from '../../projections/checks/batch-check.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { approximateBytes } from '../encoding/stored-batches.js';
import { ComparedRange } from './compared-range.js';
import { floorOf, readerOf, type ScrubbedLog } from './scrubbed-state.js';

type Definitions = readonly ProjectionDefinition[];

/** By projection: the newest batch for which its folds give other rows than the log has. */
type Differing = Map<string, number>;

/** How much of the log an opening compares. Counts give all machines the same result. */
const NEWEST = { inputs: 1000, batches: 10_000, bytes: 2 ** 22 };

/** The most batches that are read at a time. */
const PAGE_BATCHES_MAX = 256;

/**
 * Compares the newest inputs of each projection, on the tables of the store, which stay as they are. Also returns the
 * projections that have had no input since a repair, so that the log says nothing about their folds.
 */
export function* compareNewestInputs(
  parts: ProjectionParts,
  stored: ScrubbedLog | undefined,
  definitions: Definitions,
  pacer: Pacer,
): Steps<{ readonly differing: Differing; readonly justRepaired: readonly string[] }> {
  const { log, committer, engine } = parts;
  const { head } = log;
  const range = new ComparedRange(parts, definitions, NEWEST.inputs);
  const older: AnyBatch[] = [];
  let bytes = 0;
  const pages = new LogPages(parts, stored, definitions, pacer);
  while (!range.isComplete && head - pages.next < NEWEST.batches && bytes < NEWEST.bytes && pages.hasNext) {
    const page = range.take(yield* pages.read());
    older.push(...page);
    bytes += page.reduce((sum, batch) => sum + approximateBytes(batch), 0);
  }
  // The tables also have the batches that were appended meanwhile, which only need to be undone.
  const newer = Array.from({ length: committer.head - head }, (_, i) => committer.find(committer.head - i));
  const differing: Differing = new Map();
  if (!newer.includes(undefined) && range.hasInputs)
    compareBackwards(parts, engine, range, [...(newer as AnyBatch[]), ...older], differing);
  return { differing, justRepaired: range.justRepaired };
}

/**
 * Compares the batches that the log has retained, on a copy of the tables.
 *
 * @param first a batch that has differed in another process. The comparison ends there, and counts it as differing if
 * it cannot get that far.
 */
export function* compareRetainedInputs(
  parts: ProjectionParts,
  stored: ScrubbedLog | undefined,
  definition: ProjectionDefinition,
  pacer: Pacer,
  first?: number,
): Steps<Differing> {
  const range = new ComparedRange(parts, [definition], Infinity);
  const pages = new LogPages(parts, stored, [definition], pacer);
  const engine = yield* copyOfTables(parts, definition, pacer);
  const differing: Differing = new Map();
  while (!range.isComplete && pages.hasNext && pages.next >= (first ?? 0) && differing.size === 0) {
    const page = range.take(yield* pages.read());
    compareBackwards(parts, engine, range, page, differing);
    for (const batch of page) revertBatch(engine, { ...batch, changes: changesOf(batch, [definition]) });
    engine.trim(engine.version, Infinity);
  }
  if (first !== undefined && differing.size === 0 && (pages.next >= first || !range.has(definition.name, first)))
    differing.set(definition.name, first);
  return differing;
}

/** @param batches newest first; the engine has the state after the first */
function compareBackwards(
  parts: ProjectionParts,
  engine: Engine,
  range: ComparedRange,
  batches: readonly AnyBatch[],
  differing: Differing,
): void {
  const checks = range.definitions.map((one) => new BatchCheck(parts, one, engine));
  inEngineTransaction(parts, engine, () => {
    for (const batch of batches) {
      const changes = changesOf(batch, range.definitions);
      engine.provisionally(() => {
        for (const change of changes.toReversed()) applyChange(engine, batch.offset, invertChange(change));
      });
      for (const check of checks) {
        const { name } = check.definition;
        if (!differing.has(name) && range.has(name, batch.offset) && check.compareInTransaction(batch) === 'different')
          differing.set(name, batch.offset);
      }
    }
  });
}

function changesOf({ changes }: AnyBatch, definitions: Definitions): readonly AnyChange[] {
  return changes.filter(({ table }) =>
    definitions.some(({ tables, sources }) => tables.has(table) || sources.has(table)),
  );
}

function* copyOfTables(parts: ProjectionParts, definition: ProjectionDefinition, pacer: Pacer): Steps<Engine> {
  const { engine, retention, log, settings } = parts;
  const copy = new Engine(tablesForRebuild(definition, engine), settings.filterRows);
  const state = retention.pinState(log.head, `the scrub of ${definition.name}`);
  try {
    for (const _ of copyRowsInSteps(state.tables, state.version, copy)) if (pacer.isDue()) yield pacer.pause();
  } finally {
    state.release();
  }
  return copy;
}

/** Reads the log backwards from its present head, in pages that begin small, since a batch can be large. */
class LogPages {
  /** The newest batch that was not read. */
  next: number;
  readonly #floor: number;
  readonly #reader: BatchReader;
  #size = 1;

  constructor(parts: ProjectionParts, stored: ScrubbedLog | undefined, definitions: Definitions, pacer: Pacer) {
    const tables = [...new Set(definitions.flatMap((one) => [...one.tables.keys(), ...one.sources.keys()]))];
    const events = [...new Set(definitions.flatMap((one) => [...one.events.keys()]))];
    this.next = parts.log.head;
    // An erasure has rewritten the batches before it.
    this.#floor = Math.max(floorOf(parts, stored), (erasureOffset(parts.metadata.sequences) ?? 0) + 1);
    this.#reader = readerOf(parts, stored, { tables, events }, pacer);
  }

  get hasNext(): boolean {
    return this.next >= this.#floor;
  }

  /** The next page, newest first. */
  *read(): Steps<readonly AnyBatch[]> {
    const first = Math.max(this.#floor, this.next - this.#size + 1);
    const page: AnyBatch[] = [];
    for (let offset = first; offset <= this.next; offset++) page.push(yield* this.#reader.at(offset));
    this.next = first - 1;
    this.#size = Math.min(2 * this.#size, PAGE_BATCHES_MAX);
    return page.reverse();
  }
}
