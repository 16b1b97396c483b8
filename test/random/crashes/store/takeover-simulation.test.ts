import * as t from 'io-ts';
import { effects, MemoirError, openStore, table, type DurableStore, type Keep } from 'memoir';
import type { FileLogOptions } from 'memoir/log/file';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { platform } from '../../../../src/platform/platform.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedProcess } from '../../../support/logs/simulated-process.js';
import { packAllUpdates } from '../../../support/logs/small-thresholds.js';
import { testSeeds } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { readNamed } from '../../../support/stores/named-reader.js';

beforeEach(packAllUpdates);

// A store commits transactions while a standby follows it. Then a sync fails, or not, and the store is closed or
// killed. The oracle is a cold open of a copy of the disk: the standby's store must have the same rows, past, ids,
// consumers and effects. So must a cold open after a power cut that follows the takeover.

type Fsync = NonNullable<FileLogOptions['fsync']>;

const POLICIES: readonly Fsync[] = ['always', { everyMs: 5 }, 'never'];
/** `npm run test:long -- crash` simulates more of them. */
const FOLDERS = process.env['MEMOIR_LIVES'] === undefined ? 5 : 100;
const TAKEOVERS = 3;

const items = table(t.strict({ id: t.number, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
const events = { Changed: t.strict({ n: t.number }) };
type Store = DurableStore<typeof tables, typeof events>;

interface Settings {
  readonly log: Partial<FileLogOptions>;
  readonly keep: Keep;
}

/** A process with a store. Its effect waits until the state after opening has been recorded. */
class Program {
  readonly process: SimulatedProcess;
  readonly opened: Promise<Store>;
  isWarm = false;
  /** While this is true, a standby does not notice a free lock. */
  isHeldBack = true;
  readonly #delivered: string[] = [];
  #effectResumed = Promise.resolve();
  #resumeEffect = (): void => undefined;

  constructor(disk: SimulatedDisk, { log, keep }: Settings, isStandby = false) {
    this.process = new SimulatedProcess(disk);
    this.pauseEffect();
    const mails = effects({
      name: 'mails',
      events,
      retry: { when: () => false },
      on: {
        Changed: async ({ data }, { key }) => {
          await this.#effectResumed;
          this.#delivered.push(`${key} ${data.n}`);
          if (data.n % 7 === 0) throw new Error('no such address');
        },
      },
    });
    const plan = this.process.plan(log);
    this.opened = openStore({
      tables,
      events,
      effects: [mails],
      environment: 'test',
      keep,
      retain: 'all',
      log: { ...plan, isLocked: async () => this.isHeldBack || (await plan.isLocked!()) },
      standby: isStandby && { onChange: ({ isWarm }) => (this.isWarm = isWarm) },
      // The simulation makes disks and effects fail.
      onError: () => undefined,
    });
  }

  pauseEffect(): void {
    this.#effectResumed = new Promise((resolve) => (this.#resumeEffect = resolve));
  }

  /** Records the state, runs the effects that are due, and repeats the transactions with these ids. */
  async observe(ids: readonly string[]) {
    const store = await this.opened;
    store.check();
    const offsets = Array.from({ length: store.head }, (_, i) => i + 1);
    const state = {
      rows: [...store.now().items.scan('byN')],
      consumers: store.consumers().map(({ name, offset, status }) => ({ name, offset, status })),
      batches: await Array.fromAsync(offsets, (offset) => store.batch(offset)),
      past: await Array.fromAsync(
        offsets.filter((offset) => offset % 5 === 0),
        (offset) => rowsAt(store, offset),
      ),
    };
    this.#resumeEffect();
    await store.effects.idle();
    const parked = store.effects.parked('mails').map(({ key }) => key);
    const results = await Promise.all(ids.map((id) => store.transact((tx) => tx.nextId('repeated'), { id })));
    const repeated = results.map((result) => result.repeated === true && result.offset);
    const { result: nextId } = await store.transact((tx) => tx.nextId('n'));
    return { ...state, delivered: this.#delivered.toSorted(), parked: parked.toSorted(), repeated, nextId };
  }

  async end(): Promise<void> {
    await this.process.kill();
    this.#resumeEffect();
    await (await this.opened).close().catch(() => undefined);
  }
}

async function rowsAt(store: Store, offset: number): Promise<readonly unknown[]> {
  using view = await store.asOf(offset);
  return [...view.items.scan()];
}

class Takeovers {
  readonly counts = { warm: 0, failedSyncs: 0, delivered: 0, consumers: 0 };
  readonly #disk = new SimulatedDisk();
  readonly #random: TestRandom;
  readonly #settings: Settings;
  readonly #ids: string[] = [];

  constructor(seed: number, fsync: Fsync) {
    const random = new TestRandom(seed);
    const snapshotEvery = { batches: random.pick([12, 1000]) };
    const log = { fsync, segmentBytes: random.pick([4000, 100_000]), snapshotEvery };
    this.#random = random;
    this.#settings = { log, keep: random.pick([{ batches: 0 }, { batches: 7 }, 'all'] as const) };
  }

  async run(): Promise<void> {
    let writer = new Program(this.#disk, this.#settings);
    await writer.observe([]);
    for (let i = 0; i < TAKEOVERS; i++) {
      const standby = new Program(this.#disk, this.#settings, true);
      await this.#write(writer, 4);
      while (!standby.isWarm) await Promise.race([platform.pause(), standby.opened]);
      await this.#write(writer, this.#random.below(6));
      await this.#stop(writer);
      await this.#takeOver(standby);
      writer = standby;
    }
    await writer.end();
  }

  async #write(writer: Program, steps: number): Promise<void> {
    const random = this.#random;
    const store = await writer.opened;
    for (let step = 0; step < steps; step++) {
      await Promise.all(Array.from({ length: 1 + random.below(3) }, () => this.#transact(store)));
      if (random.bool(0.5)) await platform.pause();
      if (random.bool(0.3)) writer.process.fireTimers();
      if (random.bool(0.2)) await this.#consume(store);
    }
  }

  async #transact(store: Store): Promise<number> {
    const key = this.#random.below(8);
    const isDeleted = this.#random.bool(0.2);
    const id = `t${this.#ids.length}`;
    this.#ids.push(id);
    const { offset } = await store.transact(
      (tx) => {
        const n = tx.nextId('n');
        if (isDeleted) tx.items.delete(key);
        else tx.items.put({ id: key, n });
        tx.emit('Changed', { n });
      },
      { id },
    );
    return offset;
  }

  /** Adds a named consumer that reads a new transaction. It would get no message for the batch of an effect. */
  async #consume(store: Store): Promise<void> {
    const from = await this.#transact(store);
    const reader = readNamed(store, { name: `export-${from}`, from });
    await reader.next();
    reader.finish();
  }

  async #stop(writer: Program): Promise<void> {
    const random = this.#random;
    const store = await writer.opened;
    const disk = this.#disk;
    if (random.bool(0.7))
      disk.faults = (_, name, path) => (name === 'sync' && /log-\d+\.avro$/.test(path) ? 'EIO' : undefined);
    disk.hasLostWrites = false;
    const isKilled = random.bool(0.5);
    // Leaves deliveries for the next process.
    if (isKilled) writer.pauseEffect();
    const last = await Promise.allSettled([this.#transact(store), this.#transact(store)]);
    for (const result of last) if (result.status === 'rejected') expect(result.reason).toBeInstanceOf(MemoirError);
    writer.process.fireTimers();
    if (!isKilled) await store.close().catch(() => undefined);
    await writer.end();
    disk.faults = () => undefined;
    this.counts.failedSyncs += Number(disk.hasLostWrites);
  }

  async #takeOver(standby: Program): Promise<void> {
    const ids = this.#ids.slice(-8);
    const expected = await this.#openCold(this.#disk.copy(), ids);
    standby.isHeldBack = false;
    await standby.opened;
    const afterPowerCut = this.#disk.afterCrash({ names: 0, bytes: 0 });
    expect(await standby.observe(ids), 'the store differs after the takeover').toEqual(expected);
    expect(await this.#openCold(afterPowerCut, ids), 'the store differs after the power cut').toEqual(expected);
    this.counts.warm += Number(standby.isWarm);
    this.counts.delivered += expected.delivered.length;
    this.counts.consumers += expected.consumers.length;
  }

  async #openCold(disk: SimulatedDisk, ids: readonly string[]): ReturnType<Program['observe']> {
    const program = new Program(disk, this.#settings);
    const observed = await program.observe(ids);
    await program.end();
    return observed;
  }
}

beforeEach(() => {
  // A standby polls in every turn of the event loop.
  const { wait, pause } = platform;
  const spy = vi.spyOn(platform, 'wait').mockImplementation((ms, signal) => (ms <= 100 ? pause() : wait(ms, signal)));
  onTestFinished(() => spy.mockRestore());
});

describe.each(POLICIES.map((fsync) => ({ fsync })))('with fsync: $fsync', ({ fsync }) => {
  it.each(testSeeds)(
    'a store equals a cold open after a failed sync and a takeover, and after a power cut, seed %i',
    async (seed) => {
      const all: Takeovers['counts'][] = [];
      for (let i = 0; i < FOLDERS; i++) {
        const takeovers = new Takeovers(seed + i * 7919, fsync);
        await takeovers.run().catch((cause: unknown) => {
          throw new Error(`folder ${i} of seed ${seed}: ${(cause as Error).message}`, { cause });
        });
        all.push(takeovers.counts);
      }
      expect(all.reduce((sum, { warm }) => sum + warm, 0)).toBeGreaterThan(FOLDERS * (TAKEOVERS - 1));
      for (const name of ['failedSyncs', 'delivered', 'consumers'] as const)
        expect(Math.max(...all.map((counts) => counts[name])), name).toBeGreaterThan(0);
    },
    240_000 + FOLDERS * 2000,
  );
});
