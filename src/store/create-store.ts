import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { limitHistory } from '../core/history-limit.js';
import { refuseLog, withWholeLog } from '../core/store-settings.js';
import type { CheckedCommands, UncheckedCommands } from '../commands/command-types.js';
import type { Projection, TablesOf } from '../projections/definition/projection-types.js';
import { MemoryWriter } from './writers/memory-writer.js';
import { memoryStore } from './compose-store.js';
import { MachineSetup } from './state-machines/machine-setup.js';
import { createMemoryParts } from './memory-parts.js';
import { checkStoredReferences } from '../constraints/references/check-stored-references.js';
import { checkRows } from '../releases/schema-changes/check-rows.js';
import { ProjectionRebuilder } from '../projections/projection-rebuilder.js';
import { resolveStoreOptions } from './full-settings.js';
import { checkReleaseOfSnapshot } from './planning/check-release.js';
import { droppedWorkAppends, workStateOf } from './planning/waiting-work.js';
import { pendingUpgrades } from '../releases/data-upgrades/pending-upgrades.js';
import { runUpgradesNow } from '../releases/data-upgrades/run-upgrades.js';
import type { NoTables, OptionalTables, StoreOptions } from './types/options.js';
import type { NoCommands, Store, WithCommands } from './types/writable-store.js';

/**
 * Creates a store in memory. Its transactions are synchronous. It keeps its whole log, unless `keep` says otherwise.
 * When the heap is nearly full, it warns, and then refuses writes with `HistoryFull` until you call `compact`.
 *
 * @param options the tables and other settings; see {@link StoreOptions}
 * @returns the store, empty and at offset 0 unless it starts from a `snapshot`
 * @throws `DefinitionInvalid`, which names the invalid option and says how to correct it
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 *
 * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
 * const store = createStore({ tables: { tasks } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
 * store.transact((tx) => tx.tasks.update('t1', { done: true }));
 * console.log(store.asOf(1).tasks.get('t1')?.done, store.now().tasks.get('t1')?.done); // false true
 * ```
 */
export function createStore<
  const S extends Tables = NoTables,
  E extends Events = NoEvents,
  const P extends readonly Projection[] = readonly [],
  C extends UncheckedCommands = NoCommands,
>(
  options: OptionalTables<StoreOptions<S, E>, S> & {
    readonly projections?: P;
    readonly commands?: CheckedCommands<C, S & TablesOf<P>, E>;
  },
): WithCommands<Store<S & TablesOf<P>, E>, S & TablesOf<P>, E, C> {
  refuseLog(options);
  const resolved = resolveStoreOptions(options);
  // The batches of a state machine are only a window of its consensus log.
  const isOnlyCopy = resolved.machine === undefined;
  const settings = isOnlyCopy ? withWholeLog(resolved, options.keep) : resolved;
  const parts = createMemoryParts(settings);
  if (isOnlyCopy) limitHistory(parts);
  const { references, onError, snapshot } = settings;
  parts.streamState.checkOption();
  const writer = new MemoryWriter(parts);
  if (snapshot !== undefined) {
    checkReleaseOfSnapshot(settings, snapshot, workStateOf(parts), pendingUpgrades(parts));
    for (const _ of checkRows(parts, pendingUpgrades(parts).length > 0));
    runUpgradesNow(parts, writer, snapshot);
    for (const _ of checkStoredReferences(parts.engine.tables, references, onError));
  }
  settings.releases?.open();
  new ProjectionRebuilder(parts, writer).rebuildStaleNow();
  for (const append of droppedWorkAppends(parts)) append();
  const store = memoryStore<S & TablesOf<P>, E>(parts, writer);
  settings.machine?.attach(new MachineSetup(parts));
  return store as WithCommands<typeof store, S & TablesOf<P>, E, C>;
}
