import { expect, it } from 'vitest';

import { readAt } from '../../../../src/entries/index.js';
import type { Entry } from '../../../../src/entries/fsm.js';
import { buildFsm } from '../../../../src/fsm/create-fsm.js';
import type { FolderMachine } from '../../../../src/fsm/folder/folder-types.js';
import { newestSnapshot, openMachine, saveConverted } from '../../../../src/fsm/folder/machine-folder.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import {
  converted,
  FACTOR,
  filesWith,
  hosting,
  RELEASES,
  rowsIn,
  snapshotOf,
} from '../../../support/state-machines/folder-machine.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 6);
const STEPS = 40;

/** What the machine in memory had after a batch. */
interface State {
  readonly entry?: Entry;
  readonly index: number;
  readonly release: number;
  readonly orders: ReturnType<typeof rowsIn>;
  readonly totals: ReturnType<typeof rowsIn> | undefined;
}

/** A machine with a folder beside one in memory. */
class Run {
  readonly #random: TestRandom;
  readonly #host = new SimulatedHost();
  #disk = new SimulatedDisk();
  #release = 0;
  #model = buildFsm(RELEASES[0], hosting);
  #machine!: FolderMachine;
  /** By offset. */
  readonly #states: State[] = [this.#state()];
  #deletedBefore = 1;
  #errors: unknown[] = [];

  constructor(seed: number) {
    this.#random = new TestRandom(seed);
  }

  get #log() {
    return this.#host.plan(this.#disk, { segmentBytes: 6000, snapshotEvery: { batches: 15 } });
  }

  #state(entry?: Entry): State {
    const view = this.#model.store.now();
    const totals = this.#release === 0 ? undefined : rowsIn(view, 'totals');
    const { appliedIndex: index } = this.#model;
    return { ...(entry && { entry }), index, release: this.#release, orders: rowsIn(view, 'orders'), totals };
  }

  async open(): Promise<void> {
    const errors: unknown[] = (this.#errors = []);
    const onError = (error: unknown) => void errors.push(error);
    const options = { ...RELEASES[this.#release]!, keep: { batches: 4 }, projectionPast: 'recorded', onError } as const;
    this.#machine = await this.#host.fireTimersUntil(openMachine(options, hosting, { log: this.#log }));
    const { fsm } = this.#machine;
    for (const { entry } of this.#states.slice(fsm.store.head + 1)) fsm.apply(entry!);
    await this.#machine.deleteHistory(this.#deletedBefore);
  }

  async step(): Promise<void> {
    const choice = this.#random.below(20);
    if (choice < 9) this.#apply();
    else if (choice < 11) await this.#machine.flush();
    else if (choice < 13) await this.close().then(() => this.open());
    else if (choice < 16) await this.#crash();
    else if (choice < 18) await this.#delete();
    else if (this.#release < 2) await this.#convert();
    await this.#check();
  }

  #apply(): void {
    const random = this.#random;
    const model = this.#model;
    for (let left = random.below(12); left >= 0; left--) {
      const index = model.appliedIndex + random.between(1, 4);
      const id = `o${random.below(6)}`;
      const order = { id, customer: random.bool(0.5) ? 'ada' : `<${index}>`, cents: index };
      const data = random.bool(0.8) ? model.encode('put', order, { at: index }) : model.encode('remove', id, { at: 0 });
      const entry = { index, term: 1, data };
      expect(this.#machine.fsm.apply(entry)).toEqual(model.apply(entry));
      this.#states.push(this.#state(entry));
    }
  }

  /** The disk goes down at some call of a flush or a deletion, which the next start repeats. */
  async #crash(): Promise<void> {
    const random = this.#random;
    const disk = this.#disk;
    let left = random.below(40);
    disk.faults = () => (left-- <= 0 ? 'crash' : undefined);
    await (random.bool(0.5) ? this.#machine.flush() : this.#delete()).catch((error: unknown) => {
      if (!disk.isDown) throw error;
    });
    left = 0;
    await this.#machine.close().catch(() => undefined);
    const { names, bytes } = disk.unsynced;
    this.#disk = disk.afterCrash({ names: random.below(names + 1), bytes: random.below(bytes + 1) });
    this.#host.kill();
    await this.open();
  }

  async #delete(): Promise<void> {
    const before = (this.#deletedBefore = this.#random.between(this.#deletedBefore, this.#states.length + 1));
    await this.#machine.deleteHistory(before);
    const customersIn = (states: readonly State[]) =>
      new Set(states.flatMap(({ orders }) => orders.map(({ customer }) => customer as string)));
    const kept = customersIn(this.#states.slice(before - 1));
    for (const customer of customersIn(this.#states))
      if (customer !== 'ada' && !kept.has(customer)) expect(filesWith(this.#disk, customer)).toEqual([]);
  }

  async #convert(): Promise<void> {
    this.#model = await converted(this.#model, RELEASES[++this.#release]!);
    const snapshot = await snapshotOf(await converted(this.#machine.fsm, RELEASES[this.#release]!));
    await this.close();
    await saveConverted(this.#log, snapshot);
    expect(await newestSnapshot(this.#log)).toEqual(snapshot.bytes);
    this.#states.push(this.#state(this.#states.pop()!.entry));
    await this.open();
  }

  async #check(): Promise<void> {
    const { fsm } = this.#machine;
    const { store } = fsm;
    expect([store.lineage, store.head, store.retainedFrom]).toEqual([
      'cluster',
      this.#model.store.head,
      this.#deletedBefore,
    ]);
    expect([fsm.appliedIndex, fsm.stateHash()]).toEqual([this.#model.appliedIndex, this.#model.stateHash()]);
    for (let left = 3; left > 0; left--) {
      const offset = this.#random.between(store.retainedFrom - 1, store.head + 1);
      const { index, release, orders, totals } = this.#states[offset]!;
      if (offset >= store.retainedFrom) expect([fsm.indexOf(offset), fsm.offsetOf(index)]).toEqual([index, offset]);
      const read = async (name: string) =>
        left === 1 ? await rowsAt(name) : await readAt(store, offset, (view) => rowsIn(view, name));
      const rowsAt = async (name: string) => {
        using view = await store.asOf(offset);
        return rowsIn(view, name);
      };
      const factor = this.#release === 2 && release < 2 ? FACTOR : 1;
      expect(await read('orders')).toEqual(orders.map((one) => ({ ...one, cents: Number(one['cents']) * factor })));
      if (this.#release === 0 || offset === 0) continue;
      if (release === this.#release) expect(await read('totals')).toEqual(totals);
      else await expect(read('totals')).rejects.toMatchObject({ code: 'ProjectionStale' });
    }
    expect(this.#errors).toEqual([]);
  }

  close(): Promise<void> {
    return this.#machine.close();
  }
}

it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
  'a machine with a folder equals one in memory, through crashes, conversions and deletions: seed %i',
  async (seed) => {
    const run = new Run(seed);
    await run.open();
    for (let step = 0; step < STEPS; step++) await run.step();
    await run.close();
  },
);
