import type { Observable } from 'rxjs';

import type { Events } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { AnyBatch, Batch, Change } from '../log/batch.js';
import { batchForCaller } from '../log/batches/defensive-copies.js';
import { offsetOf, type Bound, type Position } from '../log/position.js';
import type { AnyStreamOptions } from '../log/streams/streams.js';
import { checkOptions, MemoirError, show } from '../platform/errors.js';
import { SYNC } from '../platform/scheduling/pacer.js';
import { runStepsNow } from '../platform/async/steps.js';
import type { Holder } from '../engine/history/pins.js';
import type { LiveOptions } from '../engine/views/live/live-queries.js';
import { INSPECT, summary } from '../engine/views/summary.js';
import { tableSizes } from '../engine/views/table-reader.js';
import type { View } from '../engine/views/view-types.js';
import type { ViewFacade } from '../engine/views/view.js';
import { readBatch, readBatchOf, readDiff, readRowHistory, tablesOfDiff } from './past-reads.js';
import type { StoreParts } from './store-parts.js';
import type { DiffOptions, CoreReadableStore, HistoryRange, RowChange } from './store-types.js';

/**
 * The methods that every store has. Each checks its arguments and calls the part that does the work. The parts do not
 * know the types of the tables: they are added here.
 */
export abstract class CoreReader<S extends Tables, E extends Events> implements CoreReadableStore<S, E, Date> {
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  get lineage(): string {
    return this.#parts.log.lineage;
  }

  get head(): number {
    return this.#parts.bodyReads.showHead();
  }

  get retainedFrom(): number {
    return this.#parts.retained.retainedFrom;
  }

  now(options: Labelled = {}): View<S> {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('now', options, ['label']);
    const { bodyReads, views } = this.#parts;
    bodyReads.noteRead('now');
    const view = bodyReads.seesPending() ? bodyReads.now(options.label ?? 'now()') : views.now(options.label);
    return bodyReads.checked(view) as View<S>;
  }

  asOf(point: number | Date | Position, options: Labelled = {}): View<S> {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('asOf', options, ['label']);
    const { bodyReads, views } = this.#parts;
    bodyReads.noteRead('asOf', point);
    const label = options.label ?? 'asOf()';
    return bodyReads.checked(runStepsNow(views.asOf(point, label, SYNC)), point) as View<S>;
  }

  read<A>(query: (view: View<S>) => A): A {
    checkFunction(query);
    this.#parts.liveQueries.refuseUntrackedRead();
    const { bodyReads, views } = this.#parts;
    bodyReads.noteRead('read');
    const untyped = bodyReads.checkedQuery(query as (view: ViewFacade) => A);
    return bodyReads.seesPending() ? bodyReads.read(untyped) : views.read(untyped);
  }

  diff(from: Bound, to: Bound, options: DiffOptions = {}): readonly Change<S>[] {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('diff', options, ['tables']);
    const tables = tablesOfDiff(this.#parts, options);
    const { bodyReads } = this.#parts;
    for (const end of [from, to]) bodyReads.noteRead('diff', end);
    const changes = runStepsNow(readDiff(this.#parts, from, to, tables, SYNC));
    const check = bodyReads.tableCheck(from) ?? bodyReads.tableCheck(to);
    if (check !== undefined) for (const table of tables ?? new Set(changes.map((one) => one.table))) check(table);
    return changes as readonly Change<S>[];
  }

  history<R>(table: string, key: unknown, range: HistoryRange<Date> = {}): readonly RowChange<R>[] {
    this.#parts.liveQueries.refuseUntrackedRead();
    checkOptions('history', range, ['from', 'to']);
    const { bodyReads } = this.#parts;
    bodyReads.noteRead('history', range.to);
    const changes = runStepsNow(readRowHistory(this.#parts, { table, key }, range, SYNC));
    bodyReads.tableCheck(range.to)?.(table);
    return changes as readonly RowChange<R>[];
  }

  live<A>(query: (view: View<S>) => unknown, options: LiveOptions = {}): Observable<A> {
    this.#parts.streams.checkOpen();
    checkFunction(query);
    checkOptions('live', options, ['stamped', 'equal', 'label']);
    if (options.equal !== undefined) checkFunction(options.equal);
    const noteRead = (): void => {
      this.#parts.bodyReads.noteRead('live');
      this.#parts.bodyReads.checkLive(query as (view: ViewFacade) => unknown);
    };
    noteRead();
    return this.#parts.liveQueries.observe(query, options, noteRead) as Observable<A>;
  }

  batch(point: number | Position): Batch<S, E> {
    this.#parts.liveQueries.refuseUntrackedRead();
    const offset = offsetOf(this.#parts.log, point);
    this.#parts.bodyReads.noteRead('batch', offset);
    return runStepsNow(readBatch(this.#parts, offset, SYNC)) as Batch<S, E>;
  }

  batchOf(id: string): Batch<S, E> | undefined {
    this.#parts.liveQueries.refuseUntrackedRead();
    this.#parts.bodyReads.noteRead('batchOf');
    return runStepsNow(readBatchOf(this.#parts, id, SYNC)) as Batch<S, E> | undefined;
  }

  lastBatch(): Batch<S, E> | undefined {
    const { bodyReads, committer } = this.#parts;
    bodyReads.noteRead('lastBatch');
    const committed = storedLastBatch(this.#parts);
    const batch = bodyReads.seesPending() ? committer.find(committer.head) : committed;
    return batch && (batchForCaller(batch, this.#parts.settings) as Batch<S, E>);
  }

  [INSPECT](): object {
    return summary(
      'Store',
      () => ({ head: this.head, retainedFrom: this.retainedFrom }),
      () => this.#parts.views.read(tableSizes),
      () => (this.#parts.streams.isOpen ? {} : { closed: true }),
    );
  }

  /** @typeParam Item what the options select */
  changes<Item>(options: AnyStreamOptions = {}): Observable<Item> {
    return this.#parts.streams.changes(options) as Observable<Item>;
  }

  follow<Item>(options: AnyStreamOptions = {}): AsyncIterableIterator<Item> {
    return this.#parts.streams.follow(options) as AsyncIterableIterator<Item>;
  }

  /** Also inside a transaction, it reads the head of the log, since streams see only commits. */
  snapshotThenFollow<A>(query: (view: View<S>) => A): { readonly value: A; readonly next: Position } {
    checkFunction(query);
    const { bodyReads, liveQueries, log, views } = this.#parts;
    liveQueries.refuseUntrackedRead();
    bodyReads.noteRead('snapshotThenFollow');
    bodyReads.count++;
    const { head, lineage } = log;
    const value = views.read(bodyReads.checkedQuery(query as (view: ViewFacade) => A));
    return { value, next: { lineage, offset: head + 1 } };
  }

  holders(): readonly Holder[] {
    return this.#parts.retention.holders();
  }

  abstract close(): void | Promise<void>;

  [Symbol.dispose](): void {
    void this.close();
  }
}

/** Returns the newest batch as it is stored, without copying it. */
export function storedLastBatch({ liveQueries, log, retained, metadata }: StoreParts): AnyBatch | undefined {
  liveQueries.refuseUntrackedRead();
  return log.find(log.head) ?? metadata.newest ?? retained.find(log.head);
}

export interface Labelled {
  readonly label?: string;
}

function checkFunction(query: unknown): void {
  if (typeof query === 'function') return;
  throw new MemoirError('OptionInvalid', `a query, and \`equal\`, must be a function, got ${show(query)}`);
}
