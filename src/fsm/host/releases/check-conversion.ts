import { json, MemoirError, type LogPlan } from '../../../core/facade.js';
import { nodeReleaseOf } from '../../../store/facade.js';
import { buildFsm } from '../../create-fsm.js';
import { newestSchema } from '../../folder/machine-folder.js';
import type { Hosting } from '../../plan-machine.js';
import type { NodeRelease, Releases } from './releases.js';

/**
 * Checks at startup that the previous release can be converted to the newest one without losing data by accident.
 * Every dropped table and field must be named in `drop`.
 *
 * @throws (rejects) `SchemaIncompatible`
 */
export async function checkConversion(
  { newest, previous }: Releases,
  hosting: Hosting,
  folder: LogPlan | undefined,
): Promise<void> {
  if (previous === undefined) return;
  const { encoder, options, digests } = previous;
  try {
    using next = buildFsm(newest.options, hosting);
    await next.restoreAs(encoder.snapshot().persist(), { codec: options.codec ?? json });
  } catch (error) {
    if (!isMisfit(error) || !(await mayRollBack(newest, previous, folder))) throw error;
  }
  const { hosted } = encoder.setup;
  const checks = newest.encoder.setup.hosted.conversionFrom(hosted.schema);
  hosted.checkRemovedProjections(checks);
  const loss = checks.lossError(digests);
  if (loss !== undefined) throw loss;
}

/** True for a schema mismatch that a rollback could explain. A missing `migrate` step is always an error. */
function isMisfit(error: unknown): boolean {
  return error instanceof MemoirError && error.code === 'SchemaIncompatible' && error.reason !== 'ReleaseTooOld';
}

/**
 * Whether the release may be a rollback to earlier definitions, which are checked against the rows, not the types. That
 * takes the cluster's schema history. If the folder lacks it, the leader's trial conversion decides.
 */
async function mayRollBack(newest: NodeRelease, previous: NodeRelease, folder: LogPlan | undefined): Promise<boolean> {
  if (previous.number === 1) return false;
  const stored = folder && (await newestSchema(folder));
  if (stored === undefined || nodeReleaseOf(stored) !== previous.number) return true;
  return newest.encoder.setup.hosted.conversionFrom(stored).isReadable;
}
