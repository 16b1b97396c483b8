import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { keySize, sortPlain } from '../../codecs/shapes/key-order.js';
import { checkInputSize, copyLimit, limitedTo, valueBytesMax } from '../../codecs/values/input-limits.js';
import { ownTexts } from '../../codecs/values/own-text.js';
import { copyPlain, isPlainObject, sizeOf } from '../../codecs/values/plain-data.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import type { Meta } from '../../log/batch.js';
import { RECORDING, withoutRecording } from '../../log/batches/command-record.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { WriteSettings } from '../writes/write-context.js';
import { withInputDigest } from './input-digest.js';

/** Checks the options `meta` and `input` of a transaction, and returns the `meta` of its batch. */
export function copyMeta(given: unknown, input: unknown, { rules, rowBytesMax }: WriteSettings): Meta {
  if (!isPlainObject(given))
    throw new MemoirError('MetaInvalid', `meta must be an object of plain data, got ${show(given)}`);
  const isCurrent = rules.version >= 1;
  // A recorded command has a limit of its own.
  const sizeLimit = isCurrent && !(RECORDING in given) ? copyLimit('MetaInvalid', rowBytesMax) : undefined;
  let meta: Meta;
  try {
    meta = copyPlain(given, 'MetaInvalid', limitedTo(sizeLimit, 'MetaInvalid')) as Meta;
  } catch (error) {
    throw toMemoirError(error, 'meta');
  }
  ownTexts(meta);
  if (isCurrent) {
    meta = sortPlain(meta);
    checkSize(withoutRecording(meta), valueBytesMax(rowBytesMax));
  }
  if (rules.readOnlyDates) lockDates(meta);
  if (input === undefined) return meta;
  checkInputSize('input', input);
  meta = withInputDigest(meta, input);
  return isCurrent ? sortPlain(meta) : meta;
}

function checkSize(meta: Meta, limit: number): void {
  const actual = sizeOf(meta) + keySize(meta, sortPlain);
  if (actual <= limit) return;
  const message = `meta has ${actual} bytes, and the limit is ${limit}: store less in it, or raise rowBytesMax`;
  throw new MemoirError('MetaInvalid', message, { limit, actual });
}
