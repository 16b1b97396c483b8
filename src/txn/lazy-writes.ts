import type { WriteContext } from './writes/write-context.js';

interface LazyContext extends WriteContext {
  housekeeping: { readonly writes: number; readonly bytes: number } | undefined;
}

export interface LazyTables {
  /** The tables that the writes can change. */
  readonly changed: ReadonlySet<string>;
  /** The tables that the body must not use before the writes. They include the changed ones. */
  readonly affected: ReadonlySet<string>;
}

/** Housekeeping that is done only if the body uses a table that it affects, and then just before that use. */
export class LazyWrites {
  readonly #tx: LazyContext;
  readonly #tables: LazyTables;
  readonly #write: () => number;
  readonly #earlier: NonNullable<LazyContext['housekeeping']>;
  /** The savepoint after the writes; undefined until they are made. */
  #end: number | undefined;

  /** @param write makes the writes, and returns their size in bytes */
  constructor(tx: LazyContext, tables: LazyTables, write: () => number) {
    this.#tx = tx;
    this.#tables = tables;
    this.#write = write;
    this.#earlier = tx.housekeeping!;
  }

  /** True if the writes must still be made before a table is used. @param table undefined for any table */
  isDueFor(table?: string): boolean {
    return this.#end === undefined && (table === undefined || this.#tables.affected.has(table));
  }

  beforeUse(table?: string): void {
    if (this.isDueFor(table)) this.#run();
  }

  /** A statement that fails also undoes the writes that its callback has caused. The body may still have the table. */
  afterRollback(savepoint: number): void {
    if (this.#end !== undefined && savepoint < this.#end) this.#run();
  }

  /** The savepoint from which the writes to a table are those of the body; undefined if these writes do not matter. */
  endFor(table: string): number | undefined {
    return this.#tables.changed.has(table) ? this.#end : undefined;
  }

  #run(): void {
    const tx = this.#tx;
    const { engine, constraintChecks } = tx;
    const { writes, bytes } = this.#earlier;
    const isFirst = engine.savepoint === writes;
    this.#end = engine.savepoint;
    tx.constraintChecks = 'statements';
    const written = this.#write();
    tx.constraintChecks = constraintChecks;
    this.#end = engine.savepoint;
    tx.housekeeping = { writes: isFirst ? this.#end : writes, bytes: bytes + written };
  }
}
