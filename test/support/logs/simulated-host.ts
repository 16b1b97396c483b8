import { fileLog, type Disk, type FileLogOptions, type FileLogPlan, type Host } from '../../../src/entries/log-file.js';
import { windowsDisk, type Sleep } from '../../../src/storage/file/host/windows-disk.js';
import type { SimulatedDisk } from './simulated-disk.js';

const sleep: Sleep = { later: () => new Promise((resolve) => setImmediate(resolve)), now: () => undefined };

/** The host of a simulated log: its processes, tokens and timers. Timers fire only when the test says so. */
export class SimulatedHost {
  #process = 1;
  #tokens = 0;
  readonly #timers = new Map<number, () => void>();
  readonly #heartbeats = new Set<() => void>();

  /** Kills the current process, and starts another. */
  kill(): void {
    this.#process++;
    this.#timers.clear();
    this.#heartbeats.clear();
  }

  fireHeartbeats(): void {
    for (const heartbeat of this.#heartbeats) heartbeat();
  }

  fireTimers(): void {
    const timers = [...this.#timers.values()];
    this.#timers.clear();
    for (const timer of timers) timer();
  }

  /** Fires timers until a promise is settled. Opening a folder with an unreadable lock file waits for them. */
  async fireTimersUntil<A>(settled: Promise<A>): Promise<A> {
    const fire = (): void => {
      firing = setImmediate(fire);
      this.fireTimers();
    };
    let firing = setImmediate(fire);
    try {
      return await settled;
    } finally {
      clearImmediate(firing);
    }
  }

  plan(disk: Disk, options: Partial<FileLogOptions> = {}): FileLogPlan {
    const host = { ...this.#parts(), disk: this.diskOf(disk) };
    return fileLog({ dir: 'log', segmentBytes: 600, ...options, host });
  }

  /** A disk as the host of its system uses it. */
  diskOf(disk: Disk): Disk {
    return (disk as Partial<SimulatedDisk>).system === 'windows' ? windowsDisk(disk, sleep) : disk;
  }

  #parts(): Partial<Host> {
    const me = { pid: this.#process, host: 'simulated' };
    return {
      me,
      isAlive: ({ pid }) => Promise.resolve(pid === this.#process),
      token: () => (++this.#tokens).toString(16).padStart(32, '0'),
      after: (_, then) => {
        const id = ++this.#tokens;
        this.#timers.set(id, then);
        return () => this.#timers.delete(id);
      },
      every: (_, then) => {
        this.#heartbeats.add(then);
        return () => this.#heartbeats.delete(then);
      },
      watch: () => () => undefined,
    };
  }
}
