import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { AnyBatch } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import type { Engine } from '../tables/engine.js';
import type { TableState } from '../tables/table-state.js';
import type { ReadSet } from './read-set.js';
import { INSPECT } from './summary.js';
import { tablesSummary, UntypedTableReader } from './table-reader.js';
import type { ReadContext } from './read-context.js';
import { DEFINITION_OF, type HasDefinitions } from './view-definitions.js';

/** A state that stays in memory until it is released. */
export interface PinnedState {
  readonly version: number;
  readonly offset: number;
  /** These may not be the engine's tables: a restore replaces them, and rebuilt states have their own. */
  readonly tables: Engine['tables'];
  /** Overrides the table reader, for a state whose rows differ from those in `tables` at `version`. */
  readonly readerOf?: (table: TableState, context: ReadContext) => UntypedTableReader;
  /** Returns the reader of a table that comes from elsewhere. The checks of stored rows do not apply to it. */
  readonly substitute?: (table: string, context: ReadContext) => UntypedTableReader | undefined;
  /** The class of its views, if it has other tables than the store. */
  readonly View?: typeof ViewFacade;
  /** Throws for a table whose rows could not be reconstructed. */
  readonly checkTable?: ((table: string) => void) | undefined;
  /** Set before its view is closed, if the state includes a pending batch that has failed. */
  isRefused?: boolean;
  release(): void;
}

/** The error of a view or a stream that a body has opened on a pending batch, after that batch has failed. */
export function refusedStateError(offset: number): MemoirError {
  const message =
    `the state at ${offset} was read inside a transaction, and includes an earlier one that has failed since: ` +
    'read the store again';
  return new MemoirError('ViewClosed', message, { reason: 'StateRefused', offset });
}

/** Tables that the program's views and live queries show in place of the stored ones. */
export interface ShownTables {
  inState(state: PinnedState): PinnedState;
  /** The newest batch, with the changes that lead between the shown states. */
  inBatch(batch: AnyBatch): AnyBatch;
}

/** A view, which pins its state while it is open. Users get a `ViewFacade` of it. */
export class PinnedView implements ReadContext {
  readonly version: number;
  readonly offset: number;
  readonly filterRows: number;
  readonly readSet: ReadSet | undefined;
  isOpen = true;
  /** Called before a table is read for the first time; throws if the table is not up to date at this offset. */
  checkTable: ((table: string, offset: number) => void) | undefined;
  /** The tables for which `checkTable` has thrown. */
  refusedTables: Set<string> | undefined;
  /** The table read last. `#readers` is created for the second one: most views are used for one table. */
  #reader: UntypedTableReader | undefined;
  #readerName: string | undefined;
  #readers: Map<string, UntypedTableReader> | undefined;

  /** @param state must not refer to the view, so that it can be released after the view was garbage collected */
  constructor(
    engine: Engine,
    readonly state: PinnedState,
    readonly lineage: string,
    reads?: ReadSet,
    readonly guards?: ReadContext['guards'],
  ) {
    this.version = state.version;
    this.offset = state.offset;
    this.filterRows = engine.filterRows;
    this.readSet = reads;
  }

  snapshotVersion(): number {
    return this.version;
  }

  assertOpen(): void {
    // This runs for every row, and without the comparison, V8 tests for all falsy values.
    // oxlint-disable-next-line typescript/no-unnecessary-boolean-literal-compare
    if (this.isOpen === true) return;
    const { offset } = this;
    if (this.state.isRefused === true) throw refusedStateError(offset);
    throw new MemoirError('ViewClosed', `the view at ${offset} is closed. Open one with now() or asOf()`, { offset });
  }

  reader(name: string): UntypedTableReader {
    if (this.#reader !== undefined && this.#readerName === name) return this.#reader;
    let reader = this.#readers?.get(name);
    if (reader === undefined) {
      reader = this.state.substitute?.(name, this) ?? this.#storedReader(name);
      if (this.#reader !== undefined) {
        this.#readers ??= new Map([[this.#readerName!, this.#reader]]);
        this.#readers.set(name, reader);
      }
    }
    this.#readerName = name;
    this.#reader = reader;
    return reader;
  }

  #storedReader(name: string): UntypedTableReader {
    this.#check(name);
    const table = this.state.tables.get(name)!;
    return this.state.readerOf?.(table, this) ?? new UntypedTableReader(table, this);
  }

  #check(table: string): void {
    try {
      this.checkTable?.(table, this.offset);
      this.state.checkTable?.(table);
    } catch (error) {
      (this.refusedTables ??= new Set()).add(table);
      throw error;
    }
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.state.release();
  }
}

/** The public side of a view. Its tables are getters on the prototype, so that creating one costs nothing per table. */
export class ViewFacade implements HasDefinitions {
  readonly #view: PinnedView;

  constructor(view: PinnedView) {
    this.#view = view;
  }

  static viewOf(facade: ViewFacade): PinnedView {
    return facade.#view;
  }

  get offset(): number {
    return this.#view.offset;
  }

  get lineage(): string {
    return this.#view.lineage;
  }

  close(): void {
    this.#view.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [DEFINITION_OF](table: string): TableDefinition | undefined {
    return this.#view.state.tables.get(table)?.definition;
  }

  [INSPECT](): object {
    return tablesSummary('View', this, () => this.#view);
  }

  /** A subclass with a getter for each table. @param expose returns a table as the readers of the view get it */
  static withTables(
    names: readonly string[],
    expose: (table: UntypedTableReader) => UntypedTableReader,
  ): typeof ViewFacade {
    class StoreView extends ViewFacade {}
    for (const name of names) {
      Object.defineProperty(StoreView.prototype, name, {
        get(this: ViewFacade): UntypedTableReader {
          return expose(this.#view.reader(name));
        },
        enumerable: true,
        configurable: true,
      });
    }
    return StoreView;
  }
}
