import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../codecs/bytes/crc32c.js';
import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { writeCanonicalUncached } from '../../codecs/values/canonical-bytes.js';
import { copyPlain } from '../../codecs/values/plain-data.js';
import type { AnyBatch, Meta } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';

/** The property of a batch's `meta` that identifies the input of its transaction. */
const NAME = 'inputDigest';

/** Shared, since allocating it takes longer than encoding a small input. Cleared after use: inputs can be personal. */
const buffer = new Uint8Array(256);

/**
 * Adds a digest of a transaction's input to its `meta`. It has 16 bits: enough to notice an id that is used for
 * something else, and too few to find out from the log what the input was.
 *
 * @throws `OptionInvalid` if the input is not plain data
 */
export function withInputDigest(meta: Meta, input: unknown): Meta {
  const to = new ByteWriter(buffer);
  try {
    writeCanonicalUncached(copyPlain(input, 'OptionInvalid'), to);
  } catch (error) {
    throw toMemoirError(error, 'input');
  }
  const digest = crc32c(to.bytes, 0, to.at) & 0xffff;
  buffer.fill(0);
  return { ...meta, [NAME]: digest.toString(16).padStart(4, '0') };
}

/** The part of a batch's `meta` that identifies its input, if it has one. */
export function inputDigestOf(meta: Meta): Meta | undefined {
  return meta[NAME] === undefined ? undefined : { [NAME]: meta[NAME] };
}

/** Checks that a repeated transaction id comes with the same input as the first time. @throws `IdReused` */
export function checkSameInput({ id, offset, meta: first }: AnyBatch, meta: Meta): void {
  const before = first[NAME];
  const now = meta[NAME];
  if (before === undefined || now === undefined || before === now) return;
  throw new MemoirError(
    'IdReused',
    `the id ${show(id)} was used for batch ${offset}, whose transaction had another input: use a new id for each ` +
      'request',
    { reason: 'IdReused', offset, ...(id !== undefined && { id }) },
  );
}
