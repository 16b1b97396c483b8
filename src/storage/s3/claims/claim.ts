// - A process holds the claim as long as the head names it. Every write is conditional on such a head, apart from the
//   one that takes the claim.
// - Its reads and writes of the head run one at a time, so a renewal does not conflict with its own commit.
// - After a failed write, it reads the head again: the write may have succeeded.
// - Only a write of the head extends the term, in which the store may acknowledge writes.
// - A claim that was lost or released is never taken again.
import { SerialQueue } from '../../../platform/async/serial-queue.js';
import { MemoirError, show } from '../../../platform/errors.js';
import type { BackupState } from '../backup-state.js';
import { DEFAULT_TAKEOVER_MS, isClaimed, unclaimedHead, type HeadAccess, type HeadSettings } from '../head-access.js';
import { conflictError, MANUAL_TAKEOVER_MS, readHead, writeClaim, writeCommit } from '../head.js';
import type { Commit, StoredClaim } from '../head.js';
import { isFailedRequest, unknownOutcomeError } from '../retries.js';
import { ClaimTerm, type Clocks } from './claim-term.js';

export interface ClaimSettings extends HeadSettings {
  /** The id of the data folder. */
  readonly folder: string;
  /** Infinity for manual takeovers. */
  readonly takeoverMs: number;
  readonly clocks: Clocks;
  /** Returns the backup state to write when taking the claim. Rejects if the folder does not continue the backup. */
  readonly stateAfter: (head: Commit | undefined) => Promise<BackupState>;
  /** Called once, with the head as it was before this process took the claim. */
  readonly onTaken: (previous: Commit | undefined) => void;
  readonly onLost: (error: MemoirError) => void;
}

/** Renewal ticks per `takeoverMs`. A tick is skipped if the head was written since the last one. */
const TICKS_PER_TAKEOVER = 6;

/** One process's claim on a backup. */
export class Claim implements HeadAccess {
  /** The last head that this process has read or written, even if another process has the claim. */
  lastSeen: Commit | undefined;
  readonly term: ClaimTerm;
  readonly prepare: () => Promise<void>;
  readonly #settings: ClaimSettings;
  readonly #process: string;
  readonly #queue = new SerialQueue();
  /** The head, unless it has to be read again. */
  #head: Commit | undefined;
  /** The head that this process last tried to take from another. */
  #previous: Commit | undefined;
  #isTaken = false;
  #loss: MemoirError | undefined;
  #beat = 0;
  #hasWritten = false;
  #stopTimer: (() => void) | undefined;

  constructor(settings: ClaimSettings) {
    this.#settings = settings;
    this.#process = settings.host.token();
    this.term = new ClaimTerm(settings.store.url, settings.takeoverMs, settings.clocks);
    const unclaimed = unclaimedHead(settings);
    this.prepare = () => unclaimed.prepare();
  }

  /** True once the claim has been taken, even if it was lost since. */
  get isTaken(): boolean {
    return this.#isTaken;
  }

  /** Can be repeated after a failure. @throws (rejects) `LogLocked` if the head has changed */
  async take(head: Commit | undefined, state: BackupState): Promise<void> {
    await this.#queue.run(() => this.#take(head, state));
  }

  /** Reads the head. Also takes the claim if the store opened during an outage. @throws (rejects) `LineageChanged` */
  read(): Promise<Commit> {
    return this.#queue.run(() => this.#ownHead());
  }

  commit(base: Commit | undefined, state: BackupState): Promise<Commit> {
    const { store } = this.#settings;
    return this.#replace(({ sequence, etag, state: { id } }) => {
      if (sequence !== base?.sequence || id !== base.state.id) throw conflictError(store);
      return writeCommit(store, { ...base, etag }, state, this.#describe());
    });
  }

  /** Releases the claim, so that the next process can start without waiting. Can be retried after a failure. */
  async release(end: NonNullable<StoredClaim['end']>): Promise<void> {
    this.stopRenewing();
    try {
      await this.#replace((head) => writeClaim(this.#settings.store, head, { ...this.#describe(), end }));
    } catch (error) {
      // Ignore a lost claim: an earlier attempt may have released it, and a successor may have taken it since.
      if (error !== this.#loss) throw error;
    }
  }

  stopRenewing(): void {
    this.#stopTimer?.();
    this.term.renew = undefined;
  }

  async #take(head: Commit | undefined, state: BackupState): Promise<Commit> {
    const { store } = this.#settings;
    await this.prepare();
    if (head?.claim?.process !== this.#process) this.#previous = head;
    const claim = this.#describe();
    try {
      const writing = state === head?.state ? writeClaim(store, head, claim) : writeCommit(store, head, state, claim);
      return this.#hold(await writing);
    } catch (error) {
      // Even after a conflict, the head may name this process: the write of an earlier call can arrive late.
      const found = await readHead(store).catch((cause: unknown) =>
        Promise.reject(isFailedRequest(error) ? error : unknownOutcomeError(cause)),
      );
      if (found?.claim?.process !== this.#process) throw error;
      return this.#hold(found);
    }
  }

  async #ownHead(): Promise<Commit> {
    const { store, folder, stateAfter, onLost } = this.#settings;
    if (this.#loss !== undefined) throw this.#loss;
    if (this.#head !== undefined) return this.#head;
    const head = await readHead(store);
    this.lastSeen = head;
    if (head?.claim?.process === this.#process) return this.#hold(head);
    const isFree = !isClaimed(head) || head.claim.folder === folder;
    if (head === undefined || (isFree && !this.#isTaken)) return this.#take(head, await stateAfter(head));
    const holder = head.claim?.holder ?? 'a writer without a claim';
    const message = `${holder} has taken over ${store.url}`;
    this.#loss = new MemoirError('LineageChanged', message, { reason: 'ClaimLost', holder });
    this.stopRenewing();
    onLost(this.#loss);
    throw this.#loss;
  }

  #replace(write: (head: Commit) => Promise<Commit>): Promise<Commit> {
    return this.#queue.run(async () => {
      const head = await this.#ownHead();
      this.#head = undefined;
      const written = await write(head);
      this.#hasWritten = true;
      return this.#hold(written);
    });
  }

  #hold(head: Commit): Commit {
    const { host, takeoverMs, onTaken } = this.#settings;
    if (!this.#isTaken) {
      onTaken(this.#previous);
      this.term.renew = () => this.#renewExpired();
    }
    // A manual claim is renewed, too: that shows whether its holder runs, and tells the holder of a takeover.
    const tickMs = (takeoverMs === Infinity ? DEFAULT_TAKEOVER_MS : takeoverMs) / TICKS_PER_TAKEOVER;
    this.#stopTimer ??= host.every?.(tickMs, () => void this.#tick());
    this.#isTaken = true;
    this.#head = head;
    this.lastSeen = head;
    this.term.confirm(head.claim!.beat);
    return head;
  }

  async #tick(): Promise<void> {
    const { isValid } = this.term;
    if (!isValid) this.term.onChange();
    const isDue = !(isValid && this.#hasWritten) && this.#queue.size === 0;
    this.#hasWritten = false;
    if (isDue) await this.#renew();
  }

  /** A write of the head that is under way may renew the claim, unless it was sent before the process was paused. */
  async #renewExpired(): Promise<void> {
    await this.#queue.whenIdle();
    // The claim may have been released meanwhile.
    if (!this.term.isValid && this.term.renew !== undefined) await this.#renew();
  }

  async #renew(): Promise<void> {
    try {
      await this.#replace((head) => writeClaim(this.#settings.store, head, this.#describe()));
    } catch {
      // Reread the head to detect a takeover. Ignore errors: the next backup round reports an outage.
      await this.read().catch(() => undefined);
    }
  }

  #describe(): StoredClaim {
    const { host, folder } = this.#settings;
    const takeoverMs = Math.min(this.#settings.takeoverMs, MANUAL_TAKEOVER_MS);
    const holder = `process ${host.me.pid} on ${show(host.me.host)}`;
    this.term.send(++this.#beat);
    return { folder, process: this.#process, holder, takeoverMs, beat: this.#beat };
  }
}
