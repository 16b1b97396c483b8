import { protectTable } from '../engine/views/protected-table.js';
import { ViewFacade } from '../engine/views/view.js';
import { PublicTransaction } from './transaction.js';

/** A class whose subclasses have a getter per table. */
type Facade = (new (...args: never[]) => object) & {
  withTables(names: readonly string[], derived: readonly string[]): new (...args: never[]) => object;
};

/** The facade classes for one set of table names. */
class ClassFamily {
  readonly View: typeof ViewFacade;
  readonly #byBase = new Map<Facade, unknown>();

  constructor(
    readonly tables: readonly string[],
    readonly derived: readonly string[],
    readonly unlisted: readonly string[],
  ) {
    this.View = this.#withoutUnlisted(ViewFacade.withTables([...tables, ...derived], protectTable));
  }

  subclassOf<C extends Facade>(Base: C): C {
    if (!this.#byBase.has(Base))
      this.#byBase.set(Base, this.#withoutUnlisted(Base.withTables(this.tables, this.derived)));
    return this.#byBase.get(Base) as C;
  }

  #withoutUnlisted<C extends new (...args: never[]) => object>(Class: C): C {
    for (const name of this.unlisted) Object.defineProperty(Class.prototype, name, { enumerable: false });
    return Class;
  }
}

/** Keyed by table names. The oldest family is evicted, since a process may keep creating tables with new names. */
const families = new Map<string, ClassFamily>();
const FAMILIES_MAX = 100;

/**
 * The classes of the views and transactions that users get, with a getter per table. Stores whose tables have the same
 * names share them, so that V8 optimises code that uses a store once and not once per store.
 */
export class FacadeClasses {
  #family: ClassFamily;
  #TransactionBase = PublicTransaction;
  #Transaction: typeof PublicTransaction | undefined;

  /**
   * @param derived the tables among them that a transaction can only read
   * @param unlisted those whose getters are not enumerable
   */
  constructor(names: ReadonlySet<string>, derived: readonly string[], unlisted: readonly string[] = []) {
    const tables = [...names].filter((name) => !derived.includes(name));
    this.#family = familyOf(tables, derived, unlisted);
  }

  get View(): typeof ViewFacade {
    return this.#family.View;
  }

  get Transaction(): typeof PublicTransaction {
    this.#Transaction ??= this.subclassOf(this.#TransactionBase);
    return this.#Transaction;
  }

  /** Gives transactions the members of this class. */
  extendTransaction(Base: typeof PublicTransaction): void {
    this.#TransactionBase = Base;
    this.#Transaction = undefined;
  }

  /** The subclass with the tables of the store. */
  subclassOf<C extends Facade>(Base: C): C {
    return this.#family.subclassOf(Base);
  }

  /** Adds a table. Views and transactions that exist already do not get it. */
  add(table: string): void {
    const { tables, derived, unlisted } = this.#family;
    this.#family = familyOf([...tables, table], derived, unlisted);
    this.#Transaction = undefined;
  }
}

function familyOf(tables: readonly string[], derived: readonly string[], unlisted: readonly string[]): ClassFamily {
  const names = JSON.stringify([tables, derived, unlisted]);
  let family = families.get(names);
  if (family === undefined) {
    family = new ClassFamily(tables, derived, unlisted);
    if (families.size === FAMILIES_MAX) families.delete(families.keys().next().value!);
    families.set(names, family);
  }
  return family;
}
