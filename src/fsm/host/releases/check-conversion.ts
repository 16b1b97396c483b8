import { json, MemoirError, type LogPlan } from '../../../core/facade.js';
import { nodeReleaseOf } from '../../../store/facade.js';
import { buildFsm } from '../../create-fsm.js';
import { newestSchema } from '../../folder/machine-folder.js';
import type { Hosting } from '../../plan-machine.js';
import type { Releases } from './releases.js';

/**
 * Checks at startup that the previous release can be converted to the newest one without losing data by accident.
 * Every table, event type and field that it lacks must be named in `drop` or `retired`.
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
  const stored = folder && (await newestSchema(folder));
  const active = nodeReleaseOf(stored) ?? 0;
  // Only the folder has the cluster's schema history. Without it, the leader's trial conversion decides.
  const withHistory = active === previous.number ? newest.encoder.setup.hosted.conversionFrom(stored!) : undefined;
  const mayRollBack = previous.number > 1 && (withHistory?.isReadable ?? true);
  try {
    using next = buildFsm(newest.options, hosting);
    await next.restoreAs(encoder.snapshot().persist(), { codec: options.codec ?? json });
  } catch (error) {
    // A rollback to earlier definitions is checked against the rows, not the types.
    if (!isMisfit(error) || !mayRollBack) throw error;
  }
  const { hosted } = encoder.setup;
  const checks = newest.encoder.setup.hosted.conversionFrom(hosted.schema);
  hosted.checkRemovedProjections(checks);
  checks.checkNames(digests, previous.number > 1 || active > previous.number);
  withHistory?.checkNames(digests);
}

/** True for a schema mismatch that a rollback could explain. A missing `migrate` step is always an error. */
function isMisfit(error: unknown): boolean {
  return error instanceof MemoirError && error.code === 'SchemaIncompatible' && error.reason !== 'ReleaseTooOld';
}
