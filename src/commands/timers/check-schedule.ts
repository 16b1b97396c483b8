import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { copyPlain, isPlainObject } from '../../codecs/values/plain-data.js';
import type { Meta } from '../../log/batch.js';
import { checkOptions, MemoirError, show, showOutline } from '../../platform/errors.js';
import { isInSeconds, MILLISECONDS } from '../../constraints/expiry/seconds.js';
import type { ScheduleOptions } from './timer-types.js';

/** Checks the options of `schedule`, except `stream`, and copies them. @throws `OptionInvalid`, `MetaInvalid` */
export function checkSchedule(options: unknown): ScheduleOptions & { readonly at: number; readonly meta: Meta } {
  checkOptions('schedule', options, ['at', 'key', 'stream', 'meta', 'repeat']);
  const { at: given, key, stream, meta = {}, repeat } = options as ScheduleOptions;
  const at = toTime(given);
  if (at === undefined) throw invalid('at', 'a valid Date, or milliseconds since 1970', given);
  if (key !== undefined) checkTimerKey(key);
  if (repeat !== undefined && !isName(repeat) && !isInterval(repeat))
    throw invalid('repeat', 'a whole number of milliseconds above 0, or a name in `repeats`', repeat);
  return { at, key, stream, meta: copyMeta(meta), repeat };
}

/** Refuses a time in seconds, and a duration. @throws `OptionInvalid` */
export function checkMilliseconds(at: number, now: number): void {
  if (isInSeconds(at, now)) throw invalid('at', MILLISECONDS, at);
}

/** @throws `OptionInvalid` */
export function checkTimerKey(key: unknown): asserts key is string {
  if (!isName(key)) throw invalid('key', 'a non-empty, well-formed string', key);
}

/** Whole milliseconds, rounded up so that no timer fires early. Undefined unless a Date can represent the value. */
export function toTime(value: unknown): number | undefined {
  if (typeof value !== 'number' && !(value instanceof Date)) return undefined;
  const time = new Date(Math.ceil(Number(value))).getTime();
  return Number.isNaN(time) ? undefined : time;
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && value !== '' && value.isWellFormed();
}

function isInterval(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) > 0;
}

function copyMeta(meta: unknown): Meta {
  if (!isPlainObject(meta))
    throw new MemoirError('MetaInvalid', `the meta of a timer must be an object of plain data, got ${show(meta)}`);
  try {
    return copyPlain(meta, 'MetaInvalid') as Meta;
  } catch (error) {
    throw toMemoirError(error, 'the meta of a timer');
  }
}

function invalid(path: string, expected: string, value: unknown): MemoirError {
  return new MemoirError('OptionInvalid', `\`${path}\` of a timer must be ${expected}, got ${showOutline(value)}`, {
    path,
  });
}
