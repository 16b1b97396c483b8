import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { readAt, table } from '../../../../src/entries/index.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { testCluster, type TestNode } from '../../../support/state-machines/nodes.js';
import { orders, totals } from '../../../support/stores/order-projections.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 6);
const STEPS = 40;

const Order = t.strict({ id: t.string, customer: t.string, cents: t.Int });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const command = commandOn({ orders });
const commands = {
  put: command(Order, (tx, order) => void tx.orders.put(order)),
  remove: command(t.string, (tx, id) => void tx.orders.delete(id)),
};

/** The third release multiplies the cents of stored orders by this. */
const FACTOR = 10;

const RELEASES = [
  { tables: { orders } },
  { tables: { orders, notes }, projections: [totals()], codec: avro },
  {
    tables: { orders, notes },
    projections: [totals(2, 2)],
    codec: avro,
    migrate: { orders: { 2: (order: { cents: number }) => ({ ...order, cents: order.cents * FACTOR }) } },
  },
];

type Orders = readonly { readonly id: string; readonly customer: string; readonly cents: number }[];

const ordersIn = (view: object): Orders => [...(Reflect.get(view, 'orders') as { scan(): Orders }).scan()];

/** A node with a folder, beside a list of the states that it must have had. */
class Run {
  readonly #random: TestRandom;
  readonly #test = testCluster();
  readonly #host = new SimulatedHost();
  #disk = new SimulatedDisk();
  #release = 0;
  #node!: TestNode;
  /** The orders by offset, as the current release reads them. */
  #states: Orders[] = [[]];
  /** The last batch that is deleted. */
  #deleted = 0;

  constructor(seed: number) {
    this.#random = new TestRandom(seed);
  }

  async open(): Promise<void> {
    const log = this.#host.plan(this.#disk, { segmentBytes: 6000, snapshotEvery: { batches: 15 } });
    const options = { ...RELEASES[this.#release]!, commands, keep: { batches: 4 }, log };
    this.#node = await this.#host.fireTimersUntil(this.#test.open('a', options));
    await this.#node.waitForRelease();
    await this.#node.deleteHistory(this.#deleted);
  }

  async step(): Promise<void> {
    const choice = this.#random.below(20);
    if (choice < 10) await this.#write();
    else if (choice < 13) await this.close().then(() => this.open());
    else if (choice < 16) await this.#crash();
    else if (choice < 18) await this.#delete();
    else if (this.#release < 2) await this.#deploy();
    await this.#check();
  }

  async #write(): Promise<void> {
    const random = this.#random;
    for (let left = random.below(12); left >= 0; left--) {
      const cents = this.#states.length;
      // The name is searched for in the files, where a short one could match the bytes of a checksum.
      const customer = `<customer number ${cents}>`;
      const order = { id: `o${random.below(6)}`, customer: random.bool(0.5) ? 'ada' : customer, cents };
      const isPut = random.bool(0.8);
      const { offset } = await (isPut ? this.#node.run('put', order) : this.#node.run('remove', order.id));
      const others = this.#states.at(-1)!.filter(({ id }) => id !== order.id);
      this.#skipTo(offset - 1);
      this.#states.push([...others, ...(isPut ? [order] : [])].sort((a, b) => a.id.localeCompare(b.id)));
    }
  }

  /** The batches that the node appends by itself change no orders. */
  #skipTo(offset: number): void {
    expect(offset, 'no batch is lost').toBeGreaterThanOrEqual(this.#states.length - 1);
    while (this.#states.length <= offset) this.#states.push(this.#states.at(-1)!);
  }

  /** The disk goes down at some call of a deletion, which the next start repeats, or of the closing. */
  async #crash(): Promise<void> {
    const random = this.#random;
    const disk = this.#disk;
    let left = random.below(40);
    const isDown = Promise.withResolvers<void>();
    disk.faults = () => {
      if (left-- > 0) return undefined;
      isDown.resolve();
      return 'crash';
    };
    await Promise.race([random.bool(0.5) ? this.close() : this.#delete(), isDown.promise]);
    left = 0;
    await this.close().catch(() => undefined);
    const { names, bytes } = disk.unsynced;
    this.#disk = disk.afterCrash({ names: random.below(names + 1), bytes: random.below(bytes + 1) });
    this.#host.kill();
    this.#test.errors.length = 0;
    await this.open();
  }

  async #delete(): Promise<void> {
    const disk = this.#disk;
    const last = (this.#deleted = this.#random.between(this.#deleted, this.#states.length));
    await this.#node.deleteHistory(last);
    const customersIn = (states: readonly Orders[]) => new Set(states.flat().map(({ customer }) => customer));
    const gone = customersIn(this.#states).difference(customersIn(this.#states.slice(last)));
    gone.delete('ada');
    for (const customer of gone)
      expect(disk.paths.filter((path) => Buffer.from(disk.bytesOf(path)).includes(customer))).toEqual([]);
  }

  async #deploy(): Promise<void> {
    await this.close();
    if (++this.#release === 2)
      this.#states = this.#states.map((all) => all.map((one) => ({ ...one, cents: one.cents * FACTOR })));
    await this.open();
  }

  async #check(): Promise<void> {
    const { store } = this.#node;
    this.#skipTo(store.head);
    expect(store.retainedFrom).toBe(this.#deleted + 1);
    expect(await this.#node.read(ordersIn)).toEqual(this.#states.at(-1));
    const offsets = [1, 2, 3].map(() => this.#random.between(this.#deleted, store.head + 1));
    for (const offset of offsets.slice(1)) expect(await readAt(store, offset, ordersIn)).toEqual(this.#states[offset]);
    using view = await store.asOf(offsets[0]!);
    expect(ordersIn(view)).toEqual(this.#states[offsets[0]!]);
    expect(this.#test.errors).toEqual([]);
  }

  close(): Promise<void> {
    return this.#node.close();
  }
}

it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
  'a node keeps its state and its past through crashes, deploys and deletions: seed %i',
  async (seed) => {
    const run = new Run(seed);
    await run.open();
    for (let step = 0; step < STEPS; step++) await run.step();
    await run.close();
  },
);
