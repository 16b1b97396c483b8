import { MemoirError } from '../../platform/errors.js';
import type { ByteLog, StandbyLog } from '../../log/byte-log.js';
import { NO_DIGEST } from '../../log/format/frame.js';
import { isSameLog } from '../../log/lineage.js';
import { FileFollower, openFollower } from './file-log-follower.js';
import { FileLog } from './file-log-writer.js';
import type { Host } from './host/host.js';
import type { ShutdownMarker } from './recovery/shutdown-marker.js';
import type { VerifiedSegments } from './recovery/skipped-blocks.js';
import { isSameEntry } from './segments/hash-chain.js';
import type { Segment } from './segments/segment.js';

/** @throws `Damaged`, `FormatUnknown` */
export function standByFileLog(host: Host, dir: string): Promise<StandbyLog> {
  return openFollower(StandbyFollower, host, dir);
}

/** Undefined unless this is the standby of a folder. */
export function verifiedBy(standby: StandbyLog | undefined): VerifiedSegments | undefined {
  return standby instanceof StandbyFollower ? standby.verified : undefined;
}

/**
 * Unless it has diverged, all entries that it has read form one hash chain. So the digest of the last one identifies
 * them all, and distinguishes a removed entry from a new one at the same offset.
 */
class StandbyFollower extends FileFollower implements StandbyLog {
  hasDiverged = false;
  /** The end of the chain: the newest segment, which keeps growing, or the start of the log. */
  #end: Pick<Segment, 'last'> | undefined;

  get verified(): VerifiedSegments {
    return { erasure: this.erasure, segments: this.segments };
  }

  matches(log: ByteLog): boolean {
    if (this.hasDiverged || !(log instanceof FileLog) || this.head !== log.head) return false;
    return isSameEntry(this.#end!.last, log.last) && isSameLog(this.lineage, log.lineage);
  }

  override async look(): Promise<void> {
    try {
      await super.look();
    } catch (error) {
      if (error instanceof MemoirError && error.code === 'LineageChanged') this.hasDiverged = true;
      throw error;
    }
    this.#end ??= { last: { offset: 0, digest: NO_DIGEST } };
  }

  /** A follower continues after segments that were removed before it has read them, so the chain can have a gap. */
  protected override onSegment(segment: Segment): void {
    if (this.#end !== undefined && !isSameEntry(this.#end.last, segment.last)) this.hasDiverged = true;
    this.#end = segment;
  }

  protected override onReset(marker: ShutdownMarker): void {
    if (this.#end !== undefined) this.hasDiverged = true;
    this.#end = { last: marker };
  }

  /** Recovery makes the entries durable. A sync here would slow the writer, and could receive the writer's error. */
  protected override sync(): Promise<void> {
    return Promise.resolve();
  }
}
