import { MemoirError, show } from '../../platform/errors.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import type { UntypedTableReader } from '../../projections/views/table-reader.js';
import type { Link } from '../checked-query.js';
import { compileKey, compilePath, idOf, idOfAll } from './values.js';

/**
 * The reads of one state. It remembers the results of lookups, so create a new one after each write.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { Run } from 'memoir/internal';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.Int }), { primaryKey: 'id' }) } });
 * const run = new Run(store.now()); // the first argument of a compiled read
 * ```
 */
export class Run {
  readonly #kept = new Map<unknown, unknown>();

  /** @param view a view or a transaction */
  constructor(readonly view: object) {}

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
  const message = `the query needs a view or a transaction with the table ${table}, got ${show(view)}`;
  throw new MemoirError('OptionInvalid', message, { reason: 'QueryInvalid', table });
}

const newMap = <A>(): Map<unknown, A> => new Map();

/**
 * Compiles the step from a row to something about its related rows. Rows with the same key share the result, so that
 * a run reads the related rows of a key only once.
 *
 * @param find gets no key for a row that cannot have related rows; never returns undefined
 */
export function compileLink<A>(
  { from }: Link,
  find: (run: Run, key: readonly KeyPart[] | undefined) => A,
): (row: unknown, run: Run) => A {
  const keyOf = compileKey(from);
  // A key of one field is looked up without allocating a list for each row.
  const readFirst = compilePath(from.slice(0, 1));
  return (row, run) => {
    const results = run.once(keyOf, newMap<A>);
    const id = from.length === 1 ? idOf(readFirst(row)) : idOfAll(keyOf(row) ?? []);
    let result = results.get(id);
    if (result === undefined) {
      result = find(run, keyOf(row));
      results.set(id, result);
    }
    return result;
  };
}
