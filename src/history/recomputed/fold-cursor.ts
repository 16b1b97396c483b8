import type { Row } from '../../codecs/definitions/index-definition.js';
import { sizeOf } from '../../codecs/values/plain-data.js';
import { applyBatch } from '../../engine/tables/apply-batch.js';
import { invertChange } from '../../engine/tables/diff.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import { ResultLimit } from '../../log/history/result-limit.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { selectionOf } from '../../projections/building/fold-selection.js';
import type { StandaloneProjection } from '../../projections/building/standalone-projection.js';
import { hasInput } from '../../projections/definition/projection.js';
import { rowsOf } from '../../engine/tables/copy-rows.js';
import type { FoldGroup } from './fold-group.js';

/** The memory of a row beside its values, with its index entries, in bytes. */
const ROW_BYTES = 100;

/** The most memory for the changes that let a cursor move backwards, in bytes. */
const UNDO_BYTES_MAX = 2 ** 22;

/** The rows of a cursor at an offset. It shares the row objects, and has no indexes. */
export interface FoldCheckpoint {
  readonly group: FoldGroup;
  readonly offset: number;
  readonly rows: ReadonlyMap<string, readonly Row[]>;
  readonly rowCount: number;
  readonly bytes: number;
}

/** The tables of a group of projections, folded up to an offset. A cursor belongs to one reader at a time. */
export class FoldCursor {
  readonly group: FoldGroup;
  readonly hasInputs: boolean;
  offset: number;
  /** What folding the batch at `offset` has changed; undefined if the cursor has come there in another way. */
  changes: readonly AnyChange[] | undefined;
  readonly #state: StandaloneProjection;
  readonly #limit = new ResultLimit('past state');
  #rowBytes = 0;
  /** True while the second subscriptions of pipelines have had every batch, from the first to `offset`. */
  #isSearching: boolean;
  /** The changes of the last batches, oldest first. Undefined unless the reader moves backwards. */
  #undo: (readonly AnyChange[])[] | undefined;
  #undoBytes = 0;

  /** Creates empty tables. */
  constructor(group: FoldGroup, offset: number) {
    this.group = group;
    this.hasInputs = group.needsInputs;
    this.offset = offset;
    this.#isSearching = offset === 0 && group.searchedTo < Infinity;
    this.#state = group.emptyState();
  }

  static *load({ group, offset, rows, bytes }: FoldCheckpoint, pacer: Pacer): Steps<FoldCursor> {
    const cursor = new FoldCursor(group, offset);
    const { engine } = cursor;
    engine.begin();
    for (const [name, list] of rows) {
      const table = engine.tables.get(name)!;
      for (const row of list) {
        table.prepare(row);
        engine.load(table, table.ensureSlot(table.keyOf(row), -1), row);
        cursor.#limit.add();
        if (pacer.isDue()) yield pacer.pause();
      }
    }
    engine.endTransaction();
    cursor.#rowBytes = bytes;
    return cursor;
  }

  get engine(): Engine {
    return this.#state.engine;
  }

  get bytes(): number {
    return this.#rowBytes + this.#undoBytes;
  }

  /** False if the cursor must neither fold further nor be cached. */
  get isUsable(): boolean {
    return this.hasInputs === this.group.needsInputs && this.group.isValid;
  }

  /** True if only this cursor can continue the search of its group without starting again at the first batch. */
  get leadsSearch(): boolean {
    return this.#isSearching && this.offset === this.group.searchedTo;
  }

  /** False if the cursor could miss state in the operators of a pipeline on its way to an offset. */
  canReach(offset: number): boolean {
    return this.#isSearching || offset <= this.group.searchedTo;
  }

  /** The oldest state that the cursor can return to. */
  get oldest(): number {
    return this.offset - (this.#undo?.length ?? 0);
  }

  /** Starts or stops keeping the changes that `revert` needs. */
  keepUndo(isKept: boolean): void {
    this.#undo = isKept ? [] : undefined;
    this.#undoBytes = 0;
  }

  /**
   * Folds the next batch.
   *
   * @throws `ProjectionFailed` or `ImpureFold`, which leave the cursor as it was; `SourceCopyNeeded`; `HistoryFull`
   */
  fold(batch: AnyBatch): void {
    const { tables } = this.engine;
    const all = this.group.members.some((one) => hasInput(one, batch)) ? this.#state.buildChanges(batch) : [];
    const changes = all.filter(({ table }) => tables.has(table));
    const growth = growthBy(changes);
    this.offset = batch.offset;
    if (this.#isSearching) this.group.searchedTo = Math.max(this.group.searchedTo, batch.offset);
    this.changes = changes;
    this.#rowBytes += growth;
    if (this.#undo !== undefined) {
      this.#undo.push(changes);
      this.#undoBytes += ROW_BYTES + sizeOf(changes);
      while (this.#undoBytes > UNDO_BYTES_MAX) this.#undoBytes -= ROW_BYTES + sizeOf(this.#undo.shift());
    }
    if (growth > 0) this.#limit.add(growth);
  }

  /** Ends the subscriptions of pipelines, whose memory `bytes` does not count. */
  unsubscribe(): void {
    this.#isSearching = false;
    this.#state.unsubscribe();
  }

  /** Moves back by one batch. `offset` must be above `oldest`. */
  revert(): void {
    const { engine } = this;
    const changes = this.#undo!.pop()!;
    this.#isSearching = false;
    applyBatch(engine, { offset: this.offset, changes: changes.toReversed().map(invertChange) });
    engine.trim(engine.version, Infinity);
    this.offset--;
    this.changes = undefined;
    this.#rowBytes -= growthBy(changes);
    this.#undoBytes -= ROW_BYTES + sizeOf(changes);
  }

  *checkpoint(pacer: Pacer): Steps<FoldCheckpoint> {
    const { group, offset, engine } = this;
    const rows = new Map<string, Row[]>();
    for (const [name, table] of engine.tables) {
      const list: Row[] = [];
      rows.set(name, list);
      for (const row of rowsOf(table, Infinity)) {
        list.push(row);
        if (pacer.isDue()) yield pacer.pause();
      }
    }
    return { group, offset, rows, rowCount: engine.rows, bytes: this.#rowBytes };
  }

  /** Fills the indexes that the folds have deferred. */
  *fillIndexes(pacer: Pacer): Steps<void> {
    for (const _ of this.#state.fillIndexes()) if (pacer.isDue()) yield pacer.pause();
  }

  /** Updates the indexes of a table in time slices. Otherwise its first scan would sort all new keys at once. */
  *sort(table: string, pacer: Pacer): Steps<void> {
    for (const { tree } of pacer.isSync ? [] : this.engine.tables.get(table)!.indexes) {
      while (tree.isBehind) {
        tree.catchUp();
        if (pacer.isDue()) yield pacer.pause();
      }
    }
  }
}

/** What cursors need of the log. That includes every `before`, to count their memory and to move backwards. */
export function selectionOfCursors(cursors: readonly FoldCursor[]): BatchSelection {
  const all = cursors.map(({ group, hasInputs }) => selectionOf(group.members, hasInputs));
  return {
    tables: [...new Set(all.flatMap(({ tables }) => tables!))],
    events: [...new Set(all.flatMap(({ events }) => events))],
  };
}

function growthBy(changes: readonly AnyChange[]): number {
  let bytes = 0;
  for (const { before, after } of changes) {
    if (before !== undefined) bytes -= ROW_BYTES + sizeOf(before);
    if (after !== undefined) bytes += ROW_BYTES + sizeOf(after);
  }
  return bytes;
}
