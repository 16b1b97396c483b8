// A byte log in memory that can be reopened, with injected faults.
import type { LogPlan } from '../../../src/entries/index.js';
import type { ByteLog, LogEntry, LogStart, SnapshotStore, WrittenSchema } from '../../../src/entries/log.js';
import { json, MemoirError, type ByteCodec } from '../../../src/entries/index.js';
import { concat } from '../async/async-iterables.js';

/** A fault of the next write: it is refused, or its outcome is unknown while its data is stored or lost. */
export type WriteFault = 'refused' | 'stored' | 'lost';

/** The storage of a log, which remains when the log is closed. */
export class MemoryMedium {
  readonly entries: LogEntry[] = [];
  readonly snapshots = new Map<number, Uint8Array>();
  /** The number of entries in each append. */
  readonly groups: number[] = [];
  floor = 1;
  /** A fault of the next reset. */
  resetFault: WriteFault | undefined;
  lineage = 'a'.repeat(32);
  fault: WriteFault | undefined;
  /** Appends and resets wait for this promise. */
  gate: Promise<void> | undefined;
  /** Whether a reset waits for `gate`. */
  isResetBlocked = false;
  isOpen = false;
  /** Makes the open log report that a sync failed after it acknowledged the appends. */
  failSync: () => void = () => {};

  /** Blocks appends and resets until the returned function is called. */
  blockWrites(): () => void {
    let unblock = (): void => {};
    this.gate = new Promise((resolve) => {
      unblock = () => {
        this.gate = undefined;
        resolve();
      };
    });
    return unblock;
  }

  plan(options: Partial<LogPlan> = {}, codec: ByteCodec = json): LogPlan {
    return { codec, ...options, open: () => Promise.resolve(new MemoryByteLog(this)) };
  }
}

class MemoryByteLog implements ByteLog {
  readonly caps = { bodyBytesMax: 1 << 20, durability: 'memory' } as const;
  readonly #medium: MemoryMedium;
  readonly shelf: SnapshotStore;
  #failed = false;
  /** Whether acknowledged entries may be lost. */
  #lost = false;
  #tell: (error: MemoirError) => void = () => {};

  constructor(medium: MemoryMedium) {
    if (medium.isOpen) throw new MemoirError('LogLocked', 'it is open');
    medium.isOpen = true;
    this.#medium = medium;
    this.shelf = snapshotStoreOf(medium);
    medium.failSync = () => {
      this.#failed = true;
      this.#lost = true;
      this.#tell(new MemoirError('OutcomeUnknown', 'a later sync failed'));
    };
  }

  get lineage(): string {
    return this.#medium.lineage;
  }

  get floor(): number {
    return this.#medium.floor;
  }

  get head(): number {
    return this.#medium.floor + this.#medium.entries.length - 1;
  }

  async append(bodies: readonly Uint8Array[], schema: WrittenSchema): Promise<void> {
    const medium = this.#medium;
    await medium.gate;
    await Promise.resolve();
    if (this.#failed) throw new MemoirError('LogRefused', 'it has failed');
    const { fault } = medium;
    medium.fault = undefined;
    this.#failed = fault !== undefined;
    if (fault === 'refused') throw new MemoirError('LogRefused', 'the disk is full');
    if (fault !== 'lost') {
      for (const body of bodies) medium.entries.push({ offset: this.head + 1, body: body.slice(), schema });
      medium.groups.push(bodies.length);
    }
    if (fault !== undefined) throw new MemoirError('OutcomeUnknown', 'the sync failed');
  }

  async begin({ lineage, offset, snapshot }: LogStart): Promise<void> {
    const medium = this.#medium;
    const bytes = await concat(snapshot);
    medium.isResetBlocked = medium.gate !== undefined;
    await medium.gate;
    medium.isResetBlocked = false;
    if (this.#failed) throw new MemoirError('LogRefused', 'it has failed');
    const { resetFault: fault } = medium;
    medium.resetFault = undefined;
    if (fault === 'refused') throw new MemoirError('LogRefused', 'the disk is full');
    if (fault !== 'lost') {
      medium.entries.length = 0;
      medium.snapshots.clear();
      medium.snapshots.set(offset, bytes);
      medium.floor = offset + 1;
      medium.lineage = lineage;
    }
    this.#failed = fault !== undefined;
    if (fault !== undefined) throw new MemoirError('OutcomeUnknown', 'the sync failed');
  }

  async *read(from: number, to = this.head): AsyncGenerator<LogEntry> {
    await Promise.resolve();
    for (let offset = from; offset <= to; offset++) {
      const entry = this.#medium.entries[offset - this.#medium.floor];
      if (entry === undefined) throw new Error(`the log has no entry ${offset}`);
      yield entry;
    }
  }

  async compact(before: number): Promise<void> {
    await Promise.resolve();
    const count = Math.max(0, Math.min(before, this.head + 1) - this.#medium.floor);
    this.#medium.entries.splice(0, count);
    this.#medium.floor += count;
  }

  onFailure(tell: (error: MemoirError) => void): void {
    this.#tell = tell;
  }

  async close(): Promise<void> {
    await Promise.resolve();
    this.#medium.isOpen = false;
    if (this.#lost) throw new MemoirError('LogRefused', 'it has failed');
  }
}

function snapshotStoreOf({ snapshots }: MemoryMedium): SnapshotStore {
  return {
    list: () => Promise.resolve([...snapshots.keys()].sort((a, b) => b - a)),
    open: (offset) => Promise.resolve(snapshots.get(offset)!),
    async save(offset, chunks) {
      snapshots.set(offset, await concat(chunks));
    },
    prune(before, keep) {
      const old = [...snapshots.keys()].sort((a, b) => b - a).slice(keep);
      for (const offset of old) if (offset < before) snapshots.delete(offset);
      return Promise.resolve();
    },
    setAside(offset) {
      snapshots.delete(offset);
      return Promise.resolve();
    },
    dropAfter(offset) {
      for (const saved of Array.from(snapshots.keys())) if (saved > offset) snapshots.delete(saved);
      return Promise.resolve();
    },
  };
}
