import type { IncomingMessage, ServerResponse } from 'node:http';

import { MemoirError, show, type EventSchemas, type Tables, type View } from '../../core/facade.js';
import type { ProjectedStore, ReadableStore } from '../../store/facade.js';
import type { Stores } from '../../tenants/stores-types.js';
import type { Inspection, InspectedProjection } from './inspected.js';
import { handleRequest } from './request-handler.js';
import type { Moment, Source } from './source.js';
import type { SqlRunner } from './sql-runner.js';
import { storeAccess } from './store-access.js';

/** Options of `inspector`. */
export interface InspectorOptions<S extends Tables> {
  /**
   * Who may use the page: a function that returns true for each admitted request, or `true` if your server has already
   * checked the login. Default: none, so only requests that come through `serveInspector` are answered.
   */
  readonly allow?: true | ((request: IncomingMessage) => boolean | Promise<boolean>);
  /** With many stores: the name of one, or a function that finds it for each request. An open page keeps it open. */
  readonly store?: string | ((request: IncomingMessage) => string);
  /** Shown at the top of the page. Default: the name of the store, or `memoir`. */
  readonly title?: string;
  /** Shows a button that undoes a batch. Default: false, so that the page only reads. */
  readonly allowUndo?: boolean;
  /** Returns the name of a request's user, which is recorded as `meta.actor` when that user undoes a batch. */
  readonly actor?: (request: IncomingMessage) => string | undefined;
  /** Queries to show, by name, such as your live queries. The page can show their results at any point in history. */
  readonly queries?: Readonly<Record<string, (view: View<S>) => unknown>>;
  /** Projections that follow the store, from `project`, by name. The page shows their progress and parked batches. */
  readonly projections?: Readonly<Record<string, Pick<ProjectedStore<Tables>, 'head' | 'lag' | 'failure' | 'parked'>>>;
  /** Runs the statements of the SQL tab. `memoir studio` sets it; without it, the tab refers to that command. */
  readonly sql?: SqlRunner;
}

/** Handles a request as `node:http`, Express and similar frameworks pass it. */
export type InspectorHandler = (request: IncomingMessage, response: ServerResponse) => void;

const OPTIONS = ['allow', 'title', 'allowUndo', 'actor', 'queries', 'projections', 'sql', 'store'];

/**
 * Creates a web page that shows a store: its tables at any point in their history, the log, and the log's readers.
 * Anyone who can open the page can read everything, so a handler that you mount needs the option `allow`. To look at a
 * store on your own machine, pass the handler to {@link serveInspector} instead.
 *
 * A long search yields to the event loop every few milliseconds. Of a state that is not in memory, only the open table
 * is loaded. As with `readAt`, the functions in `queries` may then run more than once.
 *
 * `server.close()` waits for an open page, which polls for up to 25 s at a time. Close the store first, or call
 * `server.closeAllConnections()`. Workers of `node:cluster` need a port each if they have different stores. On a shared
 * port, the requests of one page would reach different stores.
 *
 * @param store any store, also a read-only one; or the result of `openStores`, with the option `store`
 * @param options what else the page shows and allows; see {@link InspectorOptions}
 * @returns a handler for the requests below any path, such as `app.use('/store', inspector(store, { allow }))`
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts
 * import { createServer, type IncomingMessage } from 'node:http';
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { inspector } from 'memoir/inspector';
 *
 * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
 * const store = createStore({ tables: { tasks } });
 *
 * export function adminServer(isAdmin: (request: IncomingMessage) => Promise<boolean>) {
 *   return createServer(inspector(store, { allow: isAdmin, title: 'Tasks', allowUndo: true }));
 * }
 * ```
 */
export function inspector<S extends Tables, E extends EventSchemas>(
  store: ReadableStore<S, E> | Stores<ReadableStore<S, E>>,
  options: InspectorOptions<S> = {},
): InspectorHandler {
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined)
    throw new MemoirError('OptionInvalid', `inspector has no option ${unknown}: use ${OPTIONS.join(', ')}`);
  const { allow, title, allowUndo = false, actor, queries = {}, projections = {}, sql } = options;
  if (allow !== undefined && allow !== true && typeof allow !== 'function')
    throw new MemoirError('OptionInvalid', `allow must be a function or true, got ${show(allow)}`, { path: 'allow' });
  const access = storeAccess(store, options.store);
  if (allowUndo && options.store === undefined && typeof (store as unknown as Source).undo !== 'function')
    throw new MemoirError('OptionInvalid', 'allowUndo needs a store that can be written, and this one is read-only');
  const inspection: Inspection = {
    allow,
    access,
    title,
    canUndo: allowUndo,
    actor,
    sql,
    queries: new Map(Object.entries(queries) as [string, (moment: Moment) => unknown][]),
    projections: new Map<string, InspectedProjection>(Object.entries(projections)),
  };
  return (request, response) => void handleRequest(inspection, request, response);
}
