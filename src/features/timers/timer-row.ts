import { nameOfId } from '../../codecs/schema-history/schema-history.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { scheduledMeta } from './overdue-run.js';
import type { Timer } from './timer-types.js';

/** A timer as its table has it. */
export type TimerRow = Omit<Timer, 'key'> & {
  readonly timerKey: string;
  /** The version of the event type that the data fit. */
  readonly version: number;
  /** The batch that has scheduled it. */
  readonly offset: number;
  /** Increases each time that any timer is set or repeats. It orders timers with the same due time. */
  readonly serial: number;
};

/** Both indexes are on `at` and `serial`, and each timer is in one of them. */
export const WAITING_INDEX = 'waiting';
export const PARKED_INDEX = 'parked';

/** Copies a timer's row into its public form. */
export function timerOf(row: TimerRow): Timer {
  const { timerKey: key, version: _version, offset: _offset, serial: _serial, ...fields } = row;
  const type = nameOfId(row.type);
  // Hide the data of a type stored under an id: it is not the type that has this name in this release.
  return cloneData({ key, ...fields, meta: scheduledMeta(row.meta), type, data: type === row.type ? row.data : {} });
}
