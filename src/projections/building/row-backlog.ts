import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../log/batch.js';
import type { ReadOnlyLog } from '../../log/log.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { PinnedView } from '../../engine/views/view.js';
import type { Backlog, Step } from './backlog.js';
import { withChanges, type FoldBatch } from './fold-retry.js';
import { insertBatches } from './standalone-projection.js';

type Tables = ReadonlyMap<string, TableState>;

/**
 * For projections that are built from rows. The rows of the sources are read in several rounds, each from a new view;
 * changes that later batches make to rows already read are folded in between. So the rows read are always those of one
 * state, and no view has to be held for the whole build.
 */
export class RowBacklog implements Backlog {
  readonly #fold: FoldBatch;
  readonly #log: ReadOnlyLog;
  readonly #sources: readonly string[];
  /** The number of sources that have been read, and the last key read of the next one. */
  #read = 0;
  #last: Key | undefined;
  #rowsRead = 0;
  /** Batches to be folded, oldest first. Kept here, because the log soon compresses them. */
  #batches: AnyBatch[] = [];
  head: number;
  at: number;

  constructor(fold: FoldBatch, log: ReadOnlyLog, sources: readonly string[]) {
    this.#fold = fold;
    this.#log = log;
    this.#sources = sources;
    this.head = log.head;
    this.at = log.lastAt;
  }

  /** True when all rows have been read. */
  get isRead(): boolean {
    return this.#read === this.#sources.length;
  }

  shareRead(tables: Tables): number {
    const rows = this.#sources.reduce((sum, name) => sum + tables.get(name)!.rowCountAt(Infinity), 0);
    return this.isRead || this.#rowsRead >= rows ? 1 : this.#rowsRead / rows;
  }

  get left(): number {
    this.readLog();
    return this.#batches.length;
  }

  readLog(): void {
    const { head, lastAt } = this.#log;
    for (const batch of this.#log.read(this.head + 1, head))
      if (batch.changes.some(({ table }) => this.#sources.includes(table))) this.#batches.push(batch);
    this.head = head;
    this.at = lastAt;
  }

  /** Folds the changes of rows that have been read. */
  *work(): Generator<Step> {
    const batches = this.#batches;
    this.#batches = [];
    for (const batch of batches) {
      const changes = batch.changes.filter((change) => this.#hasRead(change));
      if (changes.length > 0) {
        const waits = this.#fold(changes.length === batch.changes.length ? batch : withChanges(batch, changes));
        if (waits !== undefined) yield* waits;
      }
      yield undefined;
    }
  }

  /** Folds further rows as inserts, until all are read or `isEnough`. The view must be of the batch at `head`. */
  *read(view: PinnedView, tables: Tables, at: number, isEnough: () => boolean): Generator<Step> {
    for (; !this.isRead; this.#read++, this.#last = undefined) {
      const name = this.#sources[this.#read]!;
      const range = this.#last === undefined ? {} : { gt: this.#last };
      const rows = view.reader(name).scan(range);
      for (const batch of insertBatches(tables.get(name)!, rows, { offset: view.offset, at })) {
        const waits = this.#fold(batch);
        if (waits !== undefined) yield* waits;
        this.#rowsRead += batch.changes.length;
        this.#last = tupleOf(batch.changes.at(-1)!.key);
        yield undefined;
        if (isEnough()) return;
      }
    }
  }

  #hasRead(change: AnyChange): boolean {
    const index = this.#sources.indexOf(change.table);
    if (index !== this.#read) return index < this.#read;
    return this.#last !== undefined && compareKeys(tupleOf(change.key), this.#last) <= 0;
  }
}
