// Named consumers on a shared log, or in a cluster.
//
// - A record has a position and at most one lease. All records change together, by compare-and-set.
// - A reader writes a position only to a record that has its lease, so a former owner changes nothing.
// - A lease is taken, or its record removed, only if it was given up or has not been renewed for its whole duration.
//   Its owner stops handing out batches before that. For an operator's changes, see edit-record.ts.
// - A process reads the records before it removes blocks. Batches are held in the log, not in memory.
import { positionOf, type ConsumerRecord, type ConsumerRecords } from '../../../storage/blocks/block-positions.js';
import type { IdleCall } from '../../../storage/blocks/block-store.js';
import type { ConsumerPosition, ConsumerStatus } from '../../../log/byte-log.js';
import { Cancellation } from '../../../platform/async/abort.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { SerialQueue } from '../../../platform/async/serial-queue.js';
import type { Holder, StoredFollowers } from '../../../engine/history/pins.js';
import type { StoreParts } from '../../../core/store-parts.js';
import { followingError, noConsumerError, noStartError } from '../consumer-errors.js';
import type { ConsumerClaim, ConsumerRegistry, ConsumerRequest, PositionEdit } from '../consumer-registry.js';
import { ConsumerLease, type Creation } from './consumer-lease.js';
import { CurrentHistory, type Progress } from './current-history.js';
import { editRecord, type RecordAccess } from './edit-record.js';
import type { LeaseLog } from './lease-log.js';
import { LeaseWatch, renewalOf } from './lease-watch.js';
import { leasedClaim } from './leased-claim.js';

/** The longest time between two updates of the records, in ms. */
const UPDATE_MS_MAX = 1000;
/** The minimum number of renewals within the duration of a lease. */
const RENEWALS = 3;
const NAME_LENGTH_MAX = 200;

export interface LeasedConsumersParts {
  readonly parts: StoreParts;
  /** Must have `positions`. */
  readonly log: LeaseLog;
  readonly takeoverMs: number;
  readonly sync: () => Promise<void>;
}

type Change = (records: ConsumerRecords, isFree: (record: ConsumerRecord) => boolean) => void;

export class LeasedConsumers implements ConsumerRegistry, StoredFollowers {
  readonly #parts: LeasedConsumersParts;
  readonly #history: CurrentHistory;
  readonly #watch = new LeaseWatch();
  /** The leases of this process's readers, oldest first. An ended lease stays until its release is written. */
  readonly #leases = new Set<ConsumerLease>();
  readonly #updates = new SerialQueue();
  readonly #closing = new Cancellation();
  readonly #openedAt = platform.clock();
  /** For each consumer that this process has read from, the head of the log when its record was last seen. */
  readonly #lastSeen = new Map<string, Progress>();
  /** The consumer records as of the last update. */
  #records: ConsumerRecords = new Map();
  #nextSave: Promise<boolean> | undefined;
  #savedRestore: Promise<unknown> | undefined;
  #closed: Promise<unknown> | undefined;

  constructor(parts: LeasedConsumersParts) {
    this.#parts = parts;
    this.#history = new CurrentHistory(parts.parts.log, parts.log);
  }

  /** Call before the store receives blocks. @throws (rejects) `Damaged`, `LogRefused` */
  async load(): Promise<void> {
    await this.#update();
    this.attach();
  }

  /** Like `load`, without reading the records. */
  attach(): void {
    const { feed } = this.#parts.parts;
    const reset = (): void => {
      this.#history.reset();
      this.#savedRestore = this.#save();
    };
    feed.add({ end: () => this.#stop(), reset });
  }

  /** Call when the store is open. Keeps the records up to date until it closes. */
  async run(): Promise<void> {
    const idleCall = (): IdleCall | undefined =>
      this.#leases.size === 0 ? this.#parts.log.positions!.idleCall : undefined;
    while (await this.#waitForNextUpdate(idleCall)) await this.#save();
  }

  list(): readonly ConsumerPosition[] {
    return this.#positions().map((stored) => {
      const { checkpoint: _, lateAcks: __, hasAfter: ___, ...position } = stored;
      return position;
    });
  }

  async read(): Promise<readonly ConsumerPosition[]> {
    await this.#update();
    await this.#parts.sync();
    await this.#parts.log.findFloor();
    return this.#positions();
  }

  async edit(name: string, edit: PositionEdit): Promise<ConsumerPosition> {
    const access: RecordAccess = {
      update: (change) => {
        this.#parts.parts.streams.checkOpen();
        return this.#update(change);
      },
      positionOf: (record) => this.#positionOf(record),
      progressAt: (offset) => this.#history.at(offset),
      isOwn: (record) => [...this.#leases].some((lease) => lease.holds(record)),
      wait: (ms) => platform.wait(ms, this.#closing),
    };
    const before = await editRecord(access, name, edit);
    this.#lastSeen.delete(name);
    // Update now, so that a reader in this process continues without waiting for the periodic update.
    if (!this.#closing.aborted) await this.#save();
    return before;
  }

  whenNamesStored(): Promise<unknown> | undefined {
    for (const { name } of this.#leases) if (!this.#records.has(name)) return this.#save();
    return undefined;
  }

  #positions(): readonly ConsumerPosition[] {
    const records = new Map(this.#records);
    for (const lease of this.#leases) {
      const record = lease.preview(records.get(lease.name));
      if (record !== undefined) records.set(lease.name, record);
    }
    return [...records.values()].map((record) => this.#positionOf(record));
  }

  #positionOf(record: ConsumerRecord): ConsumerPosition {
    return { ...positionOf(record), status: this.#statusOf(record) };
  }

  holders(): readonly Holder[] {
    const since = this.#openedAt;
    return this.#held.map(({ name, lineage, offset }) => ({
      kind: 'cursor',
      label: `the consumer ${name}`,
      offset: this.#history.heldAfter({ lineage, offset }),
      since,
      bytes: 0,
    }));
  }

  claim(request: ConsumerRequest): ConsumerClaim {
    checkNameLength(request.name);
    this.#refuseIfFollowing(request.name);
    const start = this.#beforeFailover(request) ?? this.#creationOf(request);
    const lease = new ConsumerLease(request, start, this.#parts.takeoverMs);
    this.#leases.add(lease);
    void this.#save();
    const save = async (): Promise<boolean> => {
      if (this.#closing.aborted) return false;
      this.#leases.add(lease);
      return this.#save();
    };
    return leasedClaim({ history: this.#history, lease, sync: this.#parts.sync, save });
  }

  /** Removes a consumer. If another process has its lease, first waits for a renewal or for the lease to expire. */
  async remove(name: string): Promise<void> {
    let first: ConsumerRecord | undefined;
    for (;;) {
      this.#parts.parts.streams.checkOpen();
      this.#refuseIfFollowing(name);
      await this.#update((records, isFree) => {
        const record = records.get(name);
        first ??= record;
        if (record !== undefined && isFree(record)) records.delete(name);
      });
      this.#lastSeen.delete(name);
      if (first === undefined) throw noConsumerError(name);
      const lease = this.#records.get(name)?.lease;
      if (lease === undefined) return;
      if (first.lease === undefined || renewalOf(lease) !== renewalOf(first.lease))
        throw followingError(name, 'in another process');
      await this.#waitForNextUpdate();
    }
  }

  async applyLimits(isOverLimit: (position: ConsumerPosition) => Promise<boolean>): Promise<void> {
    await this.#update();
    const over: ConsumerPosition[] = [];
    for (const position of this.#held) if (await isOverLimit(position)) over.push(position);
    if (over.length === 0) return;
    await this.#update((records) => {
      for (const { name, offset } of over) {
        const record = records.get(name);
        if (record?.offset === offset) records.set(name, { ...record, status: 'released' });
      }
    });
  }

  async close(): Promise<void> {
    this.#stop();
    this.#closed ??= this.#leases.size > 0 ? this.#update() : this.#savedRestore;
    await this.#closed;
  }

  get #held(): readonly ConsumerPosition[] {
    return this.list().filter(({ status }) => status === 'held');
  }

  /** Where to recreate a consumer that a failover lost. Starting at the head would skip the new primary's batches. */
  #beforeFailover({ name, stream }: ConsumerRequest): Progress | undefined {
    const seen = stream.from === undefined ? this.#lastSeen.get(name) : undefined;
    return seen !== undefined && this.#history.isInGeneration(seen) && !this.#history.has(seen) ? seen : undefined;
  }

  #stop(): void {
    this.#closing.abort();
    for (const lease of this.#leases) lease.end(this.#parts.parts.feed.failure);
  }

  /** Returns false if the store is closing. */
  async #waitForNextUpdate(idleCall?: () => IdleCall | undefined): Promise<boolean> {
    await this.#parts.log.tick(Math.min(UPDATE_MS_MAX, this.#parts.takeoverMs / RENEWALS), this.#closing, idleCall);
    return !this.#closing.aborted;
  }

  /** Schedules an update, or joins one that has not started. Resolves to false on failure. */
  async #save(): Promise<boolean> {
    const report = (error: unknown): boolean => {
      if (this.#leases.size > 0 && !this.#closing.aborted) this.#parts.log.report(error);
      return false;
    };
    this.#nextSave ??= this.#update().then(() => true, report);
    return this.#nextSave;
  }

  /** Reads the records, and writes the positions and leases of this process. */
  async #update(change?: Change): Promise<void> {
    await this.#updates.run(async () => {
      this.#nextSave = undefined;
      const askedAt = platform.elapsed();
      const isFree = (record: ConsumerRecord): boolean => this.#watch.isFree(record, askedAt);
      const leases = [...this.#leases];
      const ended = leases.filter(({ isEnded }) => isEnded);
      const head = this.#history.at(this.#parts.parts.log.head);
      try {
        this.#records = await this.#parts.log.positions!.update((records) => {
          for (const lease of leases) lease.propose(records, isFree);
          this.#history.carryOver(records);
          change?.(records, isFree);
        });
      } catch (error) {
        this.#watch.forget();
        throw error;
      }
      this.#watch.observe(this.#records);
      const names = [...this.#lastSeen.keys(), ...leases.map(({ name }) => name)];
      for (const name of names) if (this.#records.has(name)) this.#lastSeen.set(name, head);
      for (const lease of leases) lease.accept(this.#records, askedAt);
      // Keep ended leases while another update is queued: it may have to write their late acknowledgements.
      if (this.#updates.size === 1) for (const lease of ended) this.#leases.delete(lease);
      await this.#history.findAncestors(this.#records);
    });
  }

  #statusOf(record: ConsumerRecord): ConsumerStatus {
    if (!this.#history.has(record) && !this.#history.isInherited(record)) return 'invalid';
    return record.offset + 1 < this.#parts.log.floor ? 'released' : (record.status ?? 'held');
  }

  /** The start of a new consumer. A bad or missing `from` is returned as an error, since others ignore it. */
  #creationOf({ name, stream, hasStart }: ConsumerRequest): Creation {
    if (!hasStart) return noStartError(name);
    try {
      return this.#history.at(this.#parts.parts.streams.firstOffset(stream) - 1);
    } catch (error) {
      if (error instanceof MemoirError) return error;
      throw error;
    }
  }

  #refuseIfFollowing(name: string): void {
    for (const lease of this.#leases) if (lease.name === name && !lease.isEnded) throw followingError(name);
  }
}

function checkNameLength({ length: actual }: string): void {
  if (actual <= NAME_LENGTH_MAX) return;
  const message = `name must have at most ${NAME_LENGTH_MAX} characters on a shared log, got ${actual}`;
  throw new MemoirError('OptionInvalid', message, { path: 'name', limit: NAME_LENGTH_MAX, actual });
}
