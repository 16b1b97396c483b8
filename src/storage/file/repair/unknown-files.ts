// A header ends with its own hash. If that matches, a file that this version cannot read may be the intact work of a
// newer one, so a repair must not drop it.

import { isWritten, readHead } from '../../../codecs/bytes/avro-container.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { messageOf } from '../../../platform/error-message.js';
import { SNAPSHOT_FORMAT } from '../../../log/format/snapshot-layout.js';
import { readIfExists } from '../files/atomic-write.js';
import { checkAccess, damagedError } from '../files/file-errors.js';
import { segmentsIn, snapshotsIn } from '../files/file-names.js';
import type { Host } from '../host/host.js';
import { NewerFormatError, readSegmentHeader } from '../segments/segment-header.js';
import { runInSlices } from './file-report.js';
import { scanSnapshot } from './snapshot-scan.js';

/** @throws (rejects) `FormatUnknown` if this version cannot tell whether a segment or a snapshot is damaged */
export async function refuseUnknownFiles(host: Host, dir: string): Promise<void> {
  const names = await host.disk.list(dir);
  for (const [base, name] of segmentsIn(names)) await checkSegment(host, `${dir}/${name}`, base);
  for (const [offset, name] of snapshotsIn(names)) await checkSnapshot(host, `${dir}/${name}`, offset);
}

async function checkSegment({ disk }: Host, path: string, base: number): Promise<void> {
  const file = await disk.open(path, 'read');
  try {
    await readSegmentHeader(file, await file.size());
  } catch (error) {
    if (error instanceof NewerFormatError) throw damagedError(error, path, base);
  } finally {
    await file.close();
  }
}

async function checkSnapshot(host: Host, path: string, offset: number): Promise<void> {
  const bytes = await readIfExists(host.disk, path).catch((error: unknown) => checkAccess(path, error));
  if (bytes === undefined) return;
  const problem = unknownSnapshotFormat(bytes);
  if (problem === undefined) return;
  // A newer format is valid if its checksum matches. Otherwise refuse the repair: it may use another kind of checksum.
  const { fault } = await runInSlices(host, scanSnapshot(bytes, offset, []));
  if (fault !== undefined) throw damagedError(new NewerFormatError(problem), path, offset);
}

/** Describes the unknown format or Avro codec of a snapshot whose header is intact. */
export function unknownSnapshotFormat(bytes: Uint8Array): string | undefined {
  if (!isWritten(bytes)) return undefined;
  try {
    const format = Number(readHead(new ByteReader(bytes)).notes.get('memoir.format'));
    return format > SNAPSHOT_FORMAT ? `has format ${format}, which this version of memoir cannot verify` : undefined;
  } catch (error) {
    return messageOf(error);
  }
}
