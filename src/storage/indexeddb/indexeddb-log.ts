import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { SHARED_LOG_OPTIONS, sharedLog, type SharedLogOptions, type SharedLogPlan } from '../blocks/shared-log.js';
import { IndexedDbBlockStore } from './indexeddb-block-store.js';

/** Options of `indexedDbLog`: those of every shared log. Here, `writers` is `many` by default. */
export type IndexedDbLogOptions = SharedLogOptions;

/**
 * A log in the IndexedDB of a browser. All tabs and workers of a site that open the same name share one store. It
 * retains the whole history by default, and supports `erase`.
 *
 * A transaction resolves when IndexedDB has committed it with strict durability. To delete the log, call
 * `indexedDB.deleteDatabase('memoir.log.<name>')`.
 *
 * When a page is frozen or enters the back/forward cache, the log aborts its unfinished IndexedDB transactions, so that
 * they block no other tab, and runs them again when the page resumes. A worker is not told, and cannot do this. If the
 * browser closes the connection, the log opens a new one. If the database `memoir.log.<name>` has been deleted
 * meanwhile, the store refuses writes.
 *
 * @param options the `name` of the log, and further settings; see {@link SharedLogOptions}
 * @returns the log, for the option `log` of `openStore`
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts ignore it needs a browser
 * const store = await openStore({ tables, log: indexedDbLog({ name: 'notes' }) });
 * ```
 */
export function indexedDbLog(options: IndexedDbLogOptions): SharedLogPlan {
  checkOptions('indexedDbLog', options, SHARED_LOG_OPTIONS);
  const { name, writers = 'many' } = options;
  if (typeof name !== 'string' || name === '')
    throw new MemoirError('OptionInvalid', `name must be a non-empty string, got ${show(name)}`, { path: 'name' });
  return sharedLog(() => IndexedDbBlockStore.open(name), { ...options, writers });
}
