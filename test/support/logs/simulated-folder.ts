import type { FileLogPlan } from '../../../src/entries/log-file.js';
import { openPeople } from './backups.js';
import { SimulatedDisk } from './simulated-disk.js';
import { SimulatedHost } from './simulated-host.js';

/** The folder `log` of a store of people, on a simulated disk. */
export class SimulatedFolder {
  constructor(
    readonly disk = new SimulatedDisk(),
    readonly host = new SimulatedHost(),
  ) {}

  /** Its segments have a few batches each. */
  get log(): FileLogPlan {
    return this.host.plan(this.disk, { segmentBytes: 3000 });
  }

  open(options?: Parameters<typeof openPeople>[1]): ReturnType<typeof openPeople> {
    return this.host.fireTimersUntil(openPeople(this.log, options));
  }

  /** The folder as a new process finds it. */
  copy(disk = this.disk.copy()): SimulatedFolder {
    this.host.kill();
    return new SimulatedFolder(disk, this.host);
  }

  paths(prefix: string): readonly string[] {
    return this.disk.paths.filter((path) => path.startsWith(`log/${prefix}`));
  }

  /** @param at negative to count from the end */
  flip(path: string, at = -40): void {
    const bytes = this.disk.bytesOf(path).slice();
    bytes[at < 0 ? bytes.length + at : at]! ^= 1;
    this.disk.replaceFile(path, bytes);
  }

  /** The bytes of all batches. */
  async batches(): Promise<readonly string[]> {
    const log = await this.log.follow();
    const batches: string[] = [];
    for await (const { body } of log.read(log.floor)) batches.push(Buffer.from(body).toString('hex'));
    await log.close();
    return batches;
  }

  /** Runs work on copies, with a fault at each call of the disk in turn. Yields what the next process can find. */
  async *interrupted(fault: 'crash' | 'EIO' | 'ENOSPC', work: (folder: SimulatedFolder) => Promise<unknown>) {
    const whole = this.copy();
    await work(whole);
    for (const [at, call] of whole.disk.calls.entries()) {
      // A crash before a read leaves the same as one after it.
      if (fault !== 'EIO' && /^(?:read|size|list) |^open .*(?<!tmp)$/.test(call)) continue;
      const folder = this.copy();
      const { disk } = folder;
      disk.faults = (number) => (number === at ? fault : undefined);
      await this.host.fireTimersUntil(work(folder)).catch(() => undefined);
      if (fault === 'crash')
        for (let names = 0; names <= disk.unsynced.names; names++)
          yield this.copy(disk.afterCrash({ names, bytes: 0 }));
      yield this.copy(disk.afterKill());
    }
  }
}
