import type { WrittenSchema } from '../../byte-log.js';
import { sealedSchema } from '../erasure/sealed-schema.js';
import type { EntryRef } from './hash-chain.js';
import { canContinue, encodeSegmentHeader, SALTED_FORMAT, SEGMENT_FORMAT, type FsyncPolicy } from './segment-header.js';
import { Segment } from './segment.js';

export interface NextEntry {
  readonly lineage: string;
  readonly policy: FsyncPolicy;
  readonly schema: WrittenSchema;
  /** The entry before it. */
  readonly last: EntryRef;
}

/** The newest segment if the next entry fits into it, or else a new one. */
export function nextSegment(newest: Segment | undefined, isFull: boolean, entry: NextEntry): Segment {
  const { lineage, policy, schema, last } = entry;
  const isSalted = newest?.header.format === SALTED_FORMAT;
  const fields = { format: isSalted ? SALTED_FORMAT : SEGMENT_FORMAT, lineage, policy, schema, isKept: false };
  if (newest !== undefined && !isFull && canContinue(newest.header, fields)) return newest;
  const position = { base: last.offset + 1, previous: last.digest, erasure: newest?.header.erasure ?? 0 };
  const avro = isSalted ? sealedSchema(schema.avro) : schema.avro;
  return new Segment(encodeSegmentHeader({ ...fields, ...position, schema: { ...schema, avro } }));
}
