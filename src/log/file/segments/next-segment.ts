import type { WrittenSchema } from '../../byte-log.js';
import { sealed } from '../erasure/sealed-schema.js';
import type { EntryRef } from './hash-chain.js';
import { canContinue, encodeSegmentHeader, SALTED_FORMAT, SEGMENT_FORMAT, type FsyncPolicy } from './segment-header.js';
import { Segment } from './segment.js';

export interface NextEntry {
  readonly lineage: string;
  readonly policy: FsyncPolicy;
  readonly schema: WrittenSchema;
  /** The entry before it. */
  readonly last: EntryRef;
  /** As in the header. */
  readonly isKept: boolean;
}

/** The newest segment if the next entry fits into it, or else a new one. */
export function nextSegment(newest: Segment | undefined, isFull: boolean, entry: NextEntry): Segment {
  const { lineage, policy, last, isKept } = entry;
  const isSalted = newest?.header.format === SALTED_FORMAT;
  const schema = isSalted ? sealed(entry.schema) : entry.schema;
  const fields = { format: isSalted ? SALTED_FORMAT : SEGMENT_FORMAT, lineage, policy, schema, isKept };
  if (newest !== undefined && !isFull && canContinue(newest.header, fields)) return newest;
  const position = { base: last.offset + 1, previous: last.digest, erasure: newest?.header.erasure ?? 0 };
  return new Segment(encodeSegmentHeader({ ...fields, ...position }));
}
