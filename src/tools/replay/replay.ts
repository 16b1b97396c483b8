import type { Events as EventSchemas, NoEvents } from '../../codecs/definitions/event-types.js';
import type { ReadableStore } from '../../store/types/readable-store.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { replayLaterWith } from './catching-up/later-replay.js';
import { ReplayRun } from './replay-run.js';
import { invalidOption, replaySettings } from './replay-settings.js';
import type { ReplayOptions, ReplayReport } from './replay-types.js';
import { ReplayTarget } from './running/replay-target.js';

/**
 * Runs the recorded commands of a store again on a fork, with their original times, users and ids, and reports what
 * differs. Each command gets its original values from `idFor`, `newId`, `tx.random` and `tx.nextId`. Other batches are
 * merged by field. A later `store.merge(fork)` applies the difference.
 *
 * Some batches cannot run again. These are transactions of jobs and imports, commands without a complete record, and
 * commands that the new release lacks or whose input it refuses. The replay merges their original changes into the fork
 * instead. If the fork has changed the same field, the original batch wins, unless the replay's `resolve` decides
 * otherwise. Not all nondeterminism is noticed. The replay misses `node:crypto` values in non-key fields, and ids
 * swapped between rows of one table.
 *
 * If a handler rejects a command that originally succeeded and wrote something, the fork lacks those writes. A merge
 * then fails with the warning `outcome`, until you accept that warning or `exclude` the command.
 *
 * In a cluster, the leader records the commands of servers and of `node.run`, and `replay` takes `node.store`. It
 * compares the answer of a `node.run` only if the call had an `id`.
 *
 * A state machine from `createFsm` records no commands. If your consensus library can read its log, fork the machine's
 * `store`, and pass the log's entries to `replay` as `entries`. You can compare the results, but not merge them.
 *
 * @param store the store that was forked; it is only read
 * @throws (rejects) `OptionInvalid`, `DefinitionInvalid`, `OffsetInFuture`, `OffsetCompacted`, `WaitAborted`,
 *   `StoreClosed`, the errors of the log, and what the callbacks throw
 *
 * @example
 * ```ts
 * import type { Store, Tables } from 'memoir';
 * import type { Commands } from 'memoir/commands';
 * import { replay } from 'memoir/replay';
 *
 * export async function behavesAsBefore(store: Store<Tables>, commands: Commands<Tables>, since: Date) {
 *   using fork = await store.fork({ at: since });
 *   const { verdict } = await replay(store, { onto: fork, commands });
 *   return verdict === 'same';
 * }
 * ```
 */
export async function replay<S extends Tables, E extends EventSchemas = NoEvents>(
  store: Pick<ReadableStore<Tables>, 'lineage' | 'head'>,
  options: ReplayOptions<S, E>,
): Promise<ReplayReport<S, E>> {
  const settings = replaySettings(store, options as unknown as ReplayOptions<Tables>);
  const target = ReplayTarget.of(settings.link);
  if (target.isBusy) throw invalidOption('onto', 'is in use by another replay: await that one first');
  target.isBusy = true;
  // Entries can be read only once, so a merge cannot replay later ones.
  if (options.entries === undefined) settings.link.replayLater = replayLaterWith(target, settings);
  try {
    return (await new ReplayRun(target, settings).run()) as unknown as ReplayReport<S, E>;
  } finally {
    target.isBusy = false;
    await settings.source.close?.();
  }
}
