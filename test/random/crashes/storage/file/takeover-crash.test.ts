import { describe, expect, it } from 'vitest';

import type { FileLogOptions } from '../../../../../src/entries/log-file.js';
import type { ByteLog } from '../../../../../src/log/byte-log.js';
import { bodiesAfter, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { bodiesOf, LogStandby } from '../../../../support/logs/log-standby.js';
import { SimulatedDisk, type DiskFault } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { testSeeds } from '../../../../support/random/random-seed.js';
import { TestRandom } from '../../../../support/random/test-random.js';

// A writer appends until its disk fails, while a standby reads the page cache at random moments, also in the middle of
// appends. The writer closes or is killed, and the standby takes over. Its recovery can fail, too. After some of these
// takeovers, the power is cut. Then
// - a standby that `matches` has read exactly the entries of the log,
// - a takeover keeps what a cold open would keep,
// - everything that the log had after a takeover is on the disk, whatever the policy is.

type Fsync = NonNullable<FileLogOptions['fsync']>;

const POLICIES: readonly Fsync[] = ['always', { everyMs: 5 }, 'never'];
/** `npm run test:long -- crash` simulates more of them. */
const FOLDERS = process.env['MEMOIR_ROUNDS'] === undefined ? 80 : 1000;
const SEGMENT = /log-\d+\.avro$/;

/** Lets other processes run before each change of a segment. */
class InterleavedDisk extends SimulatedDisk {
  beforeChange = (): Promise<void> => Promise.resolve();
  /** Simulates a recovery that skips blocks: writes of bytes that the page cache already has are dropped. */
  skipsRewrites = false;

  constructor(readonly writesThrough: boolean) {
    super();
  }

  override async open(path: string, how: 'read' | 'change' | 'create', writeThrough = false) {
    const file = await super.open(path, how, writeThrough && this.writesThrough);
    if (how !== 'change' || !SEGMENT.test(path)) return file;
    const write = async (bytes: Uint8Array, at: number): Promise<number> => {
      await this.beforeChange();
      const isSkipped = this.skipsRewrites && bytes.every((byte, i) => this.bytesOf(path)[at + i] === byte);
      return isSkipped ? bytes.length : await file.write(bytes, at);
    };
    const truncate = (size: number) => this.beforeChange().then(() => file.truncate(size));
    return { ...file, write, truncate, sync: () => this.beforeChange().then(() => file.sync()) };
  }
}

class Takeovers {
  readonly disk: InterleavedDisk;
  readonly counts = { warm: 0, failedSyncs: 0 };
  readonly #host = new SimulatedHost();
  readonly #random: TestRandom;
  readonly #options: Partial<FileLogOptions>;
  #appends = 0;

  constructor(seed: number, fsync: Fsync) {
    this.#random = new TestRandom(seed);
    this.disk = new InterleavedDisk(this.#random.bool(0.6));
    this.#options = { fsync, segmentBytes: this.#random.pick([1500, 100_000]) };
  }

  get #plan() {
    return this.#host.plan(this.disk, this.#options);
  }

  async run(): Promise<void> {
    const random = this.#random;
    let log = await this.#plan.open();
    let durable: readonly string[] = [];
    for (let left = 1 + random.below(3); left > 0; left--) {
      const standby = await LogStandby.start(this.#plan);
      this.disk.beforeChange = () => (random.bool(0.6) ? standby.catchUp() : Promise.resolve());
      await this.#writeUntilFailure(log);
      if (random.bool(0.3)) await log.close().catch(() => undefined);
      if (random.bool(0.7)) await standby.catchUp();
      this.#host.kill();
      if (random.bool(0.3)) await this.#runOtherProcess(standby);
      this.disk.beforeChange = () => Promise.resolve();
      this.disk.faults = () => undefined;
      log = await this.#takeOver(standby);
      durable = await bodiesOf(log);
    }
    if (random.bool(0.5)) await this.#append(log);
    if (log.caps.durability === 'fsync') durable = await bodiesOf(log);
    this.counts.failedSyncs += Number(this.disk.hasLostWrites);
    const found = await this.#openCold(this.disk.afterCrash({ names: 0, bytes: 0 }));
    expect(found.slice(0, durable.length), 'entries are lost').toEqual(durable);
  }

  async #writeUntilFailure(log: ByteLog): Promise<void> {
    const random = this.#random;
    const healthy = random.below(14);
    try {
      for (let count = 0; count < healthy + 4; count++) {
        if (count === healthy) this.#breakDisk();
        await this.#append(log);
        if (random.bool(0.3)) await this.#runBackgroundSync();
        // With the policy `never`, only a new segment or closing causes a sync.
        if (random.bool(0.1)) await log.recordSchema!(schemaOf('a'));
      }
    } catch (error) {
      expect(['LogRefused', 'OutcomeUnknown']).toContain((error as { readonly code?: string }).code);
    }
  }

  async #runBackgroundSync(): Promise<void> {
    this.#host.fireTimers();
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Makes the syncs or the writes of segments fail from now on. */
  #breakDisk(): void {
    const faults: readonly (readonly [string, DiskFault])[] = [
      ['sync', 'EIO'],
      ['sync', 'EIO'],
      ['write', 'ENOSPC'],
    ];
    const [method, fault] = this.#random.pick(faults);
    this.disk.faults = (_, name, path) => (name === method && SEGMENT.test(path) ? fault : undefined);
  }

  /** Another process gets the lock first. It fails in its recovery, or appends other entries at the same offsets. */
  async #runOtherProcess(standby: LogStandby): Promise<void> {
    if (this.#random.bool(0.5)) this.disk.faults = () => undefined;
    if (this.#random.bool(0.5)) this.disk.beforeChange = () => Promise.resolve();
    const log = await this.#plan.open(standby.source).catch(() => undefined);
    if (log !== undefined) await this.#append(log).catch(() => undefined);
    this.#host.kill();
  }

  async #takeOver(standby: LogStandby): Promise<ByteLog> {
    const cold = await this.#openCold(this.disk.copy());
    const { log, isWarm } = await standby.takeOver(this.#plan);
    expect(await bodiesOf(log), 'a cold open has other entries').toEqual(cold);
    if (isWarm) expect(standby.bodies, 'the standby has other entries').toEqual(cold);
    this.counts.warm += Number(isWarm);
    return log;
  }

  async #openCold(disk: SimulatedDisk): Promise<string[]> {
    this.#host.kill();
    const log = await this.#host.plan(disk, this.#options).open();
    const bodies = await bodiesOf(log);
    await log.close();
    return bodies;
  }

  /** Entries differ in content, but hardly in size, so that one can take the exact place of another. */
  #append(log: ByteLog): Promise<void> {
    const text = String(++this.#appends).padStart(4);
    return log.append(bodiesAfter(log.head, this.#random.pick([1, 1, 1, 4]), text), schemaOf('a'));
  }
}

async function simulate(seed: number, fsync: Fsync, skipsRewrites = false): Promise<Takeovers['counts']> {
  const total = { warm: 0, failedSyncs: 0 };
  for (let i = 0; i < FOLDERS; i++) {
    const takeovers = new Takeovers(seed + i * 7919, fsync);
    takeovers.disk.skipsRewrites = skipsRewrites;
    await takeovers.run().catch((cause: unknown) => {
      throw new Error(`folder ${i} of seed ${seed}: ${(cause as Error).message}`, { cause });
    });
    total.warm += takeovers.counts.warm;
    total.failedSyncs += takeovers.counts.failedSyncs;
  }
  return total;
}

describe.each(POLICIES.map((fsync) => ({ fsync })))('with fsync: $fsync', ({ fsync }) => {
  it.each(testSeeds)('a failed sync, a takeover and a power cut lose no entry, seed %i', async (seed) => {
    const { warm, failedSyncs } = await simulate(seed, fsync);
    expect(warm).toBeGreaterThan(FOLDERS);
    expect(failedSyncs).toBeGreaterThan(FOLDERS / 5);
  });

  it('the simulation detects a takeover that skips blocks which were not synced', async () => {
    await expect(simulate(1, fsync, true)).rejects.toThrow(/entries are lost|`repair`/);
  });
});
