import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { NO_DIGEST } from '../../../log/format/frame.js';
import type { LogFiles } from '../recovery/log-reset.js';
import type { EntryRef } from '../segments/hash-chain.js';
import { reportedFault, inspectSegment, inspectSnapshot, type FileReport, type IntactSegment } from './file-report.js';
import type { Host } from '../host/host.js';
import { checkHeader } from '../recovery/crash-recovery.js';
import { parseDigest } from '../segments/segment-header.js';
import type { Segment } from '../segments/segment.js';

// A valid range is a sequence of segments, each of which continues the previous one by its header and hash chain. A
// damaged entry ends a range, and another may begin after it, also in the same segment. A log can continue from such a
// later range if a snapshot holds the state before it or within it, or from a snapshot alone. Of all ranges, the one
// that reaches the newest entry is kept.

/** A part of a log that it can continue from. */
export interface ValidRange {
  readonly segments: readonly IntactSegment[];
  readonly floor: number;
  /** The newest entry, or the one before the range if that is empty. */
  readonly last: EntryRef;
}

/** The result of verifying all files of a log. */
export interface Inspection {
  /** Segments, then snapshots, oldest first. */
  readonly reports: readonly FileReport[];
  /** Oldest first. In a log without a fault, the first one is the whole log. */
  readonly ranges: readonly [ValidRange, ...ValidRange[]];
  /** The offsets of the valid snapshots. */
  readonly snapshots: readonly number[];
  /** True if the newest segment ends with an append that is running or was interrupted. */
  readonly isUnfinished: boolean;
}

/** Verifies all files of a log, and continues after faults. @param head the last entry, if the log was closed */
export async function inspectFiles(
  host: Host,
  dir: string,
  { start, segments, snapshots }: LogFiles,
  codecs: readonly ByteCodec[],
  head?: number,
): Promise<Inspection> {
  let reports: FileReport[] = [];
  let growing: [GrowingRange, ...GrowingRange[]] = [{ parts: [], last: start }];
  let isBroken = false;
  let isUnfinished = false;
  const offsets = snapshots.map(([offset]) => offset);
  for (const [i, [base, name]] of segments.entries()) {
    const next = segments[i + 1]?.[0];
    const context = { end: next === undefined ? head : next - 1, snapshots: offsets };
    const found = await inspectSegment(host, dir, base, name, context);
    if (found === undefined) {
      // A running writer removes the oldest files first, so those before are gone as well.
      reports = [];
      growing = [{ parts: [], last: undefined }];
      isBroken = false;
      continue;
    }
    const discontinuity = found.part && faultBetween(growing.at(-1)!, found.part.segment);
    // A segment that follows a fault cannot continue the range, so do not report that gap as a second fault.
    const fault: FileReport['fault'] = (isBroken ? undefined : discontinuity) ?? found.report.fault;
    reports.push({ ...found.report, ...(fault !== undefined && { fault }) });
    if (discontinuity !== undefined || found.part === undefined) growing.push({ parts: [], last: undefined });
    if (found.part !== undefined) extend(growing.at(-1)!, found.part, found.last!);
    for (const rest of found.rests ?? []) addRest(growing, rest);
    isUnfinished = found.isUnfinished === true && discontinuity === undefined;
    isBroken = fault !== undefined;
  }
  for (const [offset, name] of snapshots) {
    const report = await inspectSnapshot(host, dir, offset, name, codecs);
    if (report !== undefined) reports.push(report);
  }
  const valid = reports.flatMap(({ kind, fault, offset }) =>
    kind === 'snapshot' && fault === undefined ? offset : [],
  );
  const [first, ...others] = growing;
  const nonEmpty = others.filter(({ parts }) => parts.length > 0);
  return { reports, ranges: [rangeOf(first), ...nonEmpty.map(rangeOf)], snapshots: valid, isUnfinished };
}

/** Among the ranges from which a store can be opened, picks the one with the newest entry. Ties go to the longest. */
export function newestRange({ ranges, snapshots }: Inspection, token: string): ValidRange {
  const snapshotsOnly = snapshots.map((offset): ValidRange => ({
    segments: [],
    floor: offset + 1,
    last: { offset, digest: parseDigest(token) },
  }));
  const usable = [...ranges, ...snapshotsOnly].filter((range) => hasState(range, snapshots));
  usable.sort((a, b) => b.last.offset - a.last.offset || a.floor - b.floor);
  return usable[0] ?? ranges[0];
}

/** Whether a store can be opened from a range: it begins with the first entry, or a snapshot has the state before. */
export function hasState({ floor, last }: ValidRange, snapshots: readonly number[]): boolean {
  return floor === 1 || snapshots.some((offset) => offset >= floor - 1 && offset <= last.offset);
}

interface GrowingRange {
  readonly parts: IntactSegment[];
  /** Undefined if any segment can begin the range. */
  last: EntryRef | undefined;
}

function extend(range: GrowingRange, part: IntactSegment, last: EntryRef): void {
  range.parts.push(part);
  range.last = last;
}

/** Damage between two entries, as in a sync marker, does not end a range. */
function addRest(ranges: GrowingRange[], rest: IntactSegment): void {
  if (faultBetween(ranges.at(-1)!, rest.segment) !== undefined) ranges.push({ parts: [], last: undefined });
  const range = ranges.at(-1)!;
  // If no entry precedes the damage, the rest replaces the file.
  if (range.parts.at(-1)?.segment.name === rest.segment.name) range.parts.pop();
  extend(range, rest, rest.segment.last);
}

function rangeOf({ parts, last = { offset: 0, digest: NO_DIGEST } }: GrowingRange): ValidRange {
  return { segments: parts, floor: parts[0]?.segment.base ?? last.offset + 1, last };
}

/** The fault if a segment does not continue a range. */
function faultBetween({ last }: GrowingRange, { header, base }: Segment): FileReport['fault'] {
  try {
    checkHeader(header, base, last);
    return undefined;
  } catch (error) {
    return reportedFault(error);
  }
}
