import { messageOf } from '../../../platform/error-message.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { SYNC_BYTES } from '../../../codecs/bytes/avro-container.js';
import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { HashChain, type EntryRef } from '../segments/hash-chain.js';
import { checkAccess } from '../files/file-errors.js';
import type { Frame } from '../../../log/format/frame.js';
import type { DiskFile } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { checkHeader } from '../recovery/crash-recovery.js';
import { isFreeSpace } from '../segments/free-space.js';
import { readSegmentHeader, type SegmentHeader } from '../segments/segment-header.js';
import { SegmentError } from '../segments/segment-reader.js';
import { Segment } from '../segments/segment.js';
import { restOfSegment, runsOf, type SegmentRest } from './segment-rest.js';
import { scanSnapshot } from './snapshot-scan.js';
import { framesFound, unrestorableFrames } from './stored-frames.js';
import { isUnfinishedAppend, salvageEntries, scanToEnd } from '../recovery/torn-write.js';
import { openIfExists, readRange, readIfExists } from '../files/atomic-write.js';

/** The state of one file of a log. */
export interface FileReport {
  readonly kind: 'segment' | 'snapshot';
  readonly file: string;
  /** The size in bytes, not counting space that is reserved for further entries. */
  readonly bytes: number;
  /** The offset of the snapshot, or of the first entry of the segment. */
  readonly offset: number;
  /** The number of valid entries of a segment, or blocks of a snapshot, before the first fault. */
  readonly entries: number;
  /** The number of valid bytes before the first fault. */
  readonly wholeBytes: number;
  /** The first fault. */
  readonly fault?: { readonly byte: number; readonly message: string };
  /** The batches of a segment whose own bytes are damaged or missing. Both offsets of a range are inclusive. */
  readonly damaged?: readonly { readonly from: number; readonly to: number }[];
  /** The batches of a segment that are intact, but are stored as edits of a row that is damaged. */
  readonly dependents?: readonly number[];
  /** True for a snapshot whose rows were not verified, because it has a newer format or another codec. */
  readonly isChecksumOnly?: true;
}

/** The valid part of a segment. */
export interface IntactSegment {
  readonly segment: Segment;
  /** The complete entries of an incomplete block at its end, as a block of their own. */
  readonly salvaged?: Uint8Array;
  /** Set if the segment has no file yet, because it is the rest of a damaged one. */
  readonly rewritten?: SegmentRest['rewritten'];
}

interface InspectedSegment {
  readonly report: FileReport;
  readonly part?: IntactSegment;
  /** The newest valid entry of `part`. */
  readonly last?: EntryRef;
  /** The runs of intact entries after the fault that a log could continue from, oldest first. */
  readonly rests?: readonly SegmentRest[];
  /** True if the fault can be an append that is running or was interrupted. */
  readonly isUnfinished?: boolean;
}

/** What the other files of a folder say about a segment. */
interface SegmentContext {
  /** The last entry that the segment should have, if that is known. */
  readonly end?: number | undefined;
  readonly snapshots?: readonly number[];
}

/** Verifies a segment. Returns undefined if the file was removed meanwhile. */
export async function inspectSegment(
  host: Host,
  dir: string,
  base: number,
  name: string,
  context: SegmentContext = {},
): Promise<InspectedSegment | undefined> {
  const file = await openIfExists(host.disk, `${dir}/${name}`);
  if (file === undefined) return undefined;
  const about = { kind: 'segment', file: name, offset: base } as const;
  let bytes = 0;
  let segment: Segment | undefined;
  let unrestorable: readonly Frame[] = [];
  try {
    bytes = await file.size();
    const head = await readSegmentHeader(file, bytes);
    checkHeader(head, base, undefined);
    segment = new Segment(head);
    unrestorable = await findUnrestorable(host, file, head, bytes);
    // One read can see a patch without its base, if a running writer appends both meanwhile.
    if (unrestorable.length > 0) unrestorable = await findUnrestorable(host, file, head, bytes);
    // A scan that ends at such a frame always fails: at an earlier fault, or because it ends within a block.
    if (unrestorable.length > 0) await segment.scan(file, unrestorable[0]!.at, host.digest);
    await scanToEnd(file, segment, host.digest);
    const { size, last } = segment;
    const report = { ...about, bytes: size, entries: last.offset - base + 1, wholeBytes: size };
    return { report, part: { segment }, last };
  } catch (error) {
    if (segment !== undefined)
      return await inspectFault(host, file, { about, bytes, segment, unrestorable, error }, context);
    const damaged = gapsIn([base - 1, (context.end ?? 0) + 1]);
    return { report: withAffected({ ...about, bytes, entries: 0, wholeBytes: 0 }, error, damaged, []) };
  } finally {
    await file.close();
  }
}

async function findUnrestorable(host: Host, file: DiskFile, header: SegmentHeader, size: number) {
  // The scan reports bytes that cannot be read.
  const all = header.isPacked === true ? await readRange(file, 0, size).catch(() => undefined) : undefined;
  return all === undefined ? [] : await unrestorableFrames(host, header, all);
}

/** A segment whose scan has failed. */
interface FaultySegment {
  readonly about: Pick<FileReport, 'kind' | 'file' | 'offset'>;
  readonly bytes: number;
  /** Its blocks before the fault. */
  readonly segment: Segment;
  readonly unrestorable: readonly Frame[];
  readonly error: unknown;
}

/** Finds out which entries a fault affects, and which others can be kept. */
async function inspectFault(
  host: Host,
  file: DiskFile,
  { about, bytes, segment, unrestorable, error }: FaultySegment,
  { end, snapshots = [] }: SegmentContext,
): Promise<InspectedSegment> {
  const { header, size } = segment;
  // If the rest cannot be read, no entry can be salvaged.
  const read = (from: number) => readRange(file, from, Math.max(from, bytes)).catch(() => new Uint8Array(0));
  const tail = await read(size);
  const all = await read(0);
  const last = new HashChain(segment.last, host.digest);
  const restorable = tail.subarray(0, (unrestorable[0]?.at ?? Infinity) - size);
  const { block, at } = salvageEntries(restorable, last, header.syncMarker);
  const dependents = new Set(unrestorable.map(({ offset }) => offset));
  const later = [...framesFound(header, all)].filter(({ offset }) => offset > last.offset);
  const endsWithMarker = tail.length - at <= SYNC_BYTES || isFreeSpace(tail, at + SYNC_BYTES);
  const newest = end ?? later.at(-1)?.offset ?? last.offset + Number(!endsWithMarker);
  const damaged = gapsIn([last.offset, ...later.map(({ offset }) => offset), newest + 1]);
  const valid = { ...about, bytes, entries: last.offset - segment.base + 1, wholeBytes: size };
  const rests: SegmentRest[] = [];
  const usable = later.filter(({ offset }) => !dependents.has(offset));
  const runs = runsOf(host, all, usable);
  for (const run of runs) {
    const reaches = (offset: number): boolean => offset >= run[0]!.offset - 1 && offset <= run.at(-1)!.offset;
    const isUseful = run === runs.at(-1) || [last.offset, ...snapshots].some(reaches);
    // An interrupted repair may have written the run to the next file already.
    if (isUseful && run[0]!.offset <= (end ?? Infinity)) rests.push(await restOfSegment(host, header, all, run));
  }
  // A running writer may have completed the append since the scan.
  const isCompleted = block.length > 0 && equalBytes(block, tail.subarray(0, block.length));
  const wasRead = error instanceof SegmentError && error.cause === undefined;
  const isUnfinished = wasRead && (isCompleted || isUnfinishedAppend(tail, segment, host.digest));
  const report = withAffected(valid, error, damaged, [...dependents]);
  return { report, part: { segment, salvaged: block }, last, rests, isUnfinished };
}

type Ranges = NonNullable<FileReport['damaged']>;

/** The offsets that an ascending list lacks. */
function gapsIn(offsets: readonly number[]): Ranges {
  const between = offsets.slice(1).map((offset, i) => ({ from: offsets[i]! + 1, to: offset - 1 }));
  return between.filter(({ from, to }) => from <= to);
}

/** Adds a fault to a report, with a message that names the batches which it affects. */
function withAffected(report: FileReport, error: unknown, damaged: Ranges, dependents: readonly number[]): FileReport {
  const { byte, message } = reportedFault(error);
  const firsts = dependents.filter((offset, i) => dependents[i - 1] !== offset - 1);
  const lasts = dependents.filter((offset, i) => dependents[i + 1] !== offset + 1);
  const ranges = firsts.map((from, i) => ({ from, to: lasts[i]! }));
  const sentences = [
    message,
    ...(damaged.length > 0 ? [`These batches are damaged: ${rangesText(damaged)}`] : []),
    ...(ranges.length > 0 ? [`These batches depend on a damaged row: ${rangesText(ranges)}`] : []),
  ];
  const fault = { byte, message: sentences.join('. ') };
  return { ...report, fault, ...(damaged.length > 0 && { damaged }), ...(dependents.length > 0 && { dependents }) };
}

function rangesText(ranges: Ranges): string {
  return ranges.map(({ from, to }) => (from === to ? from : `${from} to ${to}`)).join(', ');
}

/** Rows of a snapshot decoded before yielding to the event loop: a few milliseconds. */
const ROWS_PER_SLICE = 1024;

/** Verifies a snapshot; decodes its rows if its codec is in `codecs`. Returns undefined if the file was removed. */
export async function inspectSnapshot(
  host: Host,
  dir: string,
  offset: number,
  name: string,
  codecs: readonly ByteCodec[],
): Promise<FileReport | undefined> {
  const about = { kind: 'snapshot', file: name, offset } as const;
  try {
    const bytes = await readIfExists(host.disk, `${dir}/${name}`);
    if (bytes === undefined) return undefined;
    const { fault, ...whole } = await runInSlices(host, scanSnapshot(bytes, offset, codecs));
    const { length } = bytes;
    return {
      ...about,
      bytes: length,
      ...whole,
      ...(fault !== undefined && { fault: { byte: whole.wholeBytes, message: fault } }),
    };
  } catch (error) {
    checkAccess(`${dir}/${name}`, error);
    return { ...about, bytes: 0, entries: 0, wholeBytes: 0, fault: reportedFault(error) };
  }
}

/** Runs work on the rows of a snapshot, which yields after each, and lets the event loop continue now and then. */
export async function runInSlices<A>(host: Host, work: Generator<undefined, A>): Promise<A> {
  let step = work.next();
  for (let steps = 1; !step.done; step = work.next()) if (steps++ % ROWS_PER_SLICE === 0) await host.pause();
  return step.value;
}

/** The message of an error, and the position if it is known. */
export function reportedFault(error: unknown): { readonly byte: number; readonly message: string } {
  const message = error instanceof ValueError ? error.message : messageOf(error);
  return { byte: error instanceof SegmentError ? error.byte : 0, message };
}
