import { currentSchema } from '../codecs/evolution/current-schema.js';
import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { Batch } from '../log/batch.js';
import { offsetAtTime } from '../log/format/stored-entries.js';
import { compactedError, oldestRetained, timeOfBound } from '../log/position.js';
import { onAbort, type Abort } from '../platform/async/abort.js';
import { invalidDefinition as invalid } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import type { Projection, TablesOf } from '../projections/definition/projection-types.js';
import { limitOrDefault } from '../core/store-settings.js';
import { checkPlan, settingsWith } from './opening/open-log.js';
import { reopenErasedLog } from './replication/reopen-erased-log.js';
import { withLoadedTables } from './replication/restricted-reads.js';
import { decodeBatches } from '../snapshots/encoding/stored-batches.js';
import type { FollowingOptions } from './types/following-store.js';
import { loadHistory } from '../snapshots/encoding/log-history.js';
import type { NoTables, OptionalTables } from './types/options.js';

/** Options of `readLog`. */
export interface ReadLogOptions<S extends Tables, E extends Events = NoEvents, Time = never> extends Pick<
  FollowingOptions<S, E>,
  'tables' | 'events' | 'commands' | 'projections' | 'migrate' | 'codec' | 'log'
> {
  /** The first batch; for a Date, the first at or after it. Default: the oldest that the log has. */
  readonly from?: number | Time;
  /** Keeps waiting for new batches after the newest one, like `tail -f`. Default: false. */
  readonly follow?: boolean;
  /** Ends the reading, also while it waits for new batches. */
  readonly signal?: Abort;
}

/**
 * Reads the batches of a log one by one, without loading its state, also while another process writes to it. Memory is
 * needed for one batch at a time, however long the log is.
 *
 * @param options the definitions, the log, and where to begin; see {@link ReadLogOptions}
 * @returns the batches, oldest first
 * @throws (in `next`) `OffsetCompacted` if the log no longer has the first batch; `OffsetInFuture`; `Damaged`;
 *   `SchemaIncompatible`; `LineageChanged` if the log is replaced meanwhile
 *
 * @example
 * ```ts
 * import { mkdtempSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { openStore, readLog, table } from 'memoir';
 * import { fileLog } from 'memoir/log/file';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const log = fileLog({ dir: mkdtempSync(join(tmpdir(), 'tasks-')) });
 * await using store = await openStore({ tables, log });
 * await store.transact((tx) => tx.tasks.insert({ id: 't1' }), { meta: { actor: 'ada' } });
 * for await (const batch of readLog({ tables, log })) console.log(batch.offset, batch.meta.actor); // 1 ada
 * ```
 */
export async function* readLog<
  const S extends Tables = NoTables,
  E extends Events = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(
  options: OptionalTables<ReadLogOptions<S, E, Date>, S> & { readonly projections?: P },
): AsyncGenerator<Batch<S & TablesOf<P>, E>, void, undefined> {
  const { log: plan, from, follow = false, signal, ...definitions } = options as ReadLogOptions<Tables, Events, Date>;
  checkPlan(plan);
  if (typeof plan.follow !== 'function') throw invalid('log', 'cannot be read while another process writes to it');
  const settings = withLoadedTables(settingsWith(plan, definitions), plan);
  const since = from instanceof Date ? timeOfBound(from) : undefined;
  const first = from instanceof Date ? 0 : limitOrDefault('from', from, 0);
  let source = await plan.follow();
  const isOver = (): boolean => signal?.aborted === true;
  const stopListening = onAbort(signal, () => void source.close());
  try {
    if (isOver()) return;
    await loadHistory(settings.releases, source);
    const parts = {
      codec: settings.codec,
      rules: { ...settings.rules, freezeRows: false },
      stateHash: false,
      onError: settings.onError,
      current: currentSchema(settings),
      scheduler: platform,
    };
    const floor = oldestRetained(source);
    let next = from === undefined ? floor : Math.max(1, first);
    // Start one batch earlier, to detect if the log has deleted batches from the requested period.
    if (since !== undefined) next = Math.max(1, await offsetAtTime(source, since - 1));
    if (next < floor) throw compactedError(source, next, floor);
    let mayBeginLater = from === undefined;
    for (let isRead = false; !isRead;) {
      try {
        const entries = follow ? source.follow(next) : source.read(next);
        for await (const batch of decodeBatches(parts, entries)) {
          if (isOver()) return;
          next = batch.offset + 1;
          mayBeginLater = false;
          if (since === undefined || batch.at >= since) yield batch as unknown as Batch<S & TablesOf<P>, E>;
        }
        isRead = true;
      } catch (error) {
        // The writer has removed the oldest batches before they were read.
        if (mayBeginLater && source.floor > next) next = source.floor;
        else source = await reopenErasedLog(plan, source, error);
      }
    }
  } finally {
    stopListening();
    await source.close();
  }
}
