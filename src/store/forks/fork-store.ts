import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { FORK_LINK, type ForkLink, type HasForkLink } from '../../corrections/merge/fork-link.js';
import { LookAhead } from '../../corrections/merge/look-ahead.js';
import type { Snapshot } from '../../snapshots/snapshot.js';
import { commandOfTimer } from '../../commands/timers/timer-row.js';
import type { FiredTimers } from '../../commands/timers/timer-types.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { Position } from '../../log/position.js';
import { MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import type { FullParts } from '../full-parts.js';
import { WritableStore, type WritableStoreParts } from '../writable-store.js';
import { saveFork } from './save-fork.js';

type Reader = WritableStore<Tables, Events, false>;

/** An in-memory store that starts from a state of another store. */
export class ForkStore extends WritableStore<Tables, Events, false> implements HasForkLink<FullParts> {
  readonly origin: Position;
  readonly #link: ForkLink<FullParts>;
  readonly #checkOpen: () => void;

  constructor(parts: WritableStoreParts, link: ForkLink<FullParts>) {
    super(parts);
    this.origin = Object.freeze({ lineage: link.parent.log.lineage, offset: link.base });
    this.#link = link;
    this.#checkOpen = () => parts.writer.checkWritable();
  }

  get [FORK_LINK](): ForkLink<FullParts> {
    return this.#link;
  }

  async advanceTo(given: number | Date): Promise<FiredTimers> {
    const { transactions, timerQueue, expirer } = this.#link.parts;
    transactions.checkNotNested();
    this.#checkOpen();
    const time = checkedTime(given, transactions.now());
    this.#link.lookAhead ??= new LookAhead(this.#link.parts);
    const pacer = new TimeSlice(platform);
    const total = { fired: 0, parked: 0 };
    while (timerQueue.next() <= time) {
      this.#link.setTime(Math.max(timerQueue.next(), transactions.now()));
      const { fired, parked } = await this.fireTimers();
      total.fired += fired;
      total.parked += parked;
      if (pacer.isDue()) await pacer.pause();
    }
    this.#checkOpen();
    this.#link.setTime(Math.max(time, transactions.now()));
    expirer.deleteDue();
    return total;
  }

  override async fireTimers(): Promise<FiredTimers> {
    const { transactions, timerQueue } = this.#link.parts;
    // Set the flags before firing, since a merge can run between two timers.
    const due = timerQueue.due(transactions.now(), Infinity);
    this.#link.hasFiredTimers ||= due.length > 0;
    this.#link.hasRunTimerCommands ||= due.some((row) => commandOfTimer(row) !== undefined);
    return super.fireTimers();
  }

  async save(log: LogPlan): Promise<void> {
    return saveFork(this.#link.parts, log, this.#checkOpen);
  }

  override snapshot(options?: { readonly label?: string }): Snapshot {
    this.#checkOpen();
    return super.snapshot(options);
  }

  override stateHash(point?: number | Date | Position): string {
    this.#checkOpen();
    return super.stateHash(point);
  }

  override batch(...given: Parameters<Reader['batch']>) {
    return this.#ifOpen(() => super.batch(...given)) as never;
  }

  override history(...given: Parameters<Reader['history']>) {
    return this.#ifOpen(() => super.history(...given)) as never;
  }

  override stream(name: string) {
    this.#checkOpen();
    return super.stream(name);
  }

  async #ifOpen(read: () => Promise<unknown>): Promise<unknown> {
    this.#checkOpen();
    return read();
  }

  override erase(): Promise<never> {
    const message = "a fork cannot erase, since its history is its parent's: erase there, which closes the fork";
    return Promise.reject(new MemoirError('OptionInvalid', message));
  }
}

function checkedTime(given: number | Date, now: number): number {
  const time = given instanceof Date ? given.getTime() : given;
  if (!Number.isSafeInteger(time))
    throw new MemoirError('OptionInvalid', `advanceTo needs a Date or whole ms since 1970, got ${show(given)}`);
  if (time >= now) return time;
  const message = `the time of the fork is ${show(new Date(now))}, and cannot go back to ${show(new Date(time))}`;
  throw new MemoirError('OptionInvalid', message);
}
