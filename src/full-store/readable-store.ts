import { map } from 'rxjs';

import type { AnyConsumeOptions } from '../features/consumers/consumers.js';
import type { Abort } from '../platform/abort.js';
import { checkOptions, MemoirError, show } from '../platform/errors.js';
import type { AnyBatch } from '../log/batch.js';
import { handOutBatch } from '../log/hand-out.js';
import type { AnyHandler } from '../features/consumers/consumer.js';
import { LoggedStream } from '../features/events/event-stream.js';
import { compactedError, inFutureError, offsetOf, type Position } from '../log/position.js';
import type { AnyStreamOptions } from '../log/streams/streams.js';
import { SYNC, type Pacer } from '../platform/pacer.js';
import { runStepsNow, type Steps } from '../platform/steps.js';
import type { LiveOptions } from '../projections/queries/live/live-queries.js';
import type { ViewFacade } from '../projections/queries/view.js';
import type { Snapshot } from '../features/snapshots/snapshot.js';
import { findBatch } from '../txn/metadata/find-batch.js';
import { checkStream } from '../features/events/emitted-events.js';
import { visibleRows } from '../features/events/stream-state/stream-tables.js';
import { checkStore } from './check-store.js';
import { firstWhere, type Condition } from '../features/past-states/first-where.js';
import { readDiff, readRowHistory } from '../store/past-reads.js';
import { SlicedRead } from '../features/past-states/sliced-read.js';
import { stepsInSlices, stepsOf, type AnyStepsRange } from '../features/past-states/steps.js';
import { statsOf } from '../features/statistics/stats.js';
import { takeSnapshot } from '../features/snapshots/take-snapshot.js';
import type { FullParts } from './full-parts.js';
import type { ProjectOptions } from './types/readable-store.js';

export interface ReadableStoreParts {
  /** Where the store reads from. */
  readonly parts: FullParts;
  /** Starts a projection that follows the store. */
  readonly project: (projection: unknown, options: ProjectOptions) => Promise<unknown>;
  readonly close: () => void | Promise<void>;
}

interface Abortable {
  readonly signal?: Abort;
}

/** The key of a method for `memoir/metrics`, which a read-only copy of the methods has, too. */
const HISTOGRAMS = Symbol.for('memoir.histograms');

/** The key of a method for `memoir/fsm`, which reads the `meta` of the newest batch for each entry. */
const STORED_LAST_BATCH = Symbol.for('memoir.storedLastBatch');

/**
 * The methods that every store has. Each checks its arguments and calls the part that does the work. The interfaces in
 * `types/` add the types of the tables.
 */
export class ReadableStore {
  readonly #parts: FullParts;
  readonly #project: ReadableStoreParts['project'];
  readonly #close: ReadableStoreParts['close'];

  constructor({ parts, project, close }: ReadableStoreParts) {
    this.#parts = parts;
    this.#project = project;
    this.#close = close;
  }

  // Reads of the state, now and in the past

  get lineage(): string {
    return this.#parts.log.lineage;
  }

  get head(): number {
    return this.#parts.log.head;
  }

  get floor(): number {
    return this.#parts.retained.floor;
  }

  get retainedFrom(): number {
    return this.#parts.retained.retainedFrom;
  }

  now(options: { readonly label?: string } = {}): ViewFacade {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('now', options, ['label']);
    return this.#parts.views.now(options.label);
  }

  asOf(point: number | Date | Position, options: { readonly label?: string } = {}): ViewFacade {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('asOf', options, ['label']);
    return runStepsNow(this.#parts.views.asOf(point, options.label ?? 'asOf()', SYNC));
  }

  async asOfAsync(
    point: number | Date | Position,
    options: { readonly label?: string } & Abortable = {},
  ): Promise<ViewFacade> {
    checkOptions('asOfAsync', options, ['label', 'signal']);
    const { label = 'asOfAsync()' } = options;
    return this.#inSlices(options, (pacer) => this.#parts.views.asOf(point, label, pacer));
  }

  read<A>(query: (view: ViewFacade) => A): A {
    checkFunction(query);
    this.#parts.liveQueries.refuseUntrackedRead();
    return this.#parts.views.read(query);
  }

  diff(from: number | Position, to: number | Position): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    return runStepsNow(readDiff(this.#parts, from, to, SYNC));
  }

  async diffAsync(from: number | Position, to: number | Position, options: Abortable = {}): Promise<unknown> {
    checkOptions('diffAsync', options, ['signal']);
    return this.#inSlices(options, (pacer) => readDiff(this.#parts, from, to, pacer));
  }

  steps(range: AnyStepsRange = {}): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    return stepsOf(this.#parts, range);
  }

  stepsAsync(range: AnyStepsRange & Abortable = {}): unknown {
    return stepsInSlices(this.#parts, range);
  }

  firstWhere(condition: Condition, options: { readonly from?: number | Position } = {}): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('firstWhere', options, ['from']);
    return runStepsNow(firstWhere(this.#parts, condition, options.from, SYNC));
  }

  async firstWhereAsync(
    condition: Condition,
    options: { readonly from?: number | Position } & Abortable = {},
  ): Promise<unknown> {
    checkOptions('firstWhereAsync', options, ['from', 'signal']);
    return this.#inSlices(options, (pacer) => firstWhere(this.#parts, condition, options.from, pacer));
  }

  history(table: string, key: unknown, range: AnyStepsRange = {}): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('history', range, ['from', 'to']);
    return runStepsNow(readRowHistory(this.#parts, { table, key }, range, SYNC));
  }

  async historyAsync(table: string, key: unknown, range: AnyStepsRange & Abortable = {}): Promise<unknown> {
    checkOptions('historyAsync', range, ['from', 'to', 'signal']);
    return this.#inSlices(range, (pacer) => readRowHistory(this.#parts, { table, key }, range, pacer));
  }

  #inSlices<A>({ signal }: Abortable, work: (pacer: Pacer) => Steps<A>): Promise<A> {
    return new SlicedRead(this.#parts, signal).run(work);
  }

  live(query: (view: never) => unknown, options: LiveOptions & { readonly stamped?: boolean } = {}): unknown {
    this.#parts.streams.checkOpen();
    checkFunction(query);
    checkOptions('live', options, ['stamped', 'equal', 'label']);
    if (options.equal !== undefined) checkFunction(options.equal);
    const results = this.#parts.liveQueries.observe(query, options);
    return options.stamped === true ? results : results.pipe(map(({ value }) => value));
  }

  snapshot(options: { readonly label?: string } = {}): Snapshot {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('snapshot', options, ['label']);
    return takeSnapshot(this.#parts, options.label ?? 'snapshot()');
  }

  stateHash(point?: number | Position): string {
    const { log, metadata, retention } = this.#parts;
    if (metadata.hash === undefined)
      throw new MemoirError('OptionInvalid', 'the store keeps no state hash: create it with { stateHash: true }');
    const offset = point === undefined ? log.head : offsetOf(log, point);
    if (offset > log.head) throw inFutureError(log, offset);
    const hash = offset < retention.oldestState ? undefined : metadata.hash.at(offset);
    if (hash === undefined) throw compactedError(log, offset, retention.oldestState + 1);
    return hash;
  }

  // Reads of the log

  batch(offset: number | Position): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    return this.#handOut(this.#parts.retained.at(offsetOf(this.#parts.log, offset)));
  }

  batchOf(id: string): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    return this.#handOut(findBatch(id, this.#parts.metadata, this.#parts.retained));
  }

  lastBatch(): unknown {
    return this.#handOut(this[STORED_LAST_BATCH]());
  }

  /** The newest batch without a copy. */
  [STORED_LAST_BATCH](): AnyBatch | undefined {
    this.#parts.liveQueries.refuseUntrackedRead();
    const { log, retained, metadata } = this.#parts;
    return log.find(log.head) ?? metadata.newest ?? retained.find(log.head);
  }

  #handOut(batch: AnyBatch | undefined): AnyBatch | undefined {
    return batch && handOutBatch(batch, this.#parts.settings.development);
  }

  changes(options: AnyStreamOptions = {}): unknown {
    return this.#parts.streams.changes(options);
  }

  follow(options: AnyStreamOptions = {}): unknown {
    return this.#parts.streams.follow(options);
  }

  consume(handler: AnyHandler, options: AnyConsumeOptions): unknown {
    return this.#parts.consumers.consume(handler, options, false);
  }

  stream(name: unknown): unknown {
    return this.#openStream(name).stream;
  }

  async streamAsync(name: unknown, options: Abortable = {}): Promise<unknown> {
    checkOptions('streamAsync', options, ['signal']);
    const { stream, logged } = this.#openStream(name);
    const { archive } = this.#parts.retained;
    await this.#inSlices(options, function* (pacer) {
      if (archive === undefined || archive.isSync || stream.floor === 1) return;
      LoggedStream.useScan(logged, { found: yield* archive.scanStream(logged.name, pacer) });
    });
    return stream;
  }

  /** `stream` reads from `logged` the events that are not part of the state. */
  #openStream(name: unknown) {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkStream(name);
    const { retained: log, metadata, transactionParts } = this.#parts;
    const logged = new LoggedStream({ log, name, head: metadata.streams.get(name) ?? 0, tail: [] });
    return { logged, stream: transactionParts.streamState.open(logged, visibleRows(this.#parts)) };
  }

  snapshotThenFollow<A>(query: (view: ViewFacade) => A): { readonly value: A; readonly next: Position } {
    const { head, lineage } = this.#parts.log;
    return { value: this.read(query), next: { lineage, offset: head + 1 } };
  }

  async waitFor(point: number | Position, options: { readonly signal?: Abort } = {}): Promise<void> {
    checkOptions('waitFor', options, ['signal']);
    return this.#parts.streams.waitFor(point, options.signal);
  }

  // Projections

  async project(projection: unknown, options: ProjectOptions = {}): Promise<unknown> {
    return this.#project(projection, options);
  }

  // Operation

  holders(): unknown {
    return this.#parts.retention.holders();
  }

  stats(): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    return statsOf(this.#parts);
  }

  /** The histograms behind the durations in `stats`. They tell their listeners of each duration. */
  [HISTOGRAMS](): Pick<FullParts['writes'], 'durations' | 'syncs'> {
    return this.#parts.writes;
  }

  check(): void {
    checkStore(this.#parts);
  }

  close(): void | Promise<void> {
    return this.#close();
  }

  [Symbol.dispose](): void {
    void this.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function checkFunction(query: unknown): void {
  if (typeof query === 'function') return;
  throw new MemoirError('OptionInvalid', `a query, and \`equal\`, must be a function, got ${show(query)}`);
}
