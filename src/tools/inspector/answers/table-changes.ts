import { runSteps } from '../../../core/facade.js';
import { internalsOf, PAST, type PastReads } from '../../../store/facade.js';
import { batchesFrom, boundariesOf, boundaryOf, type AnyBatch, type Source } from '../source.js';

/** Reads batches forwards, with the changes that lead from one past state of a table to the next. */
export class TableChanges {
  readonly #source: Source;
  readonly #table: string;
  readonly #converter: ReturnType<PastReads['converter']> | undefined;

  constructor(source: Source, table: string) {
    this.#source = source;
    this.#table = table;
    this.#converter = internalsOf(source)[PAST]?.().converter();
  }

  /**
   * The next batches, up to `last`. They end at a boundary, where a table may become readable.
   *
   * @param isReadable false if the table cannot be read before `first`; its changes then stay as recorded
   */
  async from(first: number, last: number, isReadable: boolean): Promise<readonly AnyBatch[]> {
    const source = this.#source;
    const ends = [...boundariesOf(source).values()].filter((boundary) => boundary >= first);
    const batches = await batchesFrom(source, first, Math.min(last, ...ends));
    if (!isReadable || first > boundaryOf(source, this.#table)) return batches;
    return runSteps(this.#converter!.convert(batches as never, [this.#table]));
  }

  [Symbol.dispose](): void {
    this.#converter?.[Symbol.dispose]();
  }
}
