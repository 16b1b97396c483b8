import type { ConsumerRecord, ConsumerRecords, StoredLease } from '../../../storage/blocks/block-positions.js';
import { Cancellation } from '../../../platform/async/abort.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { removedError } from '../consumer-errors.js';
import type { ConsumerRequest, HoldLimit } from '../consumer-registry.js';
import type { Progress } from './current-history.js';
import { revokedId } from './edit-record.js';

/** With the limit on name length, this keeps all records within JetStream's 1 MiB for a value. */
const CONSUMERS_MAX = 1000;

/** The fraction of a lease's duration in which its owner delivers batches. The rest is a margin for clock drift. */
const USABLE_PART = 0.75;

/** How long an owner waits after stepping down, in ms. Other processes look for a free name every second. */
const STEP_DOWN_MS = 3000;

/** A period in which a reader owns its consumer without interruption. */
export interface Term {
  /** The record at the start of the term. */
  readonly start: ConsumerRecord;
  readonly ending: Cancellation;
  /** How far the reader has advanced in this term. */
  progress?: Progress;
}

/** Where a consumer begins if it is new, or why it cannot be created. */
export type Creation = Progress | MemoirError;

/** One reader's claim to a name. It waits for the lease, holds it, and waits again after losing it. */
export class ConsumerLease {
  readonly name: string;
  readonly #id = platform.lineage();
  readonly #options: HoldLimit & Pick<ConsumerRecord, 'hasAfter'>;
  readonly #ms: number;
  /** Undefined once the consumer is known to exist, so that a reader does not recreate a removed one. */
  #creation: Creation | undefined;
  #renewals = 0;
  #renewedAt = -Infinity;
  #pausedUntil = -Infinity;
  /** Progress that was reported after the lease was given up. */
  lateProgress: Progress | undefined;
  /** Counts of messages handled without a fresh lease: in total, as of the last proposal, and as of the last write. */
  readonly #lateAcks = { reported: 0, proposed: 0, written: 0 };
  /** The `lateAcks` of the stored record. */
  storedLateAcks = 0;
  onAccepted: (() => void) | undefined;
  #wake: (() => void) | undefined;
  /** Undefined while waiting for the lease. */
  term: Term | undefined;
  /** The error that ended the claim; undefined if the reader ended it. */
  failure: MemoirError | undefined;
  isEnded = false;

  constructor({ name, limit, hasAfter }: ConsumerRequest, creation: Creation, ms: number) {
    this.name = name;
    this.#options = { ...limit, hasAfter: hasAfter === true ? true : undefined };
    this.#creation = creation;
    this.#ms = ms;
  }

  /** False if another process may soon take over, or has done so. */
  get isFresh(): boolean {
    return platform.elapsed() - this.#renewedAt < this.#ms * USABLE_PART;
  }

  holds({ lease }: ConsumerRecord): boolean {
    return lease?.id === this.#id;
  }

  /** Returns a stored record with this reader's unsaved progress applied. */
  preview(stored: ConsumerRecord | undefined): ConsumerRecord | undefined {
    if (stored === undefined) return this.#created();
    const isUntouched = stored.lease === undefined && stored.owner === this.#id;
    const progress = stored.lease?.id === this.#id ? this.term?.progress : isUntouched ? this.lateProgress : undefined;
    if (progress === undefined) return stored;
    const isStalled = stored.status === 'released' && stored.offset === progress.offset;
    return { ...stored, ...progress, ...(isStalled && { status: 'released' }) };
  }

  /** Takes, renews or releases this reader's lease by modifying `records`, which the caller then writes. */
  propose(records: ConsumerRecords, isFree: (record: ConsumerRecord) => boolean): void {
    const { name } = this;
    if (!records.has(name) && records.size >= CONSUMERS_MAX) this.#creation = tooManyError();
    const record = this.preview(this.#withoutRevoked(records.get(name)));
    const lateAcks = this.#lateAcks;
    lateAcks.proposed = lateAcks.reported;
    if (record === undefined) return;
    // A term that was interrupted must end before the next one begins: the position may have moved.
    const isWaiting = this.term === undefined && !this.isEnded && !this.#isPaused;
    const owner = this.#id;
    if (record.lease?.id === owner || !records.has(name))
      records.set(name, { ...record, owner, lease: this.#nextLease() });
    else if (record.owner !== owner && lateAcks.proposed > lateAcks.written)
      records.set(name, { ...record, lateAcks: (record.lateAcks ?? 0) + 1 });
    else if (isWaiting && isFree(record)) {
      const status = record.status === 'invalid' ? 'invalid' : 'held';
      records.set(name, { ...record, ...this.#options, status, owner, lease: this.#nextLease() });
    } else records.set(name, record);
  }

  /** The next proposal records a late acknowledgement, if another reader has taken the lease since. */
  reportLateAck(): void {
    this.#lateAcks.reported++;
  }

  /** Starts, extends or ends the term, according to the written records. @param askedAt a time before the write */
  accept(records: ConsumerRecords, askedAt: number): void {
    const record = records.get(this.name);
    const creation = this.#creation;
    this.#creation = undefined;
    if (record === undefined) return this.end(creation instanceof MemoirError ? creation : removedError(this.name));
    this.#lateAcks.written = this.#lateAcks.proposed;
    this.storedLateAcks = record.lateAcks ?? 0;
    if (record.lease?.id === this.#id) {
      this.term ??= { start: record, ending: new Cancellation() };
      this.#renewedAt = askedAt;
    } else {
      this.term?.ending.abort();
      this.term = undefined;
    }
    this.onAccepted?.();
    this.#wake?.();
  }

  /** Ends the claim. The next `propose` saves the position and releases the lease. */
  end(failure?: MemoirError): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.failure = failure;
    this.term?.ending.abort();
    this.#wake?.();
  }

  /** Makes `propose` release the lease, and not take it again for `STEP_DOWN_MS`. */
  stepDown(): void {
    this.#pausedUntil = platform.elapsed() + STEP_DOWN_MS;
    this.term?.ending.abort();
  }

  /** Resolves after the next `accept` or `end`. Only one caller may wait at a time. */
  async nextChange(): Promise<void> {
    if (!this.isEnded) await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  get #isPaused(): boolean {
    return platform.elapsed() < this.#pausedUntil;
  }

  /** Clears this reader's revoked lease once it has stopped, so that others need not wait for it to expire. */
  #withoutRevoked(record: ConsumerRecord | undefined): ConsumerRecord | undefined {
    const hasStopped = this.term?.ending.aborted ?? true;
    return hasStopped && record?.lease?.id === revokedId(this.#id) ? { ...record, lease: undefined } : record;
  }

  #created(): ConsumerRecord | undefined {
    const creation = this.#creation;
    if (creation === undefined || creation instanceof MemoirError) return undefined;
    return { name: this.name, ...creation, ...this.#options };
  }

  #nextLease(): StoredLease | undefined {
    const isOver = this.isEnded || this.term?.ending.aborted === true;
    return isOver ? undefined : { id: this.#id, renewals: this.#renewals++, ms: this.#ms };
  }
}

function tooManyError(): MemoirError {
  const message = `a shared log has at most ${CONSUMERS_MAX} named consumers: remove one with \`removeConsumer\``;
  return new MemoirError('OptionInvalid', message, { limit: CONSUMERS_MAX });
}
