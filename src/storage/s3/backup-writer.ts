// A round reads the head unless it knows it, looks at the source, checks that it continues the backup, uploads what is
// new, and commits. Maintenance follows in a commit of its own. After any failure, the writer forgets the head, so a
// retry and a new process take the same path. docs/design/folders-and-backups.md#backups-in-s3 has the reasons.
import { MemoirError } from '../../platform/errors.js';
import { createWarning } from '../../platform/warnings.js';
import { isCatchingUp } from '../file/backup/check-source.js';
import type { FrozenLog } from '../file/backup/copy-contents.js';
import { toMemoirError } from '../file/files/file-errors.js';
import { chainsOf, hasBatches, type BackupState } from './backup-state.js';
import { isMergeDue, mergeRecent } from './batch-ranges.js';
import { DATA_PREFIX, sequenceOf } from './blobs.js';
import { continuityOf, hasChanged, needsWholeCopy, type Continuity } from './continuity.js';
import { unclaimedHead, type HeadAccess, type HeadSettings } from './head-access.js';
import { type Commit, keysOf, readBackup, uploadAfter } from './head.js';
import { requestEach, type ObjectStore } from './object-store.js';
import { readRestoreRecord } from './restore-record.js';
import { dropBefore, heldOffset, renewSnapshot } from './retention.js';
import { isFailedRequest } from './retries.js';
import { SourceFolder } from './source-folder.js';
import { SourceSnapshots } from './source-snapshots.js';
import { generationOf, uploadLog, withSetReleases, type Transfer } from './upload-log.js';
import { lostBatches, lostText, uploadChain, verifyUpload, type LostBatches } from './whole-copy.js';

export interface BackupSettings extends HeadSettings {
  readonly dir: string;
  readonly now: () => number;
  /** The name of the environment. Once a backup records one, it refuses writers with another environment or none. */
  readonly environment?: string | undefined;
  /** Begins with a whole copy, even if the log does not continue the backup. */
  readonly newGeneration?: boolean | undefined;
  /** Refuses a replacement after an erasure that would lose batches. */
  readonly keepHistory?: boolean | undefined;
  /** Default: forever. */
  readonly retainMs?: number | undefined;
  /** The number of recent ranges at which they are merged. */
  readonly mergeAt?: number;
}

interface Copied {
  /** The number of batches that were uploaded. */
  readonly copied: number;
  /** True if all objects were replaced, because of an erasure. */
  readonly isReplaced: boolean;
  /** The batches that only the backup had, and that are gone since it was replaced. */
  readonly lost?: readonly LostBatches[];
}

/** What a round has done. */
export interface BackupRound extends Copied {
  readonly generation: number;
  /** The oldest batch of that generation. */
  readonly floor: number;
  /** The newest batch in the backup. */
  readonly head: number;
}

const MERGE_AT = 64;

/** New batches wait while objects are deleted, so a round deletes only this many, unless it collects all garbage. */
const DELETIONS_PER_ROUND = 8;

/** An idle writer commits this often, so that a backup's age shows whether its writer is idle or dead. */
const HEARTBEAT_MS = 60_000;

/** Garbage collection is repeated at this interval: a dead process's upload can arrive after the first collection. */
const COLLECTION_INTERVAL_MS = 3_600_000;

/** Attempts per round. A round can fail because the application replaces files, or because another writer commits. */
const ATTEMPTS = 3;

/** Keeps the backup of a folder in an object store up to date. */
export class BackupWriter {
  readonly #settings: BackupSettings;
  readonly #head: HeadAccess;
  readonly #warn: (message: string) => void;
  readonly #folder: SourceFolder;
  readonly #snapshots: SourceSnapshots;
  /** The chains that this writer has tried to commit. A commit that has failed may have taken effect. */
  readonly #ownChains = new Set<string>();
  /** The keys that this writer's commits have dropped, and that it has not deleted yet. */
  #dropped: string[] = [];
  #base: Commit | undefined;
  #hasCommitted = false;
  #divergedAt: number | undefined;
  #collectedAt = -Infinity;

  constructor(settings: BackupSettings, head = unclaimedHead(settings)) {
    this.#settings = settings;
    this.#head = head;
    this.#warn = (message) => settings.onWarning(createWarning('BackupIncomplete', {}, message));
    this.#folder = new SourceFolder(settings.host, settings.dir);
    this.#snapshots = new SourceSnapshots(settings.host.disk, this.#warn);
  }

  /**
   * Runs a round. Returns undefined if the folder has no data yet.
   *
   * @throws (rejects) `LogRefused`, `OutcomeUnknown` and `LogLocked`, which may be transient; `LineageChanged`,
   *   `OffsetCompacted`, `Damaged`
   */
  async update(): Promise<BackupRound | undefined> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#round();
      } catch (error) {
        this.#base = undefined;
        this.#collectedAt = -Infinity;
        if (isFailedRequest(error) || (error instanceof MemoirError && error.reason === 'BackupClaimed')) throw error;
        await this.#folder.close();
        if (attempt === ATTEMPTS) throw toMemoirError(error, `cannot back up ${this.#settings.dir}`);
      }
    }
  }

  close(): Promise<void> {
    return this.#folder.close();
  }

  get #isForced(): boolean {
    const hasOwnChain = this.#base !== undefined && this.#ownChains.has(this.#state.chain.id);
    return this.#settings.newGeneration === true && !this.#hasCommitted && !hasOwnChain;
  }

  get #state(): BackupState {
    return this.#base!.state;
  }

  get #hasBackup(): boolean {
    return this.#base !== undefined && hasBatches(this.#state);
  }

  async #round(): Promise<BackupRound | undefined> {
    const { store, now } = this.#settings;
    this.#base ??= await this.#head.read();
    const checkedAt = now();
    const source = await this.#folder.look();
    if (source === undefined) return undefined;
    const continuity = await this.#check(source);
    if (source.log.head === 0) return undefined;
    this.#warnIfDiverged(source);
    await this.#head.prepare();
    const done =
      continuity === undefined || needsWholeCopy(continuity) || this.#isForced
        ? await this.#folder.withAllFiles((whole) => this.#copyAll(whole, checkedAt))
        : await this.#copyNew(source, continuity, checkedAt);
    if (done.isReplaced || now() - this.#collectedAt >= COLLECTION_INTERVAL_MS) {
      const [missing] = await collectGarbage(store, this.#base!);
      this.#dropped = [];
      if (missing !== undefined) await this.#copyAfterLoss(missing, source, checkedAt);
      this.#collectedAt = now();
    }
    await requestEach(this.#dropped.splice(0, DELETIONS_PER_ROUND), (key) => store.delete(key));
    const { current, chain } = this.#state;
    return { generation: current.number, floor: chain.floor, head: current.head, ...done };
  }

  #warnIfDiverged({ divergedAt }: FrozenLog): void {
    const { dir, onWarning } = this.#settings;
    if (divergedAt !== undefined && divergedAt !== this.#divergedAt) {
      const message = `the node of ${dir} has diverged from its cluster at entry ${divergedAt}: back up another node`;
      onWarning(createWarning('NodeDiverged', {}, message));
    }
    this.#divergedAt = divergedAt;
  }

  /** Starts a new generation with a full copy when an object is missing, as no later batch could be restored. */
  async #copyAfterLoss(key: string, source: FrozenLog, checkedAt: number): Promise<void> {
    const { store } = this.#settings;
    // Skip the copy if another writer may have merged the object away, or if this is an unchanged restored log.
    const isCurrent = (await readBackup(store))?.sequence === this.#base!.sequence;
    if (!isCurrent || (await this.#check(source))!.isRestored) return;
    this.#warn(`${store.url}/${key} is missing, so a new generation begins. Check that no rule expires objects`);
    await this.#folder.withAllFiles((whole) => this.#copyAll(whole, checkedAt));
  }

  /** Undefined if there is no backup yet. @throws (rejects) `LineageChanged`, `SourceBehind` */
  async #check(source: FrozenLog): Promise<Continuity | undefined> {
    if (!this.#hasBackup) return undefined;
    const { host, dir, store, environment } = this.#settings;
    const restored = await readRestoreRecord(host.disk, dir);
    const continuity = await continuityOf({ source, restored, environment }, this.#state);
    if (continuity.refusal === undefined || this.#isForced) return continuity;
    if (isCatchingUp(source, this.#state.current)) {
      const message = `${store.url} was not updated: the node has not reached batch ${this.#state.current.head} yet`;
      throw new MemoirError('SourceBehind', message, { reason: 'SourceBehind' });
    }
    const advice = 'Restore the backup, use another prefix, or pass --new-generation once if this log is to take over';
    throw new MemoirError('LineageChanged', `${store.url} was not updated: ${continuity.refusal}. ${advice}`);
  }

  async #copyNew(source: FrozenLog, { isRestored }: Continuity, checkedAt: number): Promise<Copied> {
    const before = withSetReleases(this.#state, source);
    const previous = before.current;
    const number = isRestored ? previous.number + 1 : previous.number;
    const current = await generationOf(source, number, this.#settings.environment);
    const copied = current.head - previous.head;
    const isOld = Math.abs(checkedAt - before.checkedAt) >= HEARTBEAT_MS;
    const isDue = !this.#hasCommitted || isOld || before !== this.#state;
    // A restored log does not take over the backup until it has been written to.
    if (isRestored && !(await hasChanged(source.log, previous))) {
      if (isDue && current.environment === previous.environment) await this.#commit({ ...before, checkedAt });
      return { copied, isReplaced: false };
    }
    if (copied > 0) await this.#folder.sync();
    const chain = isRestored ? { ...before.chain, generations: [...before.chain.generations, previous] } : before.chain;
    const state = await uploadLog(this.#transfer(source), { ...before, chain, current, checkedAt }, previous.head + 1);
    await this.#folder.checkUnchanged();
    const isChanged = state.chain !== before.chain || JSON.stringify(current) !== JSON.stringify(previous);
    if (isChanged || isDue) await this.#commit(state);
    await this.#maintain(source);
    return { copied, isReplaced: false };
  }

  async #maintain(source: FrozenLog): Promise<void> {
    const { store, now, retainMs = Infinity, mergeAt = MERGE_AT } = this.#settings;
    const transfer = this.#transfer(source);
    // Retain batches for consumers only in a claimed backup: their positions survive only a handover of the claim.
    const held = this.#base!.claim === undefined ? Infinity : heldOffset(source);
    let state = await dropBefore(store, this.#state, now() - retainMs, held);
    state = await renewSnapshot(transfer, state, retainMs);
    if (isMergeDue(state, mergeAt)) state = await mergeRecent(transfer.upload, state);
    if (state === this.#state) return;
    await this.#folder.checkUnchanged();
    await this.#commit(state);
  }

  async #copyAll(source: FrozenLog, checkedAt: number): Promise<Copied> {
    const { host, store, environment, keepHistory } = this.#settings;
    const { floor, head } = source.log;
    const before = this.#hasBackup ? this.#state : undefined;
    // The folder may have changed since the first check.
    const { hasErased = false, hasGap = false, refusal } = (await this.#check(source)) ?? {};
    const lost = hasErased ? lostBatches(this.#state, refusal === undefined ? floor : Infinity) : [];
    if (lost.length > 0 && keepHistory === true) throw historyLossError(store, lost);
    await this.#folder.sync();
    // Use a fresh snapshot cache: the pinned files may since have been replaced by others with the same names.
    const transfer = { ...this.#transfer(source), snapshots: new SourceSnapshots(host.disk, this.#warn) };
    const state = await uploadChain(transfer, host.token(), {
      id: before?.id ?? host.token(),
      earlier: before === undefined || hasErased ? [] : chainsOf(before),
      current: await generationOf(source, (before?.current.number ?? 0) + 1, environment),
      checkedAt,
    });
    if (hasErased) await verifyUpload(store, state);
    // Lost batches are reported before the commit, since no later process could detect the loss.
    if (lost.length > 0)
      this.#warn(`after an erasure, ${store.url} loses ${lostText(lost)}. --keep-history refuses that`);
    else if (hasGap) this.#warn(`the source has removed batches too soon: a new generation begins with batch ${floor}`);
    this.#ownChains.add(state.chain.id);
    await this.#commit(withSetReleases(state, source));
    return { copied: head + 1 - floor, isReplaced: hasErased, ...(lost.length > 0 && { lost }) };
  }

  #transfer({ log }: FrozenLog): Transfer {
    const { store, now } = this.#settings;
    return { upload: uploadAfter(store, this.#base), log, snapshots: this.#snapshots, now };
  }

  async #commit(state: BackupState): Promise<void> {
    const before = this.#base;
    this.#base = await this.#head.commit(before, state);
    this.#hasCommitted = true;
    if (before !== undefined) this.#dropped = this.#dropped.concat(droppedKeys(before, this.#base));
  }
}

function historyLossError({ url }: ObjectStore, lost: readonly LostBatches[]): MemoirError {
  const message =
    `${url} was not updated, and still has erased values: replacing it would lose ${lostText(lost)}. ` +
    'Back up to another prefix, or without --keep-history';
  return new MemoirError('OffsetCompacted', message);
}

/** The keys that a commit has dropped. */
function droppedKeys(before: Commit, after: Commit): readonly string[] {
  if (before.catalog === after.catalog) return [];
  const named = keysOf(after);
  return [...keysOf(before)].filter((key) => !named.has(key));
}

/**
 * Deletes the objects that a commit does not reference. Returns the keys of the newest chain's missing objects.
 *
 * A commit references only the previous commit's objects, and new ones with its own sequence number. So if commit n
 * omits an object numbered n or lower, all later commits do too. Garbage collection is thus safe from a stale commit.
 */
async function collectGarbage(store: ObjectStore, commit: Commit): Promise<readonly string[]> {
  const present = new Set<string>();
  for await (const key of store.list(DATA_PREFIX)) present.add(key);
  await deleteUnnamed(store, commit, present);
  const needed = keysOf({ ...commit, state: { ...commit.state, earlier: [] } });
  return [...needed].filter((key) => !present.has(key));
}

async function deleteUnnamed(store: ObjectStore, commit: Commit, keys: ReadonlySet<string>): Promise<void> {
  const named = keysOf(commit);
  const garbage = [...keys].filter((key) => !named.has(key) && (sequenceOf(key) ?? Infinity) <= commit.sequence);
  await requestEach(garbage, (key) => store.delete(key));
}
