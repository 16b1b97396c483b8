import type { ReadableLog } from '../../log/byte-log.js';
import { prepareForWrites } from '../../core/store-parts.js';
import { upgradesBase } from '../../log/system-catalog/upgrade-progress.js';
import type { VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { ProjectionRebuilder } from '../../projections/projection-rebuilder.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { withOldData } from '../../history/old-data.js';
import { loadOldState, readOldState, type OldView } from './old-state.js';
import { pendingUpgrades } from './pending-upgrades.js';
import type { UpgradeParts } from './upgrades-feature.js';
import type { UpgradeDefinition } from './upgrade.js';
import { UpgradeRun, type UpgradeStart, type UpgradeStep } from './upgrade-run.js';

type UpgradeWriter = Pick<StoreWriter, 'transact' | 'commit' | 'readOlder'>;

export interface UpgradeJob {
  readonly parts: UpgradeParts;
  readonly writer: UpgradeWriter;
  /** The log outside the process. */
  readonly log: ReadableLog;
  /** The schedule of snapshots. */
  readonly schedule: { isPaused: boolean };
  /** Calls a function again if another process was first to write. */
  readonly repeat?: Repeat;
}

type Repeat = (attempt: () => Promise<unknown>) => Promise<unknown>;

/**
 * Runs the upgrades that a log still needs, before the store is open to others. If the process ends in between, the
 * next one continues. Stale projections are left to be rebuilt afterwards.
 *
 * @throws (rejects) what an upgrade throws; `SchemaIncompatible` if its old definitions do not fit the log
 */
export async function runUpgrades({
  parts,
  writer,
  log,
  schedule,
  repeat = (attempt) => attempt(),
}: UpgradeJob): Promise<void> {
  if (pendingUpgrades(parts).length === 0) return;
  // A rebuild must fold the log as it is read after the upgrade.
  parts.verifier.keptPass.release();
  prepare(parts, writer);
  const act = (step: UpgradeStep): Promise<unknown> => repeat(() => Promise.resolve(transact(step, parts, writer)));
  schedule.isPaused = true;
  try {
    // Do the dry run only on the first attempt: it is slow, and would further delay a retry after a conflict.
    for (let attempt = 1; !(await runAll(parts, log, act, attempt === 1)); attempt++);
  } finally {
    schedule.isPaused = false;
  }
}

/** Runs the pending upgrades of a store in memory that started from a snapshot, synchronously. */
export function runUpgradesNow(parts: UpgradeParts, writer: UpgradeWriter, snapshot: VerifiedSnapshotFile): void {
  const upgrades = pendingUpgrades(parts);
  if (upgrades.length === 0) return;
  prepare(parts, writer);
  const olds = new Map(upgrades.map((upgrade) => [upgrade, loadOldState(parts.settings, upgrade, snapshot)]));
  const run = new UpgradeRun(parts, { base: snapshot.offset, head: snapshot.offset, isResumed: false }, olds);
  try {
    for (const step of run.steps()) transact(step, parts, writer);
  } catch (error) {
    throw run.explain(error);
  } finally {
    for (const { view } of olds.values()) view.close();
  }
}

function prepare(parts: UpgradeParts, writer: UpgradeWriter): void {
  new ProjectionRebuilder(parts, writer).suspendStale();
  prepareForWrites(parts);
}

/** Runs an upgrade's transaction with expiry suspended, since its `old` view still has the expired rows. */
function transact({ body, options }: UpgradeStep, { expirer }: UpgradeParts, writer: UpgradeWriter): unknown {
  return expirer.pauseDuring(() => writer.transact(body, options));
}

/** Returns false if another process has written in the meantime. */
async function runAll(
  parts: UpgradeParts,
  log: ReadableLog,
  act: (step: UpgradeStep) => Promise<unknown>,
  rehearses: boolean,
): Promise<boolean> {
  const start = await startOf(parts, log);
  const upgrades = pendingUpgrades(parts);
  const olds = new Map<UpgradeDefinition, OldView>();
  for (const upgrade of upgrades) olds.set(upgrade, await readOldState(parts.settings, upgrade, log, start));
  const run = new UpgradeRun(parts, start, olds);
  const hasSeveralSteps = upgrades.length > 1 || upgrades[0]?.portions !== undefined;
  try {
    if (rehearses && hasSeveralSteps && !start.isResumed)
      await withOldData(parts, () => parts.expirer.pauseDuring(() => run.rehearse()));
    for (const step of run.steps()) await act(step);
    return true;
  } catch (error) {
    if (run.isOvertaken(error)) return false;
    throw run.explain(error);
  } finally {
    for (const { view } of olds.values()) view.close();
  }
}

/**
 * Finds where the upgrades start. Interrupted upgrades are resumed, unless a release without them has written since:
 * then they restart from the current state.
 */
async function startOf({ committer, allMetadata }: UpgradeParts, log: ReadableLog): Promise<UpgradeStart> {
  const { head } = committer;
  const base = upgradesBase(allMetadata.at(-1)!.newest?.sequences);
  const isResumed = base > 0 && (await canRead(log, base));
  return { base: isResumed ? base : head, head, isResumed };
}

/** True if the log still has the state at an offset. */
async function canRead({ floor, shelf }: ReadableLog, offset: number): Promise<boolean> {
  return floor === 1 || (await shelf.list()).some((saved) => saved >= floor - 1 && saved <= offset);
}
