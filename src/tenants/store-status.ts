import { DELIVERIES_TABLE, TIMERS_TABLE } from '../codecs/schema/table-roles.js';
import type { FoundHistory } from '../codecs/schema-history/releases.js';
import { outboxTables, type DeliveryRow } from '../changes/effects/outbox-tables.js';
import { loadHistory } from '../snapshots/encoding/log-history.js';
import type { ListedRelease } from '../codecs/schema-history/listed-release.js';
import { releaseOfStore } from '../releases/release-order/release-of-store.js';
import { LEFT_PREFIX } from '../commands/events/stored-event.js';
import type { TimerRow } from '../commands/timers/timer-row.js';
import { timersTable } from '../commands/timers/timer-table.js';
import type { FollowedLog, LogPlan } from '../log/byte-log.js';
import { effectsWithMissedEvents } from '../log/system-catalog/missed-events.js';
import { commitToMemory, type FullParts } from '../store/full-parts.js';
import type { FullSettings } from '../store/full-settings.js';
import { settingsWith } from '../store/opening/open-log.js';
import { defaultWindow, startingEmpty } from '../store/recovery/history-window.js';
import { replayLog } from '../store/recovery/recover-store.js';
import { attemptRead } from '../store/replication/log-follower.js';

/** What a tenant's log says about its release, and about work that is parked or waits for another release. */
export interface StoreStatus {
  /** The number of the newest listed release that has reached the store; undefined if none has. */
  readonly release: number | undefined;
  /** The number of timers that wait for `retryTimer`. */
  readonly parkedTimers: number;
  readonly parkedDeliveries: number;
  /** The timers that a release has parked because it lacks their definitions. */
  readonly leftTimers: number;
  /** The effects of newer releases for which an older one has left events. */
  readonly leftEffects: readonly string[];
}

/**
 * Reads a log without the definitions of its program, and changes nothing. Undefined if it has no batches.
 *
 * @throws (rejects) `Damaged`, `FormatUnknown`, `LogRefused`
 */
export async function readStatus(plan: LogPlan, listed: readonly ListedRelease[]): Promise<StoreStatus | undefined> {
  const tables = { ...outboxTables(), [TIMERS_TABLE]: timersTable() };
  // Ignore `onError`: recovery reports a damaged snapshot there, but continues without it.
  const options = { tables, keep: { batches: 1 }, retain: 'all', onError() {} } as const;
  const settings = settingsWith(plan, options, true);
  return attemptRead(
    () => plan.follow!(settings.onError),
    async (log) => {
      const status = log.head === 0 ? undefined : statusOf(await readSystemTables(settings, log), listed);
      await log.close();
      return status;
    },
  );
}

/** Skips the checks of `recoverStore`, which refuse a log whose tables are not defined. */
async function readSystemTables(settings: FullSettings, log: FollowedLog): Promise<FullParts> {
  await loadHistory(settings.releases, log);
  const history = startingEmpty(defaultWindow(settings, log), log);
  const { parts } = await replayLog(settings, log, { history, createCommitter: commitToMemory });
  return parts;
}

function statusOf(parts: FullParts, listed: readonly ListedRelease[]): StoreStatus {
  const { found } = parts.settings.releases!;
  const { sequences } = parts.allMetadata[0]!;
  const timerErrors = rowsOf<TimerRow>(parts, TIMERS_TABLE).flatMap(({ parked }) => parked?.error ?? []);
  const leftTimers = timerErrors.filter((error) => error.startsWith(LEFT_PREFIX)).length;
  const deliveries = rowsOf<DeliveryRow>(parts, DELIVERIES_TABLE);
  const pending = deliveries.filter(({ parked }) => parked === undefined);
  const stranded = newerEffects(found).filter((name) => pending.some(({ effect }) => effect === name));
  return {
    release: releaseOfStore(listed, found.history, sequences)?.number,
    parkedTimers: timerErrors.length - leftTimers,
    parkedDeliveries: deliveries.length - pending.length,
    leftTimers,
    leftEffects: [...new Set([...effectsWithMissedEvents(sequences), ...stranded])].sort(),
  };
}

function rowsOf<R>({ engine }: FullParts, table: string): readonly R[] {
  const { rows } = engine.tables.get(table)!;
  return Array.from({ length: rows.length }, (_, slot) => rows.at(slot) as R | undefined).filter(
    (row) => row !== undefined,
  );
}

/** The effects that the log's last writer lacks, and a newer release has. */
function newerEffects({ history, newest }: FoundHistory): readonly string[] {
  const since = history.releases.slice(newest?.record?.release ?? -1);
  const [own = [], ...later] = since.map(({ handlers = [] }) => handlers.map(([effect]) => effect));
  const awaited = since[0]?.awaited?.map(([effect]) => effect) ?? [];
  return [...awaited, ...later.flat()].filter((effect) => !own.includes(effect));
}
