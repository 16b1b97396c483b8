// New input is measured while it is validated and copied, and that work stops at a limit. So a huge value is refused
// quickly, and never fills the heap. Stored data are not measured.

import { MemoirError, type ErrorCode } from '../../platform/errors.js';
import { toMemoirError, ValueError } from '../bytes/value-error.js';
import { isPlainObject } from './plain-data.js';
import { DEPTH_MAX, TraversalLimits, type SizeLimit } from './traversal-limits.js';

/** The longest new name of a stream, a sequence or a reader, and the longest id of a transaction. */
const NAME_LENGTH_MAX = 4096;

/** True if a name is refused unless the store has it already. */
export function isLongName(name: string): boolean {
  return name.length > NAME_LENGTH_MAX;
}

export function nameTooLong(path: string, { length }: string): MemoirError {
  const message = `${path} has ${length} characters, and the limit is ${NAME_LENGTH_MAX}: shorten it, or use its hash`;
  return new MemoirError('OptionInvalid', message, { path, limit: NAME_LENGTH_MAX, actual: length });
}

/**
 * The largest new event or `meta`. A program that lowers `rowBytesMax` does not lower this. The limits of a row, an
 * event and `meta` also count the keys of records and of unknown data, whereas quotas and `batchBytesMax` do not.
 */
export function valueBytesMax(rowBytesMax: number): number {
  return Math.max(rowBytesMax, 2 ** 20);
}

/** The copy of a value stops only well above its limit: it also counts keys, and a schema may shrink its input. */
const MARGIN = 8;

/**
 * Where the copy of a row, an event or `meta` stops. Its exact size is checked afterwards. This limit also counts the
 * digits of bigints, and the input that a Standard Schema gets.
 */
export function copyLimit(code: ErrorCode, rowBytesMax: number): SizeLimit {
  return { bytes: MARGIN * valueBytesMax(rowBytesMax), code, message: FAR_TOO_LARGE };
}

const FAR_TOO_LARGE = 'is far larger than rowBytesMax allows: store less, or raise the limit';

/** The limit of the input of a command, and of the option `input` of a transaction. */
const INPUT_LIMIT: SizeLimit = {
  bytes: 2 ** 25,
  code: 'BatchTooLarge',
  message: 'has more than 32 MiB: split the work, or pass less',
};

/** For new input whose size the caller limits. It is measured, and may have any size. */
const ANY_SIZE: SizeLimit = { bytes: Infinity, code: 'BatchTooLarge', message: '' };

/** The limits for validating a new input of a command, or a value to encode. */
export function newInputLimits(): TraversalLimits {
  const limits = limitedTo(ANY_SIZE, 'RowInvalid');
  limits.isNewInput = true;
  return limits;
}

/** The limits of a traversal that refuses invalid data with `code`, and stops at `sizeLimit`. */
export function limitedTo(sizeLimit: SizeLimit | undefined, code: ErrorCode): TraversalLimits {
  const limits = new TraversalLimits(code);
  limits.sizeLimit = sizeLimit;
  return limits;
}

/**
 * Measures a value for code that does not count as it goes, such as a Standard Schema.
 *
 * @returns its size; 0 if there is no limit, or if the value may be cyclic
 * @throws `ValueError`
 */
export function refuseHuge(value: unknown, sizeLimit: SizeLimit | undefined): number {
  if (sizeLimit === undefined) return 0;
  const limits = limitedTo(sizeLimit, sizeLimit.code);
  return measure(value, limits, 0) ? limits.size : 0;
}

/** As `refuseHuge`, for a whole argument, which `subject` names in the error. */
export function checkInputSize(subject: string, value: unknown, sizeLimit = INPUT_LIMIT): void {
  try {
    refuseHuge(value, sizeLimit);
  } catch (error) {
    // The validation that follows reports a getter that throws.
    if (error instanceof ValueError) throw toMemoirError(error, subject);
  }
}

/** Returns false if it has given up, because the value may be cyclic. The validation that follows reports that. */
function measure(value: unknown, limits: TraversalLimits, depth: number): boolean {
  if (typeof value === 'string') return limits.count(value.length);
  if (typeof value === 'bigint') return limits.countBigint(value);
  if (typeof value !== 'object') return true;
  if (depth > DEPTH_MAX) return false;
  if (Array.isArray(value)) {
    limits.countItems(value.length);
    for (let i = 0; i < value.length; i++) if (!measure(value[i], limits, depth + 1)) return false;
  } else if (isPlainObject(value)) {
    for (const name in value) {
      limits.countItems(1);
      limits.count(name.length);
      if (!measure(value[name], limits, depth + 1)) return false;
    }
  } else if (value instanceof Uint8Array) limits.count(value.length);
  return true;
}
