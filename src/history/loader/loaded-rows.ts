import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { AnyChange } from '../../log/batch.js';
import { ResultLimit } from '../../log/history/result-limit.js';
import { heap, HEAP_SHARE } from '../../platform/runtime/heap.js';
import type { Engine } from '../../engine/tables/engine.js';

/** The memory overhead of a row in a table, in bytes. */
const ROW_BYTES = 100;

/** Limits the memory used to load a past state. Pass every loaded row through `row`. */
export class LoadedRows {
  readonly #engine: Engine;
  readonly #sharedFrom = (HEAP_SHARE * heap.limit) / 4;
  readonly #limit = new ResultLimit('past state');
  #bytes = 0;

  /** @param engine the store's engine, which has the current rows */
  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /**
   * Counts a row's memory. Once the load is large, returns the store's current row object if it is equal.
   *
   * @throws `HistoryFull` if the load does not fit into the heap
   */
  row(name: string | undefined, row: Row): Row {
    const table = this.#engine.tables.get(name!);
    if (table === undefined) return row;
    const current = this.#bytes < this.#sharedFrom ? undefined : this.#engine.currentRow(table.name, row);
    const isShared = equalRows(current, row);
    const bytes = isShared ? 0 : table.rowSize.of(row);
    this.#bytes += ROW_BYTES + bytes;
    this.#limit.add(bytes);
    return isShared ? current! : row;
  }

  changes(changes: readonly AnyChange[]): readonly AnyChange[] {
    return changes.map((change) => {
      const before = change.before && this.row(change.table, change.before);
      const after = change.after === change.before ? before : change.after && this.row(change.table, change.after);
      return before === change.before && after === change.after ? change : { ...change, before, after };
    });
  }
}
