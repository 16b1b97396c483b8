import { NO_FILES } from '../../txn/commit/log-appender.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogRewrite, RewrittenFiles } from '../../log/byte-log.js';
import { guardBatch, batchForCaller } from '../../log/batches/defensive-copies.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { watchSubscriptions } from '../../changes/subscriptions/subscription-status.js';
import type { ErasureParts } from './erasure-parts.js';
import type { ErasureReceipt } from './erasure-types.js';
import { eraseFromMemory, erasureOf } from './storage/erase-from-memory.js';
import type { ErasureLog } from './storage/erasure-log.js';
import { refusalError } from './places/found-places.js';
import { runningFollowers } from './refolding/followers.js';
import { forEachInSlices, History } from './storage/history.js';
import { keepingMirrors, type ErasableMirror } from './storage/mirrors.js';
import { checkErasure, type ErasureRequest } from './targets/plan-erasure.js';
import { PreparedErasure, type ErasureAttempt } from './prepared-erasure.js';
import { ProjectionCorrections } from './refolding/projection-corrections.js';
import type { StoredErasure } from './storage/stored-log-change.js';

/** The maximum number of attempts to erase a row that is changed concurrently. */
const ATTEMPTS = 10;

/** After this many attempts, concurrent writes to other rows are ignored, since they could starve the erasure. */
const ATTEMPTS_WITH_OTHERS = 3;

/** The number of batches in the `preview` of a dry run. */
const PREVIEW_MAX = 1000;

/** The copies of data that no store's erasure can reach. */
const NOT_REACHED = [
  'backups, snapshots and copies of the folder that were made earlier',
  'what consumers of the streams have stored, and replicas that are not connected',
  'free space of the disk, which keeps removed data until it is written again',
];

/**
 * Implements `erase`.
 *
 * memoir cannot repeat an erasure after a restore: it keeps no list of erased rows, because a primary key such as an
 * email address is personal data too.
 *
 * @param mirrors those of the original, if the store is a copy that will replace it
 */
export async function eraseRow(
  parts: ErasureParts,
  erasureLog: ErasureLog,
  target: unknown,
  options: unknown,
  mirrors?: readonly ErasableMirror[],
): Promise<ErasureReceipt> {
  const request = checkErasure(parts, target, options);
  return erasureLog.runExclusive(async () => {
    const failed = new Set<string>();
    // The online builds of a release can end one after the other, so each may cost an attempt that does not count.
    let rebuildsLeft = parts.settings.projections.length;
    for (let attempts = 0; attempts < ATTEMPTS;) {
      parts.streams.checkOpen();
      const history = new History(parts, erasureLog);
      const projections = new ProjectionCorrections(parts, history, failed);
      const attempt = { parts, request, history, projections, mirrors: mirrors ?? keepingMirrors(parts) };
      try {
        const receipt = await (request.isDryRun
          ? dryRun(attempt, erasureLog)
          : erase(attempt, erasureLog, attempts < ATTEMPTS_WITH_OTHERS));
        if (receipt !== undefined) return receipt;
        if (!projections.wasRebuilt || rebuildsLeft-- <= 0) attempts++;
        // The history ends at the durable head, so a batch that is still pending would outdate the next attempt too.
        await parts.committer.waitForPending(false).catch(() => undefined);
      } catch (error) {
        const names = projections.failedBy(error);
        if (names.length === 0) throw isTooLarge(error) ? tooLargeError(request, error) : error;
        for (const name of names) failed.add(name);
      } finally {
        // A rebuild may have corrected what made a refold fail.
        if (projections.wasRebuilt) failed.clear();
        history.close();
      }
    }
    throw conflictError(request);
  });
}

async function dryRun(attempt: ErasureAttempt, erasureLog: ErasureLog): Promise<ErasureReceipt> {
  const { parts, history } = attempt;
  const forCaller = (batch: AnyBatch): AnyBatch => {
    guardBatch(batch, parts.settings.rules);
    return batchForCaller(batch, parts.settings);
  };
  const preview: { before: AnyBatch; after: AnyBatch }[] = [];
  const prepared = await PreparedErasure.prepare(attempt, (before, after) => {
    if (preview.length < PREVIEW_MAX) preview.push({ before: forCaller(before), after: forCaller(after) });
  });
  await erasureLog.rehearse(storedErasure(attempt, prepared));
  refuseIncomplete(attempt, prepared);
  history.close();
  const receipt = receiptOf(attempt, prepared, parts.committer.head + 1, erasureLog.notReached);
  return { ...receipt, at: parts.transactions.now(), files: cloneData(NO_FILES), preview: preview as never };
}

/** Rewrites the log, and commits the erasure. Returns undefined if the erasure must be prepared again. */
async function erase(
  attempt: ErasureAttempt,
  erasureLog: ErasureLog,
  comparesOthers: boolean,
): Promise<ErasureReceipt | undefined> {
  const { parts, history } = attempt;
  const prepared = await PreparedErasure.prepare(attempt);
  if (attempt.projections.wasRebuilt) return undefined;
  const { redactor } = prepared;
  if (prepared.places().open.length > 0) {
    // The files can have further places, such as dropped fields. Report them all at once, as a dry run does.
    await erasureLog.rehearse(storedErasure(attempt, prepared));
    refuseIncomplete(attempt, prepared);
  }
  const rewrite = await erasureLog.rewrite(storedErasure(attempt, prepared));
  const step = async (): Promise<Committed | undefined> => {
    if (!prepared.isCurrent(comparesOthers)) return undefined;
    // This includes the files, and the batches that were written since the search. No other can come before the commit.
    refuseIncomplete(attempt, prepared);
    return commit(parts, prepared, erasureLog, rewrite);
  };
  let committed: Committed | undefined;
  try {
    // After a crash, nothing would know the values any more, so the mirrors come before the commit.
    await prepared.eraseFromMirrors();
    await forEachInSlices(prepared.catchUp(parts.log.head));
    committed = await (erasureLog.repeat?.(step) ?? step());
  } finally {
    if (committed === undefined) await rewrite?.cancel();
  }
  if (committed === undefined) return undefined;
  const { files, at, end } = committed;
  try {
    history.close();
    // Yield first, so that waiting followers get the erasure's batch before it is redacted in memory.
    await platform.pause();
    await forEachInSlices(eraseFromMemory(parts, redactor, redactor.last));
  } finally {
    end(true);
  }
  return { ...receiptOf(attempt, prepared, redactor.last, rewrite?.notReached), at, files: cloneData(files) };
}

function refuseIncomplete({ request }: ErasureAttempt, prepared: PreparedErasure): void {
  const { open } = prepared.places();
  if (open.length > 0) throw refusalError(request.table.name, open);
}

interface Committed {
  readonly files: RewrittenFiles;
  readonly at: number;
  /** Call when the store no longer has the values in memory. */
  readonly end: (isCommitted: boolean) => void;
}

async function commit(
  { erasures }: ErasureParts,
  prepared: PreparedErasure,
  erasureLog: ErasureLog,
  rewrite: LogRewrite | undefined,
): Promise<Committed> {
  const end = erasures.begin(erasureOf([prepared.redactor]));
  try {
    let batch: AnyBatch | undefined;
    const files = await erasureLog.commit(() => (batch = prepared.append()), rewrite);
    return { files, at: batch!.at, end };
  } catch (error) {
    end(false);
    throw error;
  }
}

function storedErasure({ request }: ErasureAttempt, prepared: PreparedErasure): StoredErasure {
  return { redactor: prepared.redactor, table: request.table.name, reach: (offset) => prepared.reach(offset) };
}

function receiptOf(
  { parts, history, projections }: ErasureAttempt,
  prepared: PreparedErasure,
  offset: number,
  notReached: readonly string[] = NOT_REACHED,
) {
  const { findings } = prepared.redactor;
  const followers = runningFollowers(parts).map(
    ({ name }) => `the background projection ${name}, until it has folded batch ${offset}`,
  );
  return {
    isFound: prepared.isFound,
    offset,
    batches: [...findings.changed].filter((one) => one !== offset).sort((a, b) => a - b),
    refolded: projections.refolded.map(({ name }) => name),
    lostHistory: projections.lostHistory,
    searched: prepared.searched,
    kept: prepared.places().kept,
    historyFrom: history.floor,
    holders: parts.retention.holders().filter((holder) => holder.kind === 'view' && holder.offset < offset),
    notReached: [...notReached, ...followers, ...watchSubscriptions(parts)()],
  };
}

function conflictError({ table }: ErasureRequest): MemoirError {
  const message =
    `the row of ${table.name}, or data that belong to it, changed whenever it was about to be erased, or a ` +
    'projection was rebuilt: try again later';
  return new MemoirError('Conflict', message, { table: table.name });
}

function isTooLarge(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'BatchTooLarge' && error.reason === undefined;
}

/** Replaces the error of an oversized transaction, whose advice to split it does not apply to an erasure. */
function tooLargeError({ table }: ErasureRequest, cause: MemoirError): MemoirError {
  const { limit, actual } = cause;
  const message =
    `erasing this row of ${table.name} changes more of the current state than the log, batchChangesMax or ` +
    'batchBytesMax allows in one batch. First, in several transactions, delete the rows that go with it, and ' +
    'truncate the streams that are state and have its events';
  const sizes = limit === undefined || actual === undefined ? {} : { limit, actual };
  return new MemoirError('BatchTooLarge', message, { table: table.name, cause, ...sizes });
}
