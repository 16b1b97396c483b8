import type { MemoirError } from '../../../platform/errors.js';
import { createWarning } from '../../../platform/warnings.js';
import { hasBatches, type BackupState } from '../backup-state.js';
import { bytesOf } from '../batch-ranges.js';
import { MANUAL_TAKEOVER_MS, type Commit, type StoredClaim } from '../head.js';

/** The batches in a backup may take this many times `retain.bytes` before a warning. */
const HISTORY_FACTOR = 4;

export function waitingWarning(url: string, { holder, takeoverMs }: StoredClaim): MemoirError {
  const lapse =
    takeoverMs === MANUAL_TAKEOVER_MS
      ? `after "memoir lock ${url} --take-over"`
      : `has not renewed its claim for ${takeoverMs / 1000} s`;
  const message = `${url} is claimed by ${holder}. This store opens when that one has closed, or ${lapse}`;
  return createWarning('BackupClaimed', { holder }, message);
}

/** @param head the head that a new holder has replaced */
export function takeoverWarning(url: string, { claim, state }: Commit): MemoirError {
  const { head: offset, last } = state.current;
  const cause =
    claim === undefined
      ? `${url} was written without a claim, so there is no handover`
      : `${url} was taken over from ${claim.holder}, which has not released it`;
  const time = last === undefined ? '' : `, committed at ${new Date(last.at).toISOString()}`;
  const end = hasBatches(state) ? `ends with batch ${offset}${time}` : 'has no batch';
  const message = `${cause}. The backup ${end}. If the previous program acknowledged later writes, they are lost`;
  return createWarning('WritesMayBeLost', { offset, ...(claim && { holder: claim.holder }) }, message);
}

/** Undefined unless a deploy downloads far more history than the store retains. */
export function historyWarning(url: string, { chain, recent }: BackupState, limit: number): MemoirError | undefined {
  const actual = bytesOf(chain.ranges) + bytesOf(recent);
  if (actual <= HISTORY_FACTOR * limit) return undefined;
  const message =
    `${url} has ${actual} bytes of history, and a deploy onto an empty disk downloads all of it, although \`retain\` ` +
    `keeps only ${limit}. Set or lower \`retainMs\` of claimedLog, or pass Infinity if the disk has room`;
  return createWarning('BackupExceedsRetain', { limit, actual }, message);
}
