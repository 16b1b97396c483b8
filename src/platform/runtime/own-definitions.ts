import { sharedWeakMap } from './copies.js';
import { MemoirError } from '../errors.js';

/**
 * The compiled definitions behind the objects that a function such as `table` returns. They hold code and state of the
 * copy of memoir that has compiled them, so no other copy may use them.
 */
export class OwnDefinitions<D> {
  readonly #maker: string;
  readonly #own = new WeakMap<object, D>();
  readonly #ofAllCopies: WeakMap<object, true>;

  /** @param maker the name of the function */
  constructor(maker: string) {
    this.#maker = maker;
    this.#ofAllCopies = sharedWeakMap(`madeBy.${maker}`);
  }

  set(made: object, definition: D): void {
    this.#own.set(made, definition);
    this.#ofAllCopies.set(made, true);
  }

  /** @throws `DefinitionInvalid` if another copy of memoir has made the object */
  get(made: object): D | undefined {
    const definition = this.#own.get(made);
    if (definition !== undefined || !this.#ofAllCopies.has(made)) return definition;
    throw new MemoirError(
      'DefinitionInvalid',
      `this definition comes from ${this.#maker}() of another copy of memoir. Load memoir once: check ` +
        "`npm ls memoir`, and in Next.js, set serverExternalPackages: ['memoir']",
    );
  }
}
