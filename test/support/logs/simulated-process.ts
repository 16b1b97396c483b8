import { fileLog, type Disk, type FileLogOptions, type FileLogPlan, type Host } from '../../../src/entries/log-file.js';
import { forwardingDisk } from '../../../src/storage/file/host/disk.js';
import { MachineDown } from './simulated-disk.js';

/** The disk of each running process, by its id. A copy of the disk is another machine, where it does not run. */
const running = new Map<number, Disk>();
let pids = 0;

/** One of several processes that use a simulated disk at the same time. Its timers fire only in `fireTimers`. */
export class SimulatedProcess {
  readonly #pid = ++pids;
  readonly #disk: Disk;
  readonly #timers = new Set<() => void>();

  constructor(disk: Disk) {
    running.set(this.#pid, disk);
    this.#disk = disk;
  }

  plan(options: Partial<FileLogOptions>): FileLogPlan {
    const host: Partial<Host> = {
      disk: this.#untilKilled(forwardingDisk(this.#disk)),
      me: { pid: this.#pid, host: 'simulated' },
      isAlive: ({ pid }) => Promise.resolve(running.get(pid) === this.#disk),
      after: (_, then) => {
        this.#timers.add(then);
        return () => this.#timers.delete(then);
      },
      every: () => () => undefined,
      watch: () => () => undefined,
    };
    return fileLog({ dir: 'log', ...options, host });
  }

  fireTimers(): void {
    const timers = [...this.#timers];
    this.#timers.clear();
    for (const timer of timers) timer();
  }

  /** Makes all further calls of the disk fail. Resolves when those in progress have ended. */
  async kill(): Promise<void> {
    running.delete(this.#pid);
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Wraps a disk or a file, and the files that it opens. */
  #untilKilled<A extends object>(target: A, isSync = false): A {
    const wrap = (name: string, member: unknown): unknown => {
      if (name === 'blocking') return this.#untilKilled(member as object, true);
      if (typeof member !== 'function' || name === 'exists') return member;
      return (...given: unknown[]): unknown => {
        if (!running.has(this.#pid)) {
          if (isSync) throw new MachineDown();
          return Promise.reject(new MachineDown());
        }
        const result = (member as (...given: unknown[]) => unknown)(...given);
        if (name !== 'open') return result;
        if (isSync) return this.#untilKilled(result as object, true);
        return (result as Promise<object>).then((file) => this.#untilKilled(file));
      };
    };
    return Object.fromEntries(Object.entries(target).map(([name, member]) => [name, wrap(name, member)])) as A;
  }
}
