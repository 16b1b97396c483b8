import { MemoirError, show } from '../../platform/errors.js';
import type { Steps } from '../../platform/async/steps.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { Link } from '../checked-query.js';
import { Suspended, UNMETERED, type RunMeter } from './pausing.js';
import { compileKey, compilePath, idBytes, idOf, idOfAll } from './values.js';

/** The context for executing queries on one state. It caches lookups, so create a new one after each write. */
export class Run {
  readonly #kept = new Map<unknown, unknown>();

  /** @param view a view or a transaction */
  constructor(
    readonly view: object,
    readonly meter: RunMeter = UNMETERED,
  ) {}

  /** True if `once` has a result for this owner. */
  has(owner: object): boolean {
    return this.#kept.has(owner);
  }

  /** Calls `create` once for each owner, and returns its result from then on. */
  once<A>(owner: object, create: (run: Run) => A): A {
    let value = this.#kept.get(owner) as A | undefined;
    if (value === undefined) {
      value = create(this);
      this.#kept.set(owner, value);
    }
    return value;
  }
}

/** @throws `OptionInvalid` if the view has no such table */
export function readerOf(view: object, table: string): UntypedTableReader {
  const reader = (view as Partial<Record<string, Partial<UntypedTableReader>>> | undefined)?.[table];
  if (reader?.scan !== undefined) return reader as UntypedTableReader;
  const isView = 'offset' in Object(view);
  const detail = isView ? ': add it to `tables`, or its projection to `projections`' : `, got ${show(view)}`;
  const message = `the query needs a view or a transaction with the table ${table}${detail}`;
  throw new MemoirError('OptionInvalid', message, { reason: 'QueryInvalid', table });
}

/** The memory of an entry in a Map or a Set, in bytes. */
export const ENTRY_BYTES = 64;

const newMap = <A>(): Map<unknown, A> => new Map();

/**
 * Compiles a function that calls `find` with a row's join key. Results are cached by key, so a run reads the related
 * rows of a key only once. The function throws `Suspended` if that read pauses.
 *
 * @param find its key is undefined for a row that cannot have related rows; must not return undefined
 */
export function compileLink<A>(
  { from }: Link,
  find: (run: Run, key: readonly KeyPart[] | undefined) => Steps<A>,
): (row: unknown, run: Run) => A {
  const keyOf = compileKey(from);
  // A key of one field is looked up without allocating a list for each row.
  const readFirst = compilePath(from.slice(0, 1));
  return (row, run) => {
    const results = run.once(keyOf, newMap<A | Suspended>);
    const id = from.length === 1 ? idOf(readFirst(row)) : idOfAll(keyOf(row) ?? []);
    const known = results.get(id);
    if (known !== undefined && !(known instanceof Suspended)) return known;
    const steps = known instanceof Suspended ? (known.steps as Steps<A>) : find(run, keyOf(row));
    const { done, value } = steps.next();
    const result = done === true ? value : new Suspended(value, steps);
    results.set(id, result);
    // oxlint-disable-next-line typescript/only-throw-error -- it is no error, and needs no stack
    if (result instanceof Suspended) throw result;
    run.meter.allocate(ENTRY_BYTES + idBytes(id));
    return result;
  };
}
