import type { Row } from '../../codecs/definitions/index-definition.js';
import type { AnyChange } from '../../log/batch.js';
import type { Run } from '../engine/run.js';

/** A row in the states before and after a batch; undefined where it is absent. */
export type RowChange = Pick<AnyChange, 'before' | 'after'>;

/** A batch, with the states before and after it. */
export class Step {
  /** By table, then by the id of the row. It is built on demand, because most steps do not need it. */
  #byRow: Map<string, Map<unknown, RowChange>> | undefined;

  constructor(
    readonly changes: readonly AnyChange[],
    readonly before: Run,
    readonly after: Run,
  ) {}

  /** The change that has led to a row of the state after the batch. Both sides are the row if there was none. */
  changeOf(table: string, row: Row, idOf: (row: Row) => unknown): RowChange {
    return this.#changesIn(table, idOf).get(idOf(row)) ?? { before: row, after: row };
  }

  #changesIn(table: string, idOf: (row: Row) => unknown): ReadonlyMap<unknown, RowChange> {
    this.#byRow ??= new Map();
    let byId = this.#byRow.get(table);
    if (byId === undefined) {
      const changes = this.changes.filter((change) => change.table === table);
      byId = new Map(changes.map((change) => [idOf(changedRow(change)), change]));
      this.#byRow.set(table, byId);
    }
    return byId;
  }
}

/** A version of the row that a change is about. Both versions have the same primary key. */
export function changedRow({ before, after }: RowChange): Row {
  return after ?? before!;
}
