// A folder can store the updates of an entry as edits. Such an entry is packed, and the first item of its changes
// describes the whole entry. See src/log/format/format.md#packed-entries.

import type { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import { DIGEST_BYTES } from './digest.js';

export interface PackedHead {
  /** The number of tables, which is also the branch of this item. */
  readonly tables: number;
  /** The digest of the whole frame, so that the hash chain does not depend on how an entry is stored. */
  readonly digest: Uint8Array;
  /** The size of the whole body. */
  readonly size: number;
}

/** Moves from the start of a body to its changes, past the fields that `BatchEncoder` writes first. */
export function skipToChanges(from: ByteReader): void {
  from.long();
  from.long();
  if (from.long() !== 0) skipCounted(from);
  skipCounted(from);
  for (let count = from.count(); count > 0; count = from.count()) {
    for (let i = 0; i < count; i++) {
      skipCounted(from);
      from.long();
    }
  }
}

export function skipCounted(from: ByteReader): void {
  const length = from.count();
  from.at += length;
}

/** Writes the item as an array block of its own, so that the count of the following changes stays as it is. */
export function writePackedHead(to: ByteWriter, { tables, digest, size }: PackedHead): void {
  to.long(1);
  to.long(tables);
  to.short(digest);
  to.long(size);
}

/** Call after `skipToChanges`. @throws a `ValueError` `Damaged` */
export function readPackedHead(from: ByteReader): PackedHead {
  from.long();
  return { tables: from.long(), digest: from.fixed(DIGEST_BYTES), size: from.long() };
}
