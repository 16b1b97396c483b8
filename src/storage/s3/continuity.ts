// Decides whether a log may write to a backup. Nothing is uploaded before that.
import { avro } from '../../codecs/avro/avro-codec.js';
import { json } from '../../codecs/json/json-codec.js';
import { show } from '../../platform/errors.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { originOf, type FrozenLog } from '../file/backup/copy-contents.js';
import { readSnapshotHeader } from '../../log/format/snapshot-decoder.js';
import { entryAt, sequencesOf, timeOf } from '../../log/format/stored-entries.js';
import { isSameLog } from '../../log/lineage.js';
import { environmentChangedAt, environmentIn, environmentNamedAt } from '../../log/system-catalog/environment.js';
import { chainsOf, type BackupState, type Generation } from './backup-state.js';
import { checksumOf } from './blobs.js';
import type { RestoreRecord } from './restore-record.js';

export interface Candidate {
  readonly source: FrozenLog;
  readonly restored: RestoreRecord | undefined;
  readonly environment: string | undefined;
  /** True if the log takes over the backup even without a write. */
  readonly isClaiming?: boolean;
}

/** How a log relates to the current generation of a backup. */
export interface Continuity {
  /** Why the log does not continue the backup, if so. */
  readonly refusal?: string;
  /** The log was restored from the backup, and has no generation of its own yet. */
  readonly isRestored: boolean;
  /** The log has erased values, or deleted history, that the backup may have. */
  readonly hasErased: boolean;
  /** The log has removed the batches that would connect it to the backup. */
  readonly hasGap: boolean;
  /** The backup has the batches of a diverged node, and the log has other batches at those offsets. */
  readonly replacesDiverged?: boolean;
}

const UNRELATED = 'the source is another log, or was repaired, emptied, or restored from elsewhere';

export async function continuityOf(candidate: Candidate, state: BackupState): Promise<Continuity> {
  const { id, current } = state;
  const { source, environment, isClaiming = false } = candidate;
  const { log } = source;
  const { head } = current;
  const origin = originOf(source);
  const isSame = isSameLog(origin.lineage, current.lineage);
  const restored = !isSame && candidate.restored?.backup === id ? candidate.restored : undefined;
  const isRestored = restored !== undefined;
  const expected = isRestored ? { lineage: restored.lineage, erasure: 0 } : current;
  const hasErased = origin.erasure > knownErasure(state, origin.lineage, restored);
  const refuse = (refusal: string): Continuity => ({ refusal, isRestored, hasErased, hasGap: false });

  const isSameBatch = await hasLastBatch(log, current, hasErased);
  if (isRestored && (restored.generation !== current.number || restored.head !== head))
    return refuse(
      `the source was restored from batch ${restored.head} of generation ${restored.generation}, but the backup ends ` +
        `with batch ${head} of generation ${current.number}`,
    );
  // A restored folder gets another lineage if it is moved to another disk before it is opened.
  if (!isSameLog(origin.lineage, expected.lineage) && !(isRestored && isSameBatch === true)) return refuse(UNRELATED);
  if (log.head < head) return refuse(`it has the batches up to ${head}, but the source ends with ${log.head}`);
  const replacesDiverged = isSame && current.divergedAt !== undefined && origin.divergedAt !== current.divergedAt;
  if ((isSameBatch === false && !replacesDiverged) || origin.erasure < expected.erasure)
    return refuse(`the source does not continue its batch ${head}`);
  if (current.environment !== undefined && environment !== current.environment)
    return refuse(`it is written with --environment ${show(current.environment)}`);
  if (await hasOtherEnvironment(log, head, isRestored)) return refuse('the source has recorded another environment');
  // Require a matching `environment` option: a process in another environment can write without recording its name.
  if (isRestored && current.environment === undefined && (isClaiming || (await hasChanged(log, current)))) {
    const recorded = await recordedEnvironment(log);
    if (recorded !== undefined && recorded !== environment)
      return refuse(`a restored log continues it only with --environment ${show(recorded)}`);
  }
  if (replacesDiverged) return { isRestored, hasErased, hasGap: false, replacesDiverged };
  const isConnected = isSameBatch ?? (log.floor <= head + 1 && origin.lineage === expected.lineage);
  return { isRestored, hasErased, hasGap: !isConnected };
}

export function needsWholeCopy({ hasErased, hasGap, replacesDiverged = false }: Continuity): boolean {
  return hasErased || hasGap || replacesDiverged;
}

/** The last erasure of a log that the backup has applied. Infinity for an unrelated log, so that it deletes nothing. */
function knownErasure(state: BackupState, lineage: string, restored: RestoreRecord | undefined): number {
  const generations = chainsOf(state).flatMap((chain) => chain.generations);
  const own = generations.findLast((one) => isSameLog(one.lineage, lineage));
  if (own !== undefined) return own.erasure;
  // A restored folder counts erasures from 0. If the generation it came from still exists, none has been applied.
  return generations.some(({ number }) => number === restored?.generation) ? 0 : Infinity;
}

export async function describeBatch(log: ReadableLog, offset: number): Promise<Generation['last']> {
  const entry = await entryAt(log, offset);
  return entry && { at: timeOf(entry), checksum: checksumOf(entry.body) };
}

/** Whether the log has the generation's last batch; undefined if unknown. After an erasure, compares only the times. */
async function hasLastBatch(
  log: ReadableLog,
  { head, last }: Generation,
  hasErased: boolean,
): Promise<boolean | undefined> {
  const own = await describeBatch(log, head);
  if (own === undefined || last === undefined) return undefined;
  return hasErased ? own.at === last.at : own.checksum === last.checksum;
}

/** True if the log's environment changed after an offset. For a restored log, getting its first name counts too. */
async function hasOtherEnvironment(log: ReadableLog, after: number, isRestored: boolean): Promise<boolean> {
  const isOther = (sequences: ReadonlyMap<string, number>): boolean =>
    (environmentChangedAt(sequences) ?? 0) > after || (isRestored && environmentNamedAt(sequences) > after);
  for await (const entry of log.read(Math.max(log.floor, after + 1)))
    if (isOther(new Map(sequencesOf(entry)))) return true;
  const [newest] = await log.shelf.list();
  if (log.floor <= after + 1 || newest === undefined) return false;
  return isOther(await sequencesOfSnapshot(log, newest));
}

/** True if a log has batches or a release beyond a generation. */
export async function hasChanged(log: ReadableLog, { head, schema }: Generation): Promise<boolean> {
  return log.head > head || (await log.newestSchema?.())?.fingerprint !== schema;
}

async function recordedEnvironment(log: ReadableLog): Promise<string | undefined> {
  const [newest] = await log.shelf.list();
  const sequences = new Map(newest === undefined ? [] : await sequencesOfSnapshot(log, newest));
  for await (const entry of log.read((newest ?? 0) + 1))
    for (const [name, value] of sequencesOf(entry)) sequences.set(name, value);
  return environmentIn(sequences);
}

async function sequencesOfSnapshot(log: ReadableLog, offset: number): Promise<ReadonlyMap<string, number>> {
  return readSnapshotHeader(await log.shelf.open(offset), [avro, json]).dependencies;
}
