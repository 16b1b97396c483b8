import type { Digest } from '../../../log/format/frame.js';
import type { Disk } from './disk.js';

/** The process that has a log open for writing. */
export interface Owner {
  readonly pid: number;
  /** The host name. */
  readonly host: string;
  /** Identifies the boot of the machine. */
  readonly boot?: string;
  /**
   * When the process started, in the units of the operating system. Distinguishes it from a later process with the same
   * pid.
   */
  readonly start?: string;
  /** The start time as `ps` prints it, on a system without /proc. */
  readonly psStart?: string;
  /** The namespace of its process id. In another container, the same id means another process. */
  readonly pidNamespace?: string;
  /** The worker thread; 0 is the main thread. */
  readonly thread?: number;
}

/** Everything that the file log uses of its environment. Replace it to simulate one. */
export interface Host {
  readonly disk: Disk;
  readonly me: Owner;
  /**
   * Whether the owner's process is still running; undefined if its process id does not tell.
   *
   * @param isQuick true to return undefined rather than do slow work, such as starting another program
   */
  isAlive(owner: Owner, isQuick?: boolean): Promise<boolean | undefined>;
  /** A unique id of 32 hexadecimal digits. */
  token(): string;
  readonly digest: Digest;
  /** Calls `then` after `ms` milliseconds; returns a function that cancels it. */
  after(ms: number, then: () => void): () => void;
  /** Calls `then` repeatedly, without keeping the process alive; returns a function that stops it. */
  every?(ms: number, then: () => void): () => void;
  /** Yields to the event loop. */
  pause(): Promise<void>;
  /**
   * Calls `changed` when the folder may have changed, as far as the system reports it; returns a function that stops
   * watching.
   */
  watch(dir: string, changed: () => void): () => void;
}
