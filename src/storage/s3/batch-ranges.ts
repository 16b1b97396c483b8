// The blob of a range has each batch after its length, so ranges are merged by concatenation.
import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import type { LogEntry, WrittenSchema } from '../../log/byte-log.js';
import type { BackupState, BatchRange } from './backup-state.js';
import { OBJECT_BYTES, readBlob, writeBlob, type Upload } from './blobs.js';
import { requestEach } from './object-store.js';

/** A larger range is never written again. */
const MERGED_BYTES = 2 ** 20;

/** The most bytes that the length of a batch takes. */
const LENGTH_BYTES = 5;

/** The contents of the small recent ranges that this process has uploaded, so that a merge need not download them. */
const unmerged = new WeakMap<BatchRange, Uint8Array>();

interface EncodedRange {
  readonly from: number;
  to: number;
  readonly schema: WrittenSchema;
  readonly writer: ByteWriter;
}

/** Each range fits into one object, unless a single batch is larger. */
export async function* encodeRanges(entries: AsyncIterable<LogEntry>): AsyncGenerator<EncodedRange> {
  let range: EncodedRange | undefined;
  let bytes = 0;
  for await (const { offset, body, schema } of entries) {
    const size = LENGTH_BYTES + body.length;
    if (range?.schema.fingerprint !== schema.fingerprint || bytes + size > OBJECT_BYTES) {
      if (range !== undefined) yield range;
      range = { from: offset, to: offset, schema, writer: new ByteWriter() };
      bytes = 0;
    }
    range.writer.counted(body);
    range.to = offset;
    bytes += size;
  }
  if (range !== undefined) yield range;
}

export async function writeRange(upload: Upload, { from, to, schema, writer }: EncodedRange): Promise<BatchRange> {
  const content = writer.since(0);
  const range = { from, to, schema: schema.fingerprint, ...(await writeBlob(upload, content)) };
  if (range.bytes < MERGED_BYTES) unmerged.set(range, content);
  return range;
}

export function* decodeRange(
  { from, to }: BatchRange,
  content: Uint8Array,
  schema: WrittenSchema,
): Generator<LogEntry> {
  const reader = new ByteReader(content);
  for (let offset = from; offset <= to; offset++) yield { offset, body: reader.counted(), schema };
}

/** A merge is due at `rangesMax` ranges, or once it would fill half an object: longer merges delay new batches. */
export function isMergeDue({ recent }: BackupState, rangesMax: number): boolean {
  return recent.length >= rangesMax || bytesOf(recent.filter(({ bytes }) => bytes < MERGED_BYTES)) >= OBJECT_BYTES / 2;
}

/** Moves the recent ranges to the catalog. Merges small ones with each other, and with the catalog's last range. */
export async function mergeRecent(upload: Upload, state: BackupState): Promise<BackupState> {
  const { chain, recent } = state;
  const ranges = chain.ranges.slice(0, -1);
  for (const group of groupsToMerge([...chain.ranges.slice(-1), ...recent]))
    ranges.push(group.length === 1 ? group[0]! : await merge(upload, group));
  for (const range of recent) unmerged.delete(range);
  return { ...state, chain: { ...chain, ranges }, recent: [] };
}

function groupsToMerge(ranges: readonly BatchRange[]): readonly (readonly BatchRange[])[] {
  const groups: BatchRange[][] = [];
  for (const range of ranges) {
    const group = groups.at(-1) ?? [];
    const members = [...group, range];
    const canMerge = members.every(({ bytes, schema }) => bytes < MERGED_BYTES && schema === range.schema);
    if (group.length > 0 && canMerge && bytesOf(members) <= OBJECT_BYTES) group.push(range);
    else groups.push([range]);
  }
  return groups;
}

async function merge(upload: Upload, group: readonly BatchRange[]): Promise<BatchRange> {
  const contents = await requestEach(
    group,
    async (range) => unmerged.get(range) ?? (await readBlob(upload.store, range)),
  );
  return { ...group[0]!, to: group.at(-1)!.to, ...(await writeBlob(upload, concatBytes(contents))) };
}

export function bytesOf(blobs: readonly { readonly bytes: number }[]): number {
  return blobs.reduce((sum, { bytes }) => sum + bytes, 0);
}
