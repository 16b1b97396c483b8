import { nameOfId, numberedId } from '../../codecs/schema-history/schema-history.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import type { StoredRecording } from '../recorded-commands/stored-record.js';
import { scheduledMeta } from './timer-meta.js';
import type { Timer } from './timer-types.js';

/** A timer as its table has it. */
export type TimerRow = Omit<Timer, 'key' | 'command' | 'input'> & {
  readonly timerKey: string;
  /** The version of the event type, or of the command, that the data fit. */
  readonly version: number;
  /** The batch that has scheduled it. */
  readonly offset: number;
  /** Increases each time that any timer is set or repeats. It orders timers with the same due time. */
  readonly serial: number;
};

/** The `data` of a timer that runs a command. */
export type CommandData = Pick<StoredRecording, 'input' | 'inputRules'>;

/** No event type has this suffix, since ids are numbered from 1. So a store without command timers parks it. */
const COMMAND_SUFFIX = numberedId('', 0);

/** The `type` of the timers that run a command. */
export function typeOfCommand(name: string): string {
  return name + COMMAND_SUFFIX;
}

/** The name of the command that a timer runs; undefined if it emits an event. */
export function commandOfTimer({ type }: Pick<TimerRow, 'type'>): string | undefined {
  return type.endsWith(COMMAND_SUFFIX) ? type.slice(0, -COMMAND_SUFFIX.length) : undefined;
}

/** Both indexes are on `at` and `serial`, and each timer is in one of them. */
export const WAITING_INDEX = 'waiting';
export const PARKED_INDEX = 'parked';

/** Copies a timer's row into its public form. */
export function timerOf(row: TimerRow): Timer {
  const { timerKey: key, version: _version, offset: _offset, serial: _serial, ...fields } = row;
  const type = nameOfId(row.type);
  const command = commandOfTimer(row);
  const call = command === undefined ? {} : { command, input: row.data['input'] };
  // Hide the data of a type stored under an id: it is not the type that has this name in this release.
  return cloneData({
    key,
    ...fields,
    meta: scheduledMeta(row.meta),
    type,
    data: type === row.type ? row.data : {},
    ...call,
  });
}
