import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { Explanation } from '../../engine/views/explain.js';
import type { ReadContext } from '../../engine/views/read-context.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { Page } from '../../engine/views/view-types.js';

interface CheckingContext extends ReadContext {
  /** Throws if the body must not read this table now. May return another reader, which then answers this read. */
  checkRead(table: string): UntypedTableReader | undefined;
}

type Range = readonly [unknown?, unknown?];

/**
 * A table that the statements of a body do not write. It asks before each read, since the body can hold it across its
 * writes. A scan asks only when it is created: in every table, it gives the rows of that moment.
 */
export class CheckedReader extends UntypedTableReader {
  readonly #tx: CheckingContext;
  readonly #plain: UntypedTableReader;

  constructor(table: TableState, tx: CheckingContext) {
    super(table, tx);
    this.#tx = tx;
    this.#plain = new UntypedTableReader(table, tx);
  }

  override get size(): number {
    return this.#reader().size;
  }

  override get(key: unknown): Row | undefined {
    return this.#reader().get(key);
  }

  override find(name: string, ...key: readonly unknown[]): Row | undefined {
    return this.#reader().find(name, ...key);
  }

  override scan(...range: Range): Iterable<Row> {
    return this.#reader().scan(...range);
  }

  override first(...range: Range): Row | undefined {
    return this.#reader().first(...range);
  }

  override last(...range: Range): Row | undefined {
    return this.#reader().last(...range);
  }

  override count(...range: Range): number {
    return this.#reader().count(...range);
  }

  override page(...range: Range): Page<Row> {
    return this.#reader().page(...range);
  }

  override explain(...range: Range): Explanation {
    return this.#reader().explain(...range);
  }

  override longestPrefix(...args: readonly [unknown, unknown?]): Row | undefined {
    return this.#reader().longestPrefix(...args);
  }

  #reader(): UntypedTableReader {
    this.#tx.assertOpen();
    return this.#tx.checkRead(this.table.name) ?? this.#plain;
  }
}
