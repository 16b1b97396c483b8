import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { CheckedCommands, UncheckedCommands } from '../commands/command-types.js';
import type { Projection, TablesOf } from '../projections/definition/projection-types.js';
import type { FollowingStore } from '../store/types/following-store.js';
import type { NoTables, OptionalTables } from '../store/types/options.js';
import type { SharedStore } from '../store/types/shared-store.js';
import type { DurableStore, NoCommands, WithCommands } from '../store/types/writable-store.js';
import { detached } from '../platform/async/async-context.js';
import { closeOnError } from '../store/opening/phases.js';
import { NamedStores } from './named-stores.js';
import { readOnlyCatalog } from './read-only-catalog.js';
import { ReleaseCheck } from './release-check.js';
import { ReleaseList } from './release-list.js';
import { storesSettings } from './stores-settings.js';
import type { AnyStoresOptions, ReadOnlyStores, ReadOnlyStoresOptions, Stores, StoresOptions } from './stores-types.js';

/**
 * Reads many stores while the program uses them, and changes nothing: no timer fires, and no effect runs.
 *
 * @throws (rejects) `DefinitionInvalid`; `LogRefused`, also if no program has used these `logs` yet
 */
export function openStores<
  const S extends Tables = NoTables,
  E extends Events = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(
  options: OptionalTables<ReadOnlyStoresOptions<S, E>, S> & { readonly projections?: P },
): Promise<ReadOnlyStores<FollowingStore<S & TablesOf<P>, E>>>;
/**
 * Gives access to many stores with the same definitions, such as one for each tenant. A store opens when it is used,
 * closes when it is idle, and wakes up for its timers, effects and expiring rows.
 *
 * A store does not wake up for `timers: 'manual'`, `expiry: 'transactions'`, parked work or named readers. An idle one
 * stays open while a delivery waits for its next attempt. If it must make room, it wakes up a minute later, and counts
 * the attempts from 1. A store with deliveries of an effect that the release lacks wakes up for each new release, when
 * the oldest is five minutes old, and then at intervals that grow to an hour.
 *
 * A store that cannot be opened gives its callers the same error for a second. It is tried again after three seconds if
 * its log was unavailable or needs a newer release, and otherwise each minute. A store whose log fails closes even
 * under its callers, and the next `use` opens it again.
 *
 * The stores share one list of releases. A closed store catches up when it next opens, so you need not visit the stores
 * after a deploy. `memoir plan ./teams` tries the release on all of them. Keep a data upgrade until all stores have run
 * it: a release without it refuses the remaining stores with `UpgradeMissed`. `stores.forEach(() => {})` opens each
 * store, and so runs it everywhere. Check the `failures` that it returns. A request runs in the release of the process
 * that owns its store. So publish pages that need new tables or commands only when the old processes have stopped.
 *
 * Waking a store costs as much as opening it, so do not schedule the nightly timers of all tenants for the same minute.
 *
 * To change another tenant's store, emit an event, and let an effect make the change. Its handler gets the sender's
 * name as `store`, and calls `use` for the receiver. A delivery can be repeated, so insert its `key` into a table in
 * the same transaction, and skip keys that the table already has.
 *
 * To feed one search index from all tenants' stores, use an effect, whose handler gets the name of the store with each
 * event. Filter every search by the user's tenant. An effect sees only the events that you emit, and not other changes
 * of rows. So correct the index yourself after an undo, a restore, an erasure or the deletion of a tenant.
 *
 * If a release adds `expires` to an existing table, every store wakes up once. `close` and `delete` wait for the
 * callers of a store, so they hang if you await them inside `use`, `forEach` or an effect of that store.
 *
 * @param options the tables, the `logs`, and other settings; see {@link StoresOptions}
 * @throws (rejects) `DefinitionInvalid`; `LogLocked` if another process has the folder open; `LogRefused`;
 *   `SchemaIncompatible` if the types of a new release cannot read the existing stores
 *
 * @example
 * ```ts
 * import { mkdtempSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { fileLogs, openStores } from 'memoir/stores';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * await using teams = await openStores({ tables, logs: fileLogs({ dir: mkdtempSync(join(tmpdir(), 'teams-')) }) });
 * await teams.create('acme');
 * await teams.use('acme', (store) => store.transact((tx) => tx.tasks.insert({ id: 't1' })));
 * console.log(await teams.use('acme', (store) => store.now().tasks.size)); // 1
 * ```
 */
export function openStores<
  const S extends Tables = NoTables,
  E extends Events = NoEvents,
  const P extends readonly Projection[] = readonly [],
  IsShared extends boolean = boolean,
  C extends UncheckedCommands = NoCommands,
>(
  options: OptionalTables<StoresOptions<S, E, IsShared>, S> & {
    readonly projections?: P;
    readonly commands?: CheckedCommands<C, S & TablesOf<P>, E>;
  },
): Promise<
  Stores<
    WithCommands<
      [IsShared] extends [true] ? SharedStore<S & TablesOf<P>, E> : DurableStore<S & TablesOf<P>, E>,
      S & TablesOf<P>,
      E,
      C
    >
  >
>;
export async function openStores(options: object): Promise<unknown> {
  const settings = storesSettings(options as AnyStoresOptions);
  return detached(async () => {
    const { logs, readOnly } = settings;
    const catalog = readOnly ? readOnlyCatalog(await logs.read()) : await logs.open();
    return closeOnError(catalog, async () => {
      const releases = new ReleaseList(catalog.releases, settings.release);
      await releases.join(settings, catalog, (recorded) => new ReleaseCheck(settings, recorded).run());
      return new NamedStores(catalog, { ...settings, releases });
    });
  });
}
