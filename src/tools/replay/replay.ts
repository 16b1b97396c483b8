import type { Events as EventSchemas, NoEvents } from '../../codecs/definitions/event-types.js';
import type { ReadableStore } from '../../store/types/readable-store.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { replayLaterWith } from './catching-up/later-replay.js';
import { ReplayRun } from './replay-run.js';
import { invalidOption, replaySettings } from './replay-settings.js';
import type { ReplayOptions, ReplayReport } from './replay-types.js';
import { ReplayTarget } from './running/replay-target.js';

/**
 * Runs the recorded commands of a store again on a fork, with their original times, users, ids and random numbers, and
 * reports what differs. Other batches are merged by field. A later `store.merge(fork)` applies the difference.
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
