import type { Observable } from 'rxjs';

import { equalPlain } from '../../codecs/values/equality.js';
import { defaultStart, offsetUntil } from '../../core/read-bounds.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { lineageChangedError } from '../../log/position.js';
import { GuardedObservable } from '../../log/streams/guarded-observable.js';
import type { SafeSink } from '../../log/streams/safe-sink.js';
import { Cancellation } from '../../platform/async/abort.js';
import { detached } from '../../platform/async/async-context.js';
import type { Steps } from '../../platform/async/steps.js';
import { checkOptions, MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { LastResult } from '../../engine/views/live/last-result.js';
import { lastErasure } from '../../txn/metadata/erases.js';
import { StateWalk, type AnyQuery } from '../partial/state-walk.js';
import type { PastStateParts } from '../past-states-feature.js';
import { furtherProjections, type FurtherProjections } from '../recomputed/further-projections.js';
import { readAbortedError, SlicedRead } from '../sliced-read.js';
import { parseInterval, pointTimes } from './intervals.js';
import { parseTimeZone } from './time-zone.js';
import type { TimelineOptions, TimelinePoint } from './timeline-types.js';

const LABEL = 'timeline()';

/** How long after its time a point waits for batches that were dated before it, but are not committed yet, in ms. */
const COMMIT_WAIT_MS = 1000;

type Point = TimelinePoint<unknown>;
type Moment = Omit<Point, 'value'>;

/** Implements `timeline`. */
export function timelineOf(
  parts: PastStateParts,
  query: AnyQuery,
  options: TimelineOptions & { readonly projections?: unknown },
): Observable<Point> {
  checkOptions('timeline', options, ['from', 'to', 'every', 'timeZone', 'projections']);
  const further = furtherProjections(parts, options.projections);
  const { from, to, every } = options;
  const interval = every === undefined ? undefined : parseInterval(every);
  const zone = parseTimeZone(options.timeZone);
  const timesFrom = interval && ((start: number) => pointTimes(start, !(from instanceof Date), interval, zone));
  return new GuardedObservable<Point>(parts.settings.onError, (sink) => {
    parts.bodyReads.noteRead('timeline', to);
    const timeline = new Timeline(parts, sink, further);
    detached(() => timeline.run(query, { from, to }, timesFrom)).then(
      () => sink.complete(),
      (error: unknown) => timeline.fail(error),
    );
    return () => timeline.stop();
  });
}

/** One subscription to a timeline. It always reads the log at its own pace, so it needs no separate live mode. */
class Timeline {
  readonly #parts: PastStateParts;
  readonly #sink: SafeSink<Point>;
  readonly #further: FurtherProjections | undefined;
  readonly #stopped = new Cancellation();
  readonly #read: SlicedRead;
  readonly #lineage: string;
  readonly #stamp: HistoryStamp;
  readonly #erasure: number;
  /** Undefined if the timeline goes on live. */
  #end: Moment | undefined;
  /** The time of the last catch-up with a shared log. */
  #caughtUpAt = -Infinity;
  /** Ends the present wait. */
  #wake: (() => void) | undefined;

  constructor(parts: PastStateParts, sink: SafeSink<Point>, further: FurtherProjections | undefined) {
    this.#parts = parts;
    this.#sink = sink;
    this.#further = further;
    this.#read = new SlicedRead(parts, this.#stopped);
    this.#lineage = parts.log.lineage;
    this.#stamp = parts.log.stamp();
    this.#erasure = lastErasure(parts);
  }

  async run(query: AnyQuery, bounds: Bounds, timesFrom?: (start: number) => Iterable<number>): Promise<void> {
    const { log, feed, retention } = this.#parts;
    const wake = (): void => this.#wake?.();
    // Pin all batches in memory until the start is known, and then only the unread ones.
    let next = (): number => log.floor;
    const release = retention.pinBatches(LABEL, () => (next() < log.floor ? log.head + 1 : next()));
    const stopListening = feed.add({ deliver: wake, reset: wake, end: wake });
    let walk: StateWalk | undefined;
    try {
      const start = await this.#step(() => this.#findBounds(bounds));
      if (start === undefined) return;
      walk = new StateWalk(
        this.#parts,
        query,
        start.offset,
        { label: LABEL, further: this.#further },
        this.#read.pacer,
      );
      next = () => walk!.offset + 1;
      if (timesFrom === undefined) await this.#atChanges(walk, start.at);
      else await this.#atIntervals(walk, timesFrom(start.at));
      if (this.#end === undefined && feed.failure !== undefined) throw feed.failure;
    } finally {
      walk?.close();
      stopListening();
      release();
    }
  }

  stop(): void {
    this.#stopped.abort();
    this.#wake?.();
  }

  fail(error: unknown): void {
    if (!this.#stopped.aborted) this.#sink.error(this.#interruption() ?? error);
  }

  /** Sets the end. Returns the start; undefined if it is in the future. */
  *#findBounds({ from, to }: Bounds): Steps<Moment | undefined> {
    const { retained } = this.#parts;
    // Also use the real time, because the clock of a fork or a state machine stands still.
    const now = Math.max(this.#now(), platform.clock());
    const first = from ?? Math.min(defaultStart(this.#parts, 'timeline', this.#read.pacer), retained.head);
    const start = yield* this.#momentAt(first);
    if (to === undefined) return start;
    const end = yield* this.#momentAt(to);
    this.#end = { offset: end.offset, at: Math.min(end.at, now) };
    const isReversed = from instanceof Date && to instanceof Date ? from > to : start.offset > end.offset;
    if (isReversed && from !== undefined)
      throw new MemoirError('OptionInvalid', 'a timeline goes forwards, but from is after to', { path: 'from' });
    return isReversed || start.at > now ? undefined : start;
  }

  *#momentAt(point: NonNullable<Bounds['from']>): Steps<Moment> {
    const { retained, retention } = this.#parts;
    const { pacer } = this.#read;
    const offset = yield* offsetUntil(this.#parts, point, pacer);
    retained.checkState(offset, pacer);
    if (point instanceof Date) return { offset, at: point.getTime() };
    // Date the state before the oldest retained batch by that batch, since its own time is unknown.
    const dated = Math.max(offset, retained.retainedFrom);
    if (dated > retained.head) return { offset, at: this.#now() };
    return { offset, at: retention.times.correctionOf(dated) ?? (yield* retained.reader(pacer).at(dated)).at };
  }

  async #atChanges(walk: StateWalk, start: number): Promise<void> {
    const { log, retention } = this.#parts;
    let last: LastResult | undefined;
    for (let at: number | undefined = Math.min(start, this.#now()); ;) {
      if (at !== undefined) {
        const result = await this.#step(() => walk.evaluate());
        if (last === undefined || !equalPlain(last.copy, result.value)) {
          last = new LastResult(result.value, result, last);
          this.#emit({ offset: walk.offset, at, value: result.value });
        }
      }
      if (walk.offset === this.#end?.offset || (walk.offset === log.head && !(await this.#wait()))) return;
      const batch = await this.#step(() => walk.toNextChange(this.#end?.offset ?? log.head));
      at = batch && (retention.times.correctionOf(batch.offset) ?? batch.at);
    }
  }

  async #atIntervals(walk: StateWalk, times: Iterable<number>): Promise<void> {
    for (const at of times) {
      if (!(at <= (this.#end?.at ?? Infinity)) || !(await this.#reach(walk, at))) return;
      const { value } = await this.#step(() => walk.evaluate());
      this.#emit({ offset: walk.offset, at, value });
    }
  }

  /** Moves to the state at a time, once that is known. Returns false if the store closes before. */
  async #reach(walk: StateWalk, time: number): Promise<boolean> {
    const { log, feed, views } = this.#parts;
    for (;;) {
      const last = this.#end?.offset ?? log.head;
      const left = time + (feed.closed ? 0 : COMMIT_WAIT_MS) - this.#now();
      const isKnown = time < this.#caughtUpAt || !views.mayBeBehind(time);
      await this.#step(() => walk.toTime(time, last));
      if (this.#end !== undefined || walk.offset < last || (left <= 0 && isKnown)) return true;
      if (left <= 0) {
        if ((await this.#catchUp()) || (await this.#wait(COMMIT_WAIT_MS))) continue;
        return false;
      }
      // The wait is capped, since the clock can be set.
      if (last === log.head && !(await this.#wait(Math.min(left, COMMIT_WAIT_MS)))) return false;
    }
  }

  /** Catches up with a shared log. Returns false if it is unreachable, which does not end a live timeline. */
  async #catchUp(): Promise<boolean> {
    const now = this.#now();
    try {
      await this.#parts.logKind.catchUp!(this.#read.pacer);
    } catch {
      return false;
    }
    this.#caughtUpAt = now;
    return true;
  }

  /** Waits for the next batch, or for some time. Returns false if the store is closed, and no batch has come. */
  async #wait(ms?: number): Promise<boolean> {
    this.#check();
    const { feed, log } = this.#parts;
    const { head } = log;
    const isOver = (): boolean => feed.closed && log.head === head;
    if (isOver()) return false;
    const woken = new Cancellation();
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      if (ms !== undefined) void platform.wait(ms, woken).then(resolve);
    });
    this.#wake = undefined;
    woken.abort();
    return !isOver();
  }

  #step<A>(work: () => Steps<A>): Promise<A> {
    return this.#read.run(() => this.#unlessInterrupted(work));
  }

  *#unlessInterrupted<A>(work: () => Steps<A>): Steps<A> {
    const { erasures } = this.#parts;
    while (erasures.isRunning) yield erasures.whenIdle();
    this.#check();
    return yield* work();
  }

  #emit(point: Point): void {
    this.#check();
    this.#sink.next(point);
  }

  #check(): void {
    const error = this.#stopped.aborted ? readAbortedError() : this.#interruption();
    if (error !== undefined) throw error;
  }

  /** The error that ends a timeline whose earlier points may no longer be true. */
  #interruption(): MemoirError | undefined {
    const offset = lastErasure(this.#parts);
    if (offset > this.#erasure && this.#parts.log.lineage === this.#lineage) {
      const message = `batch ${offset} has erased values from the history: discard the points, and subscribe again`;
      return new MemoirError('LineageChanged', message, { reason: 'HistoryErased', offset });
    }
    if (!this.#stamp.wasRestored) return undefined;
    // Closing a fork discards its state.
    if (this.#parts.feed.closed)
      return new MemoirError('StoreClosed', 'the store closed before the timeline had ended');
    return lineageChangedError(this.#parts.log, this.#lineage);
  }

  #now(): number {
    const { settings, retention } = this.#parts;
    return Math.max(settings.clock(), retention.times.newest);
  }
}

type Bounds = { readonly [Name in 'from' | 'to']: TimelineOptions[Name] };
