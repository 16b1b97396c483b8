import type { TableDefinition } from '../../codecs/definitions/table.js';
import { readableAt } from '../../engine/indexes/index-registry.js';
import { definitionAt } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';

/** An engine that has had more writes is not reused, since its tables keep their capacity. */
const REUSED_WRITES_MAX = 64;

/** By the engine of a store: the private engine that was last emptied. It may be in use again. */
const latest = new WeakMap<Engine, PrivateEngine>();

/** Holds the uncommitted writes of one transaction at a time. It is reused, since tables take long to create. */
export class PrivateEngine {
  readonly engine = new Engine(new Map());
  readonly #store: Engine;
  /** For each of its tables: the definition that the store's table had when it was created. */
  readonly #origins = new Map<string, TableDefinition>();
  /** The tables of the store. Undefined between transactions, so that a restore can free them. */
  #tables: Engine['tables'] | undefined;
  #offset = 0;
  #isReusable = false;

  private constructor(store: Engine) {
    this.#store = store;
    this.engine.warn = store.warn;
  }

  /** Begins a transaction on an empty engine, whose tables have the indexes that a view at `offset` can read. */
  static begin(store: Engine, offset: number): PrivateEngine {
    const last = latest.get(store);
    const own = last !== undefined && last.#isReusable && last.#fits(offset) ? last : new PrivateEngine(store);
    own.#isReusable = false;
    own.#tables = store.tables;
    own.#offset = offset;
    own.engine.begin();
    return own;
  }

  /** Adds a table when it is first needed. */
  table(name: string): TableState {
    if (!this.#origins.has(name)) {
      const source = this.#tables!.get(name)!;
      this.engine.addTable(name, definitionAt(source, this.#offset));
      this.#origins.set(name, source.definition);
    }
    return this.engine.tables.get(name)!;
  }

  /** Ends the transaction. The caller must not use the engine again. */
  end(): void {
    const { engine } = this;
    const isReused = engine.isIntact && engine.savepoint <= REUSED_WRITES_MAX;
    if (isReused) engine.rollback(0);
    engine.endTransaction();
    this.#tables = undefined;
    this.#isReusable = isReused;
    if (isReused) latest.set(this.#store, this);
    else if (latest.get(this.#store) === this) latest.delete(this.#store);
  }

  #fits(offset: number): boolean {
    for (const [name, origin] of this.#origins) {
      const source = this.#store.tables.get(name);
      if (source?.definition !== origin) return false;
      const plans = this.engine.tables.get(name)!.definition.indexes;
      // The first index is the primary one.
      const indexes = readableAt(source.registry, offset);
      if (indexes.length !== plans.length + 1 || plans.some((plan, i) => plan !== indexes[i + 1]!.plan)) return false;
    }
    return true;
  }
}
