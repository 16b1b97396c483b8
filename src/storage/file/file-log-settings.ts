import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { Host } from './host/host.js';
import type { LockWatcher } from './lock/lock-watcher.js';
import type { FsyncPolicy } from './segments/segment-header.js';

export interface FileLogSettings {
  readonly host: Host;
  readonly dir: string;
  readonly policy: FsyncPolicy;
  /** The interval between syncs when the policy is `timed`. */
  readonly everyMs: number;
  /** Whether appends may block the event loop, if that is faster. */
  readonly blockingWrites: boolean;
  /** The size at which a new segment is started. */
  readonly segmentBytes: number;
  /** The codecs that snapshots may be written with. */
  readonly codecs: readonly ByteCodec[];
  /** Whether the folder is a copy; undefined to detect that. */
  readonly isCopy: boolean | undefined;
  /** True to lock the folder even if another process has it open. */
  readonly takeOver: boolean;
  /** What a process that waits for the folder has seen of its lock. */
  readonly lockWatcher: LockWatcher;
  /** Set if a node opens the folder, with the lineage for an empty one. */
  readonly node?: { readonly lineage: string | undefined };
}
