import { messageOf } from '../../../platform/error-message.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { HashChain, type EntryRef } from '../segments/hash-chain.js';
import { checkAccess } from '../files/file-errors.js';
import type { Frame } from '../../../log/format/frame.js';
import type { Host } from '../host/host.js';
import { checkHeader } from '../recovery/crash-recovery.js';
import { readSegmentHeader } from '../segments/segment-header.js';
import { SegmentError } from '../segments/segment-reader.js';
import { Segment } from '../segments/segment.js';
import { restOfSegment, type SegmentRest } from './segment-rest.js';
import { scanSnapshot } from './snapshot-scan.js';
import { unrestorableFrames } from './stored-frames.js';
import { salvageEntries, scanToEnd } from '../recovery/torn-write.js';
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
  readonly rest?: SegmentRest | undefined;
}

/** Verifies a segment. Returns undefined if the file was removed meanwhile. */
export async function inspectSegment(
  host: Host,
  dir: string,
  base: number,
  name: string,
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
    // The scan reports bytes that cannot be read.
    const all = head.isPacked === true ? await readRange(file, 0, bytes).catch(() => undefined) : undefined;
    if (all !== undefined) unrestorable = await unrestorableFrames(host, head, all);
    // A scan that ends at such a frame always fails: at an earlier fault, or because it ends within a block.
    if (unrestorable.length > 0) await segment.scan(file, unrestorable[0]!.at, host.digest);
    await scanToEnd(file, segment, host.digest);
    const { size, last } = segment;
    const report = { ...about, bytes: size, entries: last.offset - base + 1, wholeBytes: size };
    return { report, part: { segment }, last };
  } catch (error) {
    const dependents = unrestorable.map(({ offset }) => offset);
    const fault = withDependents(reportedFault(error), dependents);
    if (segment === undefined) return { report: { ...about, bytes, entries: 0, wholeBytes: 0, fault } };
    const last = new HashChain(segment.last, host.digest);
    // If the rest cannot be read, no entry can be salvaged.
    const tail = await readRange(file, segment.size, unrestorable[0]?.at ?? bytes).catch(() => new Uint8Array(0));
    const { block } = salvageEntries(tail, last, segment.header.syncMarker);
    const report = { ...about, bytes, entries: last.offset - base + 1, wholeBytes: segment.size, fault };
    const part = { segment, salvaged: block };
    const all = await readRange(file, 0, bytes).catch(() => new Uint8Array(0));
    const rest = await restOfSegment(host, segment.header, all, Math.max(last.offset, dependents.at(-1) ?? 0));
    return { report: dependents.length === 0 ? report : { ...report, dependents }, part, last, rest };
  } finally {
    await file.close();
  }
}

function withDependents(fault: NonNullable<FileReport['fault']>, offsets: readonly number[]): typeof fault {
  if (offsets.length === 0) return fault;
  const firsts = offsets.filter((offset, i) => offsets[i - 1] !== offset - 1);
  const lasts = offsets.filter((offset, i) => offsets[i + 1] !== offset + 1);
  const ranges = firsts.map((first, i) => (first === lasts[i] ? first : `${first} to ${lasts[i]}`)).join(', ');
  return { ...fault, message: `${fault.message}. These batches depend on a damaged row: ${ranges}` };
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
