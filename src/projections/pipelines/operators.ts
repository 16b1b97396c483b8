import { filter, map, Observable, share, type OperatorFunction } from 'rxjs';

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyOf, RowOf, SchemaInputOf } from '../../codecs/definitions/table-types.js';
import type { Written } from '../../codecs/standard-schema/standard-types.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { MemoirError, show } from '../../platform/errors.js';
import { ONLY_TYPES, type PipelineInput } from './pipeline-input.js';
import type { RowWrite, SavedTable, ScannedRow } from './pipeline-types.js';
import { PipelineWrite, targetOf, type WriteTarget } from './saved-table.js';

type NewRow<T> = Written<RowOf<T>, SchemaInputOf<T>>;

/**
 * An RxJS operator that keeps the events of the given types, and narrows their TypeScript type.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { ofType, pipeline, put } from 'memoir/folds';
 * import { map } from 'rxjs';
 *
 * const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const events = { Joined: t.strict({ id: t.string }), Closed: t.strict({ why: t.string }) };
 * const seen = pipeline({
 *   name: 'seen',
 *   events,
 *   tables: { seen: users },
 *   pipe: ({ events, saved }) => events.pipe(ofType('Joined'), map(({ data }) => put(saved.seen, data))),
 * });
 * const store = createStore({ tables: { users }, events, projections: [seen] });
 * store.transact((tx) => tx.emit('Joined', { id: 'ada' }));
 * console.log(store.now().seen.has('ada')); // true
 * ```
 */
export function ofType<A extends { readonly type: string }, const N extends A['type']>(
  ...types: readonly [N, ...N[]]
): OperatorFunction<A, Extract<A, { readonly type: N }>> {
  const keep = filter((event: A): event is Extract<A, { readonly type: N }> => types.includes(event.type as N));
  return (source) => keep((source as PipelineInput<A>)[ONLY_TYPES]?.(types) ?? source);
}

/**
 * Inserts or replaces a row at once, so that `saved` shows it. The pipeline must emit the result in the same batch, or
 * it fails.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { pipeline, put } from 'memoir/folds';
 * import { map } from 'rxjs';
 *
 * const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const seen = pipeline({
 *   name: 'seen',
 *   sources: { users },
 *   tables: { seen: users },
 *   pipe: ({ changes, saved }) => changes.pipe(map(({ key }) => put(saved.seen, { id: key }))),
 * });
 * const store = createStore({ tables: { users }, projections: [seen] });
 * store.transact((tx) => tx.users.insert({ id: 'ada' }));
 * console.log(store.now().seen.has('ada')); // true
 * ```
 */
export function put<T>(table: SavedTable<T>, row: NewRow<T>): RowWrite {
  const target = targetOf('put', table);
  return target.track(new PipelineWrite('put', target, undefined, row)) as never;
}

/**
 * Deletes a row at once, if it exists. The pipeline must emit the result in the same batch, or it fails.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { pipeline, put, remove } from 'memoir/folds';
 * import { map } from 'rxjs';
 *
 * const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const seen = pipeline({
 *   name: 'seen',
 *   sources: { users },
 *   tables: { seen: users },
 *   pipe: ({ changes, saved }) =>
 *     changes.pipe(map(({ key, after }) => (after ? put(saved.seen, after) : remove(saved.seen, key)))),
 * });
 * const store = createStore({ tables: { users }, projections: [seen] });
 * store.transact((tx) => tx.users.insert({ id: 'ada' }));
 * store.transact((tx) => tx.users.delete('ada'));
 * console.log(store.now().seen.has('ada')); // false
 * ```
 */
export function remove<T>(table: SavedTable<T>, key: KeyOf<T>): RowWrite {
  const target = targetOf('remove', table);
  return target.track(new PipelineWrite('remove', target, key, undefined)) as never;
}

/**
 * A `scan` for each key, whose state is a row of a pipeline's table, so that it outlives a subscription. It writes the
 * row itself, whatever operators follow, and then emits `{ key, row }`. Several branches can subscribe to it. If it is
 * inside a `mergeMap`, add `share()` before they do: otherwise each creates a scan of its own.
 *
 * Prefer `scanBy` to RxJS's `groupBy`, which is slower because it creates operators for each key in each batch.
 *
 * @param table a table of `saved`
 * @param keyOf returns the primary key of the row that a value affects
 * @param next gets a copy of the row, and returns the next one with that key, or undefined to delete it
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { pipeline, scanBy } from 'memoir/folds';
 *
 * const payments = table(t.strict({ id: t.number, user: t.string }), { primaryKey: 'id' });
 * const activity = pipeline({
 *   name: 'activity',
 *   sources: { payments },
 *   tables: { edits: table(t.strict({ id: t.number, n: t.number }), { primaryKey: 'id' }) },
 *   pipe: ({ changes, saved }) =>
 *     changes.pipe(scanBy(saved.edits, ({ key }) => key, (row, { key }) => ({ id: key, n: (row?.n ?? 0) + 1 }))),
 * });
 * const store = createStore({ tables: { payments }, projections: [activity] });
 * for (const user of ['ada', 'bob']) store.transact((tx) => tx.payments.put({ id: 1, user }));
 * console.log(store.now().edits.get(1)); // { id: 1, n: 2 }
 * ```
 */
export function scanBy<A, T, const K extends KeyOf<T>>(
  table: SavedTable<T>,
  keyOf: (value: A) => K,
  // `const K` and this `NoInfer` keep TypeScript from widening the tuples and literals that the callbacks return.
  next: NoInfer<(row: RowOf<T> | undefined, value: A) => NewRow<T> | undefined>,
): OperatorFunction<A, ScannedRow<T>> {
  const target = targetOf('scanBy', table);
  const step = (value: A): ScannedRow<T> => {
    const writer = target.writer();
    const key = keyOf(value);
    const before = writer.get(key);
    // Pass a copy, since callbacks often mutate the accumulator, which must not change the stored row.
    const row = next((before && cloneData(before)) as RowOf<T> | undefined, value);
    const stored = row === undefined ? undefined : writer.put(row);
    if (stored === undefined) writer.delete(key);
    else checkKey(target, key, stored);
    return new PipelineWrite('scanned', target, key, stored) as never;
  };
  return (values) => mapOnce(values, step, target);
}

/**
 * Maps each value once, however many branches subscribe. `share` alone is not enough: a source such as `of` ends before
 * the second branch subscribes, and then repeats its values. Within one event or change, these get the earlier results.
 */
function mapOnce<A, B>(values: Observable<A>, step: (value: A) => B, { inputId }: WriteTarget): Observable<B> {
  let known = { id: inputId(), results: [] as B[] };
  return new Observable<B>((subscriber) => {
    if (known.id !== inputId()) known = { id: inputId(), results: [] };
    let isSubscribing = true;
    const once = (value: A, index: number): B => (isSubscribing ? (known.results[index] ??= step(value)) : step(value));
    const subscription = values.pipe(map(once)).subscribe(subscriber);
    isSubscribing = false;
    return subscription;
  }).pipe(share());
}

/** Throws if `next` returned a row with another key: it would never be read back, so the scan would keep restarting. */
function checkKey({ name, definition: { primaryKey, bare } }: WriteTarget, key: unknown, row: Row): void {
  const found = bare ? row[primaryKey[0]!] : primaryKey.map((field) => row[field]);
  if (found === key || equalPlain(found, key)) return;
  const message = `scanBy must return a row of ${name} with the key ${show(key)}, got the key ${show(found)}`;
  throw new MemoirError('KeyInvalid', message, { table: name });
}
