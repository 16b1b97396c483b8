import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { AnyChange } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import { heap, HEAP_SHARE, isTooMuchForHeap } from '../../platform/runtime/heap.js';
import type { Engine } from '../../engine/tables/engine.js';

/** What a row takes in a table beside its values, in bytes. */
const ROW_BYTES = 100;

/** The heap is checked whenever this many more bytes were loaded. */
const CHECKED_BYTES = 2 ** 18;

/** Keeps the load of a past state from filling the heap. Pass each row through it that was read for the load. */
export class LoadedRows {
  readonly #engine: Engine;
  readonly #sharedFrom = (HEAP_SHARE * heap.limit) / 4;
  #bytes = 0;
  #checkAt = CHECKED_BYTES;

  /** @param engine that of the store */
  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /**
   * Once the load is large, returns the current row in place of an equal one.
   *
   * @throws `HistoryFull` if the load is large, and the heap nearly full
   */
  row(name: string | undefined, row: Row): Row {
    const table = this.#engine.tables.get(name!);
    if (table === undefined) return row;
    const current = this.#bytes < this.#sharedFrom ? undefined : this.#engine.currentRow(table.name, row);
    const isShared = equalRows(current, row);
    this.#bytes += ROW_BYTES + (isShared ? 0 : table.rowSize.of(row));
    if (this.#bytes >= this.#checkAt) this.#checkHeap();
    return isShared ? current! : row;
  }

  changes(changes: readonly AnyChange[]): readonly AnyChange[] {
    return changes.map((change) => {
      const before = change.before && this.row(change.table, change.before);
      const after = change.after && this.row(change.table, change.after);
      return before === change.before && after === change.after ? change : { ...change, before, after };
    });
  }

  #checkHeap(): void {
    this.#checkAt = this.#bytes + CHECKED_BYTES;
    if (!isTooMuchForHeap(this.#bytes)) return;
    const message =
      'this past state cannot be loaded, because the heap is nearly full: read single rows with `readAt` or ' +
      '`history`, read a more recent state, or raise --max-old-space-size';
    throw new MemoirError('HistoryFull', message, { reason: 'PastTooLarge', limit: heap.limit });
  }
}
