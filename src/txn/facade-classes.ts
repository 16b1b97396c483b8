import { withProtectedTables } from '../projections/queries/protected-table.js';
import { ViewFacade } from '../projections/queries/view.js';
import { AsyncFacade } from '../features/async-transactions/async-facade.js';
import { PublicTransaction } from './transaction.js';

/** Classes with the same tables. */
interface Pair {
  readonly View: typeof ViewFacade;
  readonly Transaction: typeof PublicTransaction;
  /** Made when it is first used, since many programs do without. */
  AsyncTransaction?: typeof AsyncFacade;
  /** In development, returns a subclass that protects rows. */
  readonly forMode: <C extends new (...args: never[]) => object>(Facade: C) => C;
}

/** By the names of the tables. The oldest pair is dropped, since a process may create tables with ever new names. */
const pairs = new Map<string, Pair>();
const PAIRS_MAX = 100;

/**
 * The classes of the views and transactions that users get, with a getter per table. Stores whose tables have the same
 * names share them, so that V8 optimises code that uses a store once and not once per store.
 */
export class FacadeClasses {
  #tables: readonly string[];
  /** Tables of projections and of the outbox, which a transaction can only read. */
  readonly #derived: readonly string[];
  readonly #development: boolean;
  #pair: Pair;

  /** @param derived the tables among them that a transaction can only read */
  constructor(names: ReadonlySet<string>, derived: readonly string[], development: boolean) {
    this.#derived = derived;
    this.#development = development;
    this.#tables = [...names].filter((name) => !derived.includes(name));
    this.#pair = pairOf(this.#tables, this.#derived, development);
  }

  get View(): typeof ViewFacade {
    return this.#pair.View;
  }

  get Transaction(): typeof PublicTransaction {
    return this.#pair.Transaction;
  }

  get AsyncTransaction(): typeof AsyncFacade {
    return (this.#pair.AsyncTransaction ??= this.#pair.forMode(AsyncFacade.withTables(this.#tables, this.#derived)));
  }

  /** Adds a table. ViewFactory and transactions that exist already do not get it. */
  add(table: string): void {
    this.#tables = [...this.#tables, table];
    this.#pair = pairOf(this.#tables, this.#derived, this.#development);
  }
}

function pairOf(tables: readonly string[], derived: readonly string[], development: boolean): Pair {
  const names = JSON.stringify([tables, derived, development]);
  let pair = pairs.get(names);
  if (pair === undefined) {
    const all = [...tables, ...derived];
    const forMode: Pair['forMode'] = (Facade) => (development ? withProtectedTables(Facade, all) : Facade);
    pair = {
      View: forMode(ViewFacade.withTables(all)),
      Transaction: forMode(PublicTransaction.withTables(tables, derived)),
      forMode,
    };
    if (pairs.size === PAIRS_MAX) pairs.delete(pairs.keys().next().value!);
    pairs.set(names, pair);
  }
  return pair;
}
