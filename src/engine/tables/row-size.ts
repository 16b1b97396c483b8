import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { rowSizer } from '../../codecs/values/row-sizer.js';

/** The size of a table's rows, in bytes as `sizeOf` counts them. */
export class RowSize {
  /** The size of one row. */
  readonly of: (row: Row) => number;
  /** The size of all rows, if a limit needs it. Includes the running transaction. */
  current = 0;
  /** The size of all rows before the running transaction. */
  committed = 0;
  isMeasured: boolean;
  /** Gets each write and each undo of one, to keep a sum by another measure. */
  onReplace: ((before: Row | undefined, after: Row | undefined) => void) | undefined = undefined;

  constructor({ shape, isMeasured = false }: TableDefinition) {
    this.of = rowSizer(shape);
    this.isMeasured = isMeasured;
  }

  replace(before: Row | undefined, after: Row | undefined): void {
    this.onReplace?.(before, after);
    if (!this.isMeasured) return;
    if (before !== undefined) this.current -= this.of(before);
    if (after !== undefined) this.current += this.of(after);
  }

  endTransaction(): void {
    this.committed = this.current;
  }
}

/** Starts tracking the total size of the rows, unless it is already tracked. Call between transactions. */
export function measureRows(size: RowSize, rows: Iterable<readonly [number, Row | undefined]>): void {
  if (size.isMeasured) return;
  size.isMeasured = true;
  for (const [, row] of rows) size.replace(undefined, row);
  size.endTransaction();
}
