import { messageOf } from '../../../platform/error-message.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { HashChain, type EntryRef } from '../segments/hash-chain.js';
import { checkAccess } from '../files/file-errors.js';
import type { Host } from '../host/host.js';
import { checkHeader } from '../recovery/crash-recovery.js';
import { readSegmentHeader } from '../segments/segment-header.js';
import { SegmentError } from '../segments/segment-reader.js';
import { Segment } from '../segments/segment.js';
import { scanSnapshot } from './snapshot-scan.js';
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
  /** True for a snapshot whose rows were not verified, because it has a newer format or another codec. */
  readonly isChecksumOnly?: true;
}

/** The valid part of a segment. */
export interface IntactSegment {
  readonly segment: Segment;
  /** The complete entries of an incomplete block at its end, as a block of their own. */
  readonly salvaged?: Uint8Array;
}

/** Verifies a segment; also returns its newest valid entry. Returns undefined if the file was removed meanwhile. */
export async function inspectSegment(
  host: Host,
  dir: string,
  base: number,
  name: string,
): Promise<{ readonly report: FileReport; readonly part?: IntactSegment; readonly last?: EntryRef } | undefined> {
  const file = await openIfExists(host.disk, `${dir}/${name}`);
  if (file === undefined) return undefined;
  const about = { kind: 'segment', file: name, offset: base } as const;
  let bytes = 0;
  let segment: Segment | undefined;
  try {
    bytes = await file.size();
    const head = await readSegmentHeader(file, bytes);
    checkHeader(head, base, undefined);
    segment = new Segment(head);
    await scanToEnd(file, segment, host.digest);
    const { size, last } = segment;
    const report = { ...about, bytes: size, entries: last.offset - base + 1, wholeBytes: size };
    return { report, part: { segment }, last };
  } catch (error) {
    const fault = reportedFault(error);
    if (segment === undefined) return { report: { ...about, bytes, entries: 0, wholeBytes: 0, fault } };
    const last = new HashChain(segment.last, host.digest);
    // If the rest cannot be read, no entry can be salvaged.
    const rest = await readRange(file, segment.size, bytes).catch(() => new Uint8Array(0));
    const { block } = salvageEntries(rest, last, segment.header.syncMarker);
    const report = { ...about, bytes, entries: last.offset - base + 1, wholeBytes: segment.size, fault };
    return { report, part: { segment, salvaged: block }, last };
  } finally {
    await file.close();
  }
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
