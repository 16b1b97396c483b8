import type { Row } from '../../codecs/definitions/index-definition.js';
import type { AnyChange } from '../../log/batch.js';
import type { Run } from '../engine/run.js';

/** A row in the states before and after a batch; undefined where it is absent. */
export type RowChange = Pick<AnyChange, 'before' | 'after'>;

/** A batch, with the states before and after it. */
export class Step {
  /** By table, then by the id of the row. Most steps need none. */
  #byRow: Map<string, Map<unknown, RowChange>> | undefined;

  constructor(
    readonly changes: readonly AnyChange[],
    readonly before: Run,
    readonly after: Run,
  ) {}

  /** The change that has led to a row of the state after the batch. Both sides are the row if there was none. */
  changeOf(table: string, row: Row, idOf: (row: Row) => unknown): RowChange {
    let rows = (this.#byRow ??= new Map()).get(table);
    if (rows === undefined) {
      const own = this.changes.filter((change) => change.table === table);
      this.#byRow.set(table, (rows = new Map(own.map((change) => [idOf(change.after ?? change.before!), change]))));
    }
    return rows.get(idOf(row)) ?? { before: row, after: row };
  }
}
