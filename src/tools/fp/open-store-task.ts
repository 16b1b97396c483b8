import type { taskEither as TE } from 'fp-ts';

import {
  openStore,
  type DurableStore,
  type FollowingOptions,
  type FollowingStore,
  type NoTables,
  type OpenOptions,
  type OptionalTables,
  type Projection,
  type SharedLogPlan,
  type SharedStore,
  type SyncOptions,
  type SyncStore,
  type TablesOf,
} from '../../store/facade.js';
import type { EventSchemas, MemoirError, NoEvents, Tables } from '../../core/facade.js';
import { taskOf } from './outcomes.js';

/**
 * `openStore` as a `TaskEither`. Each run opens a store, of the kind that `openStore` gives for the options.
 *
 * @param options as for `openStore`
 * @returns `left` with a `MemoirError`, such as `LogLocked`; `right` with the store
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { openStoreTask } from 'memoir/fp';
 * import { fileLog } from 'memoir/log/file';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const opened = await openStoreTask({ tables, log: fileLog({ dir: 'data' }) })();
 * if (E.isLeft(opened)) console.error(opened.left.code);
 * ```
 */
export function openStoreTask<
  const S extends Tables = NoTables,
  E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(
  options: OptionalTables<OpenOptions<S, E>, S> & { readonly log: SharedLogPlan; readonly projections?: P },
): TE.TaskEither<MemoirError, SharedStore<S & TablesOf<P>, E>>;
/** Opens a store whose transactions are synchronous. */
export function openStoreTask<
  const S extends Tables = NoTables,
  E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(
  options: OptionalTables<SyncOptions<S, E>, S> & { readonly projections?: P },
): TE.TaskEither<MemoirError, SyncStore<S & TablesOf<P>, E>>;
/** Opens a store with a durable log. */
export function openStoreTask<
  const S extends Tables = NoTables,
  E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(
  options: OptionalTables<OpenOptions<S, E>, S> & { readonly projections?: P },
): TE.TaskEither<MemoirError, DurableStore<S & TablesOf<P>, E>>;
/** Opens a read-only store that follows a log. */
export function openStoreTask<
  const S extends Tables = NoTables,
  E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(
  options: OptionalTables<FollowingOptions<S, E>, S> & { readonly projections?: P },
): TE.TaskEither<MemoirError, FollowingStore<S & TablesOf<P>, E>>;
export function openStoreTask(options: object): TE.TaskEither<MemoirError, unknown> {
  return taskOf<never, unknown>(() => openStore(options as OpenOptions<Tables>));
}
