import { MemoirError, type RowOf, type Tables } from '../../core/facade.js';
import type { Projection, ReadableStore } from '../../store/facade.js';

/**
 * Tests a pipeline for state outside its tables. It runs the pipeline over the batches of a store, and compares a run
 * that resumes before every batch with one that never does. Unlike `check()`, it fails if it cannot compare them.
 *
 * @param store has the input, in at least two batches. Spread the input for one key over several transactions. With
 *   `from: 'rows'`, the current rows are input as well
 * @returns (a promise of) the rows of the pipeline's tables, in the order of their primary keys
 * @throws (rejects) `HiddenState`, with the first `offset` that differs; `OptionInvalid` if the
 *   store lacks the batches; errors of `project`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { pipeline, scanBy } from 'memoir/folds';
 * import { checkPipeline } from 'memoir/testing';
 *
 * const payments = table(t.strict({ id: t.number, user: t.string }), { primaryKey: 'id' });
 * const activity = pipeline({
 *   name: 'activity',
 *   sources: { payments },
 *   tables: { edits: table(t.strict({ id: t.number, n: t.number }), { primaryKey: 'id' }) },
 *   pipe: ({ changes, saved }) =>
 *     changes.pipe(scanBy(saved.edits, ({ key }) => key, (row, { key }) => ({ id: key, n: (row?.n ?? 0) + 1 }))),
 * });
 * const store = createStore({ tables: { payments } });
 * for (const user of ['ada', 'bob']) store.transact((tx) => tx.payments.put({ id: 1, user }));
 * console.log(await checkPipeline(store, activity)); // { edits: [ { id: 1, n: 2 } ] }
 * ```
 */
export async function checkPipeline<O extends Tables>(
  store: Pick<ReadableStore<Tables>, 'head' | 'project'>,
  pipeline: Projection<O>,
): Promise<{ readonly [N in keyof O]: readonly RowOf<O[N]>[] }> {
  if (store.head < 2)
    throw new MemoirError('OptionInvalid', `checkPipeline needs at least two batches, but the store has ${store.head}`);
  using projected = await store.project<Tables, Tables>(pipeline).catch((error: Partial<MemoirError>) => {
    // `project` searches the first inputs itself, and has the finding as the cause of its error.
    throw error.reason === 'HiddenState' ? error.cause : error;
  });
  const skipped = projected.check({ report: true }).skipped?.find(({ name }) => name === pipeline.name);
  if (skipped !== undefined) throw new MemoirError('OptionInvalid', `checkPipeline cannot check ${skipped.message}`);
  const names = Object.keys(pipeline.tables);
  return projected.read((db) => Object.fromEntries(names.map((name) => [name, [...db[name]!.scan()]]))) as never;
}
