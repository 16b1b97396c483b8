// One opening of a folder whose backup is claimed. docs/design/folders-and-backups.md#claims has the reasons.
//
//   an empty folder:     wait for the holder -> download -> take the claim -> publish the files -> lock the folder
//   a folder with data:  lock the folder -> check that it continues the backup -> wait for the holder -> take the claim
//   closing:             close the log -> last round -> note the end in the folder -> release -> unlock the folder
//
// - The store gets its log only with the claim, or if the folder has data and the bucket does not answer.
//   It then refuses writes until it has the claim, unless the folder has kept a manual one.
// - The log refuses appends from the moment at which the backup has ended.
// - A clean end is marked only if the backup has exactly the closed log.
import { onAbort, type Abort } from '../../../platform/async/abort.js';
import { MemoirError } from '../../../platform/errors.js';
import type { ByteLog, StandbyLog } from '../../../log/byte-log.js';
import { CLAIM, type ClaimedByteLog } from '../../../log/stored/claimed-plan.js';
import { checkMissedReleases, refuseMissedReleases } from '../../file/backup/missed-releases.js';
import type { FileLogSettings } from '../../file/file-log-settings.js';
import { toMemoirError } from '../../file/files/file-errors.js';
import { isUnfinishedCopy } from '../../file/files/file-names.js';
import { listIfExists } from '../../file/host/disk.js';
import type { WriterLock } from '../../file/lock/writer-lock.js';
import { openFileLog } from '../../file/open-file-log.js';
import type { RecoveredLog } from '../../file/recovery/crash-recovery.js';
import { readShutdownMarker } from '../../file/recovery/shutdown-marker.js';
import { BackupLoop, type LoopSettings } from '../backup-loop.js';
import { hasBatches, type BackupState } from '../backup-state.js';
import { BackupWriter, type BackupRound, type BackupSettings } from '../backup-writer.js';
import { hasData, writeGeneration } from '../download.js';
import { hasLapsed, isClaimed } from '../head-access.js';
import { readHead, type Commit } from '../head.js';
import { isFailedRequest, isTransient, RETRY_MS, retryFor, sleep } from '../retries.js';
import { StoredGeneration } from '../stored-generation.js';
import { readClaimFile, writeClaimFile, type ClaimFile } from './claim-file.js';
import type { Clocks } from './claim-term.js';
import { historyWarning, takeoverWarning, waitingWarning } from './claim-warnings.js';
import { Claim } from './claim.js';
import { checkEnvironment, endOfGeneration, forkLineage, isHandover, stateAfter } from './succession.js';

/**
 * Where a store got its data. `empty`: neither the folder nor the bucket had any. `folder`: from its own folder.
 * `handover`: from the bucket, after a program that closed cleanly. `restore`: from the bucket, with a new lineage.
 */
export type LogOrigin = 'empty' | 'folder' | 'handover' | 'restore';

export interface OpenedFolder {
  readonly log: ClaimedByteLog;
  readonly loop: BackupLoop;
  readonly origin: LogOrigin;
}

export interface ClaimedFolderSettings extends BackupSettings, Omit<LoopSettings, 'round' | 'isRetried'> {
  readonly log: FileLogSettings;
  /** As for `LogPlan.open`. */
  readonly standby?: StandbyLog | undefined;
  readonly takeoverMs: number;
  readonly clocks: Clocks;
  /** The store's `retain.bytes`, if it has that limit. */
  readonly retainedBytes: number | undefined;
  /** Aborts opening the folder. It has no effect once the process has begun to take the claim. */
  readonly signal: Abort | undefined;
  /** Fails the running requests to the bucket, and all later ones. */
  readonly disconnect: () => void;
}

export class ClaimedFolder {
  readonly loop: BackupLoop;
  readonly #settings: ClaimedFolderSettings;
  readonly #claim: Claim;
  readonly #writer: BackupWriter;
  #file: ClaimFile;
  #lock: WriterLock | undefined;
  #log: ByteLog | undefined;
  /** True once another folder was seen to hold the claim. An outage then no longer lets this one start. */
  #hasWaited = false;
  #isTaking = false;
  #origin: LogOrigin = 'folder';
  #hasWarnedOfHistory = false;

  private constructor(settings: ClaimedFolderSettings, folder: string) {
    this.#settings = settings;
    this.#file = { folder };
    this.#claim = new Claim({
      ...settings,
      folder,
      stateAfter: (head) => stateAfter(settings, head),
      onTaken: (previous) => this.#warnOfTakeover(previous),
      onLost: (error) => this.loop.fail(error),
    });
    this.#writer = new BackupWriter(settings, this.#claim);
    this.loop = new BackupLoop({
      ...settings,
      round: () => this.#round(),
      // Retry all refusals: the store has its data locally, so even a deleted bucket counts as an outage.
      isRetried: (error) => isFailedRequest(error) || isTransient(error),
      onEnd: (error) => this.#fence(error),
    });
  }

  /** @throws (rejects) `LineageChanged`, `WaitAborted`, and the errors of a restore and of `openFileLog` */
  static async open(settings: ClaimedFolderSettings): Promise<OpenedFolder> {
    const { host, dir } = settings;
    const file = await readClaimFile(host.disk, dir);
    const hasFiles = file !== undefined && !isUnfinishedCopy(await listIfExists(host.disk, dir));
    const isEmpty = !(await hasData(host.disk, dir)) && !hasFiles;
    const folder = new ClaimedFolder(settings, file?.folder ?? host.token());
    // Ignore an abort once the claim is being taken: only opening and closing the store releases it again.
    const stopListening = onAbort(settings.signal, () => {
      if (!folder.#isTaking && !folder.#claim.isTaken) settings.disconnect();
    });
    try {
      folder.#checkSignal();
      if (isEmpty) await folder.#whenFree((head) => folder.#restore(head));
      return { log: await folder.#openLog(), loop: folder.loop, origin: folder.#origin };
    } catch (error) {
      folder.#claim.stopRenewing();
      throw toMemoirError(error, `cannot restore ${settings.store.url} to ${dir}`);
    } finally {
      stopListening();
    }
  }

  /** @param check refuses a folder early, so that it does not wait for a claim that it could not take */
  async #whenFree(
    take: (head: Commit | undefined) => Promise<void>,
    check?: (head: Commit) => Promise<unknown>,
  ): Promise<void> {
    const settings = this.#settings;
    for (let reported = ''; ;) {
      try {
        const head = await readHead(settings.store);
        this.#claim.lastSeen = head;
        checkEnvironment(settings, head);
        if (isClaimed(head) && head.claim.folder !== this.#file.folder) {
          if (!this.#hasWaited) {
            this.#hasWaited = true;
            if (this.#file.isManual === true) await this.#note({ ...this.#file, isManual: false });
            await check?.(head);
            settings.onWarning(waitingWarning(settings.store.url, head.claim));
          }
          if (!(await hasLapsed(settings, head))) continue;
        }
        return await take(head);
      } catch (error) {
        this.#checkSignal();
        if (!isTransient(error) || (isFailedRequest(error) && !this.#hasWaited)) throw error;
        if (isFailedRequest(error) && error.message !== reported) settings.onError(error);
        reported = (error as Error).message;
        await sleep(settings.host, RETRY_MS);
      }
    }
  }

  async #restore(head: Commit | undefined): Promise<void> {
    const settings = this.#settings;
    const { host, store, dir, lastRoundMs } = settings;
    // Retry just this write. An unanswered attempt may have cleared the clean-end mark, which a new download needs.
    const take = (state: Commit['state']) =>
      retryFor(host, lastRoundMs, () => this.#take(head, state), isFailedRequest);
    await this.#claim.prepare();
    this.#origin = 'empty';
    if (head === undefined || !hasBatches(head.state)) return take(await stateAfter(settings, head));
    const kind = isHandover(settings, head) ? 'handover' : 'restore';
    this.#origin = kind;
    // Warn before the download, which may fill the disk.
    this.#warnOfHistory(head.state);
    const beforePublishing = async (staged: string): Promise<void> => {
      await writeClaimFile(host.disk, staged, this.#file);
      await take(kind === 'handover' ? head.state : await stateAfter({ ...settings, dir: staged }, head));
    };
    const generation = new StoredGeneration(store, head.state, { isMinimal: true, keepsDeletions: true });
    if (head.claim === undefined) await checkMissedReleases(generation, generation.releases, refuseMissedReleases);
    await writeGeneration(host, head.state, generation, { dir, kind, codecs: settings.log.codecs, beforePublishing });
  }

  async #take(head: Commit | undefined, state: Commit['state']): Promise<void> {
    this.#checkSignal();
    this.#isTaking = true;
    await this.#claim.take(head, state).finally(() => (this.#isTaking = false));
  }

  async #openLog(): Promise<ClaimedByteLog> {
    const admit = async (recovered: RecoveredLog, lock: WriterLock): Promise<RecoveredLog> => {
      this.#lock = lock;
      return this.#admit(recovered).catch(async (error: unknown) => {
        throw await this.#endWith(error, { lineage: recovered.lineage, head: recovered.last.offset });
      });
    };
    const log = await openFileLog(this.#settings.log, admit, this.#settings.standby);
    this.#log = log;
    this.#lock!.beforeRelease = () => this.#close(log);
    // The claim can be lost while a large log is verified.
    const { error } = this.loop.status();
    if (error === undefined) this.loop.start(this.#claim.isTaken ? this.#claim.lastSeen!.state.current.head : 0);
    else this.#fence(error);
    return Object.assign(log, { [CLAIM]: this.#claim.term });
  }

  /** Runs with the folder's lock, so no other process of this folder is still using the claim. */
  async #admit(recovered: RecoveredLog): Promise<RecoveredLog> {
    const settings = this.#settings;
    const { host, dir } = settings;
    const { folder } = this.#file;
    const file = await readClaimFile(host.disk, dir);
    await this.#note({ ...file, folder, isManual: file?.isManual === true && settings.takeoverMs === Infinity });
    let log = recovered;
    // Start a new lineage after a handover: the successor may have shown its readers batches that this folder lacks.
    const forkIfHandedOver = async (): Promise<void> => {
      if (this.#file.closedAt !== undefined && log === recovered) log = await forkLineage(host, dir, recovered);
    };
    const take = async (head: Commit | undefined): Promise<void> => {
      const state = await stateAfter(settings, head);
      if (head?.claim?.folder !== folder && head?.claim?.end !== 'clean') await forkIfHandedOver();
      await this.#take(head, state);
    };
    try {
      if (!this.#claim.isTaken) await this.#whenFree(take, (head) => stateAfter(settings, head));
      await this.#noteTaken();
    } catch (error) {
      if (!isFailedRequest(error) || this.#hasWaited || this.#file.isRefused === true) throw error;
      await forkIfHandedOver();
      if (this.#file.isManual === true) this.#claim.term.resume();
      this.#checkSignal();
    }
    return log;
  }

  async #round(): Promise<BackupRound | undefined> {
    this.#warnOfHistory((await this.#claim.read()).state);
    await this.#noteTaken();
    return this.#writer.update();
  }

  /** A program releases its claim only after its last upload, and its own folder has what it had not uploaded. */
  #warnOfTakeover(previous: Commit | undefined): void {
    if (previous === undefined || previous.claim?.end !== undefined) return;
    const { store, onWarning } = this.#settings;
    const isOfOtherFolder = previous.claim !== undefined && previous.claim.folder !== this.#file.folder;
    if (this.#origin !== 'folder' || isOfOtherFolder) onWarning(takeoverWarning(store.url, previous));
  }

  #warnOfHistory(state: BackupState): void {
    const { store, retainedBytes, retainMs, onWarning } = this.#settings;
    if (this.#hasWarnedOfHistory || retainedBytes === undefined || retainMs === Infinity) return;
    const warning = historyWarning(store.url, state, retainedBytes);
    this.#hasWarnedOfHistory = warning !== undefined;
    if (warning !== undefined) onWarning(warning);
  }

  #fence(cause: MemoirError): void {
    if (this.#log === undefined) return;
    const error = this.#withUnsaved(cause, this.#log);
    this.#claim.stopRenewing();
    this.#settings.disconnect();
    this.#lock!.onLost(error);
    this.#settings.onEnd(error);
  }

  async #close(log: ByteLog): Promise<void> {
    const { host, dir, lastRoundMs, disconnect } = this.#settings;
    try {
      await this.loop.stop();
      // The process that has taken over the folder takes over the claim, too.
      if (!(await this.#lock!.isHeld())) return;
      const marker = await readShutdownMarker(host.disk, dir);
      const { head, lineage } = this.#claim.lastSeen!.state.current;
      const isClean = marker?.offset === head && marker.lineage === lineage;
      await this.#note({ ...this.#file, isManual: false, ...(isClean && { closedAt: head }) });
      await retryFor(host, lastRoundMs, () => this.#claim.release(isClean ? 'clean' : 'unclean'));
    } catch (error) {
      throw await this.#endWith(error, log);
    } finally {
      this.#claim.stopRenewing();
      disconnect();
      await this.#writer.close();
    }
  }

  /** Builds the caller's error. Records a refusal in the folder, so that it cannot start during a bucket outage. */
  async #endWith(error: unknown, log: Pick<ByteLog, 'lineage' | 'head'>): Promise<unknown> {
    if (!(error instanceof MemoirError)) return error;
    const isRefused = error.code === 'LineageChanged';
    if (isRefused && (await this.#lock!.isHeld())) await this.#note({ ...this.#file, isRefused });
    return isRefused || this.#log !== undefined ? this.#withUnsaved(error, log) : error;
  }

  #withUnsaved(error: MemoirError, { lineage, head }: Pick<ByteLog, 'lineage' | 'head'>): MemoirError {
    // A folder that was refused at its opening has attempted no upload.
    const confirmed = this.#log === undefined ? head : this.loop.status().head;
    const saved = this.#file.closedAt ?? endOfGeneration(this.#claim.lastSeen, lineage) ?? confirmed;
    if (saved >= head) return error;
    const { code, reason, holder } = error;
    const unsaved = `${this.#settings.dir} keeps the batches ${saved + 1} to ${head}, whose upload was not confirmed`;
    const fields = { ...(reason && { reason }), ...(holder !== undefined && { holder }), offset: saved + 1, head };
    return new MemoirError(code, `${error.message}. ${unsaved}`, fields);
  }

  async #noteTaken(): Promise<void> {
    const { folder, closedAt, isRefused } = this.#file;
    const isManual = this.#settings.takeoverMs === Infinity;
    if (closedAt !== undefined || isRefused === true || isManual !== this.#file.isManual)
      await this.#note({ folder, isManual });
  }

  async #note(file: ClaimFile): Promise<void> {
    await writeClaimFile(this.#settings.host.disk, this.#settings.dir, file);
    this.#file = file;
  }

  #checkSignal(): void {
    const { signal, store } = this.#settings;
    if (signal?.aborted === true) throw new MemoirError('WaitAborted', `the wait for ${store.url} was aborted`);
  }
}
