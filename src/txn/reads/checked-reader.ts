import type { Row } from '../../codecs/definitions/index-definition.js';
import type { ReadContext } from '../../engine/views/read-context.js';
import type { ScanPlan } from '../../engine/views/scan-iterator.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { TableState } from '../../engine/tables/table-state.js';

interface CheckingContext extends ReadContext {
  /** Throws if the body must not read this table now. */
  checkRead(table: string): void;
}

/**
 * A table that lacks the writes of a body. It asks before each read, since the body can hold it across them. A scan
 * is checked only when it is created: in every table, it gives the rows of that moment.
 */
export class CheckedReader extends UntypedTableReader {
  readonly #tx: CheckingContext;

  constructor(table: TableState, tx: CheckingContext) {
    super(table, tx);
    this.#tx = tx;
  }

  override get size(): number {
    this.#check();
    return super.size;
  }

  override get(key: unknown): Row | undefined {
    this.#check();
    return super.get(key);
  }

  override find(name: string, ...key: readonly unknown[]): Row | undefined {
    this.#check();
    return super.find(name, ...key);
  }

  override longestPrefix(...args: readonly [unknown, unknown?]): Row | undefined {
    this.#check();
    return super.longestPrefix(...args);
  }

  /** Every read of a range begins here. */
  protected override planFor(...args: Parameters<UntypedTableReader['planFor']>): ScanPlan {
    this.#check();
    return super.planFor(...args);
  }

  #check(): void {
    this.#tx.assertOpen();
    this.#tx.checkRead(this.table.name);
  }
}
