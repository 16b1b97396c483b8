// After a rollback, a release parks the timers whose definitions it lacks, and those whose commands need data that only
// a newer release understands. Such a timer needs no `retryTimer`: it is "left" to a release that has the definition,
// or that is newer, which retries it automatically.

import type { Releases } from '../../codecs/schema-history/releases.js';
import { TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { Listener } from '../../log/memory/feed.js';
import { MemoirError } from '../../platform/errors.js';
import type { EventDefinitions } from '../events/emitted-events.js';
import { LEFT_PREFIX } from '../events/stored-event.js';
import { ExpiringTable } from '../../constraints/expiry/expiring-table.js';
import { checkDefinitionsOf, storedMessage } from './fire-timer.js';
import type { TimerCommands } from './run-command.js';
import { PARKED_INDEX, type TimerRow } from './timer-row.js';
import { timerTableIn } from './timer-table.js';

export interface TimerDefinitions extends TimerCommands {
  readonly events: EventDefinitions;
  readonly repeats: ReadonlyMap<string, unknown>;
  readonly releases?: Releases | undefined;
}

type LeftTimerParts = Pick<StoreParts, 'engine' | 'feed'> & { readonly settings: TimerDefinitions };

export function hasDefinitionsFor(row: TimerRow, settings: TimerDefinitions): boolean {
  if (typeof row.repeat === 'string' && !settings.repeats.has(row.repeat)) return false;
  try {
    checkDefinitionsOf(row, settings);
    return true;
  } catch {
    return false;
  }
}

/** Follows `LEFT_PREFIX` in the error of a timer for which a release was too old. */
const NEWER_THAN = /^newer than schema (\d+): /;

/** The error with which a timer is parked. Its beginning says which releases retry it. */
export function parkingError(row: TimerRow, cause: unknown, settings: TimerDefinitions): string {
  const message = storedMessage(cause);
  if (!hasDefinitionsFor(row, settings)) return LEFT_PREFIX + message;
  const isTooOld = cause instanceof MemoirError && cause.reason === 'ReleaseTooOld' && settings.releases !== undefined;
  return isTooOld ? `${LEFT_PREFIX}newer than schema ${settings.releases.schemaNumber}: ${message}` : message;
}

function isLeftTo(row: TimerRow, settings: TimerDefinitions): boolean {
  const [, tooOld] = NEWER_THAN.exec(row.parked!.error.slice(LEFT_PREFIX.length)) ?? [];
  const isNewer = tooOld === undefined || (settings.releases?.schemaNumber ?? 0) > Number(tooOld);
  return isNewer && hasDefinitionsFor(row, settings);
}

/** Finds timers that were parked for lack of a definition that this release has. */
export class LeftTimers implements Listener {
  readonly #parts: LeftTimerParts;
  readonly #parked = new ExpiringTable(TIMERS_TABLE, PARKED_INDEX);
  /** The keys of the timers that `take` has not returned yet. Undefined until the next search. */
  #keys: string[] | undefined;
  /** Set by the first search for keys: until then, no batch can outdate them. */
  deliver?: NonNullable<Listener['deliver']>;

  constructor(parts: LeftTimerParts) {
    this.#parts = parts;
    parts.feed.add(this);
  }

  /** Whether any timer is parked for lack of a definition, even one that this release lacks too. */
  get exist(): boolean {
    return this.#search().length > 0;
  }

  /** Whether this release can retry any of the timers. Call between transactions. */
  get canRetry(): boolean {
    return this.#ownKeys().length > 0;
  }

  /** Dequeues up to `limit` timers whose definitions this release has, and returns their keys. */
  take(limit: number): readonly string[] {
    return this.#ownKeys().splice(0, limit);
  }

  reset(): void {
    this.#keys = undefined;
  }

  #ownKeys(): string[] {
    const { settings } = this.#parts;
    this.deliver ??= ({ meta }) => 'parkedTimer' in meta && this.reset();
    this.#keys ??= this.#search().flatMap((row) => (isLeftTo(row, settings) ? row.timerKey : []));
    return this.#keys;
  }

  #search(): readonly TimerRow[] {
    const { tables } = this.#parts.engine;
    const rows = timerTableIn(tables)?.rows;
    if (rows === undefined) return [];
    const parked = this.#parked.due(tables, Number.MAX_SAFE_INTEGER, 0, Infinity).map((slot) => rows.at(slot));
    return (parked as TimerRow[]).filter((row) => row.parked!.error.startsWith(LEFT_PREFIX));
  }
}
