import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import { PinnedView, ViewFacade } from '../../engine/views/view.js';
import { CheckedReader } from './checked-reader.js';

/** Shares the state and the lifetime of another view, and calls `checkRead` before each read of a table. */
class BodyView extends PinnedView {
  readonly #base: PinnedView;

  constructor(
    engine: Engine,
    base: PinnedView,
    readonly checkRead: (table: string) => undefined,
  ) {
    const readerOf = (table: TableState): CheckedReader => new CheckedReader(table, this);
    super(engine, { readerOf, ...base.state }, base.lineage);
    this.#base = base;
    this.checkTable = base.checkTable;
  }

  override reader(name: string): UntypedTableReader {
    const reader = super.reader(name);
    // A reconstructed or recomputed table has its own reader, which does not check.
    if (!(reader instanceof CheckedReader)) this.checkRead(name);
    return reader;
  }

  override assertOpen(): void {
    this.#base.assertOpen();
  }

  override close(): void {
    this.#base.close();
  }
}

/** The view that a body gets from the store. Others may share `facade`, so the check needs a view of its own. */
export function checkedView(engine: Engine, facade: ViewFacade, checkRead: (table: string) => undefined): ViewFacade {
  const View = facade.constructor as typeof ViewFacade;
  return new View(new BodyView(engine, ViewFacade.viewOf(facade), checkRead));
}
