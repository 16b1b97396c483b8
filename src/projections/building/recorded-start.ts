// The rows from which a projection is folded if that cannot begin with the first batch: those of a snapshot, with the
// logged changes up to some offset. See docs/design/projections.md#without-the-first-batches.

import { applyBatch } from '../../engine/tables/apply-batch.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError, type ErrorCode } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';
import type { CheckedLog } from './log-input.js';
import { derivedTablesOf } from './projection-versions.js';
import { withLeftOverRows } from './whole-rebuild.js';

/** What loading such rows needs of a store. */
export interface StartInput {
  readonly source: ProjectionParts;
  readonly log: CheckedLog;
  readonly pacer: Pacer;
}

/** Says that a snapshot lacks rows that are needed, so that the next one must be tried. */
export class SnapshotUnusable extends Error {}

/** The errors of snapshots and batches that are damaged, were deleted meanwhile, or do not fit today's definitions. */
const UNREADABLE: readonly ErrorCode[] = [
  'Damaged',
  'FormatUnknown',
  'KeyInvalid',
  'OffsetCompacted',
  'OffsetInvalid',
  'RowInvalid',
  'SchemaIncompatible',
];

export function isUnreadableHistory(error: unknown): error is MemoirError {
  return error instanceof MemoirError && UNREADABLE.includes(error.code);
}

/** The offsets of the snapshots whose later batches are all retained, oldest first. 0 stands for the empty state. */
export function* snapshotsUpTo({ source, log, pacer }: StartInput, last: number): Steps<readonly number[]> {
  const { archive } = source.retained;
  const stored = archive === undefined ? [] : yield* archive.snapshots(pacer);
  return [...new Set([0, ...stored])].filter((one) => one >= log.floor - 1 && one <= last).sort((a, b) => a - b);
}

/**
 * Loads a snapshot into the empty engine of a group of projections.
 *
 * @returns false if the snapshot lacks the rows of one of the projections, which then has none
 */
export function* loadSnapshot(
  { source, pacer }: StartInput,
  offset: number,
  engine: Engine,
  group: readonly ProjectionDefinition[],
): Steps<boolean> {
  if (offset === 0) return true;
  const snapshot = yield* source.reconstruction.openSnapshot(offset, pacer);
  if (snapshot.isLossy) throw new SnapshotUnusable();
  const stored = source.projector?.definitions ?? [];
  // The tables of a background projection are not in the store's snapshots, although they may have the same names.
  const hasRows = (one: ProjectionDefinition): boolean =>
    stored.some(({ name }) => name === one.name) &&
    one.pipeline?.scope !== 'build' &&
    derivedTablesOf(one, stored).every((table) => snapshot.canRead(table));
  const empty = new Set(group.flatMap((one) => (hasRows(one) ? [] : [...one.tables.keys()])));
  yield* snapshot.load(engine, new Set(engine.tables.keys()).difference(empty));
  return empty.size === 0;
}

/** Applies the logged changes of the engine's tables, from the batch after `from` up to `to`. */
export function* applyLogged({ log }: StartInput, engine: Engine, from: number, to: number): Steps<void> {
  const tables = [...engine.tables.keys()];
  const input = log.read(to, { tables, events: [], withoutBefore: tables }, from + 1);
  yield* input((batches) => {
    for (const batch of batches) applyToCopy(engine, withLeftOverRows(engine, batch));
  });
}

/** Applies the changes of the tables that an engine has, and keeps no history. */
export function applyToCopy(engine: Engine, { offset, changes }: Pick<AnyBatch, 'offset' | 'changes'>): void {
  applyBatch(engine, { offset, changes: changes.filter(({ table }) => engine.tables.has(table)) });
  engine.trim(engine.version, Infinity);
}
