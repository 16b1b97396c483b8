// Three releases of a state machine, and the ways of a node to convert and to read one.
import * as t from 'io-ts';

import { avro } from '../../../src/entries/avro.js';
import { commandOn } from '../../../src/entries/commands.js';
import { table } from '../../../src/entries/index.js';
import { buildFsm } from '../../../src/fsm/create-fsm.js';
import type { AnyFsmOptions } from '../../../src/fsm/fsm-options.js';
import type { SnapshotBytes } from '../../../src/fsm/folder/folder-types.js';
import type { Hosting } from '../../../src/fsm/plan-machine.js';
import type { ReplicatedFsm } from '../../../src/fsm/replicated-fsm.js';
import { platform } from '../../../src/platform/platform.js';
import type { SimulatedDisk } from '../logs/simulated-disk.js';
import { orders, totals } from '../stores/order-projections.js';
import { bytesOf } from './row-machine.js';

export const hosting: Hosting = { isActive: true, propose: () => Promise.resolve(), wait: platform.wait };

const Order = t.strict({ id: t.string, customer: t.string, cents: t.Int });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const command = commandOn({ orders });
const commands = {
  put: command(Order, (tx, order) => void tx.orders.put(order)),
  remove: command(t.string, (tx, id) => tx.orders.getOrThrow(id).cents + Number(tx.orders.delete(id))),
};

export const machineOptions = (options: object): AnyFsmOptions =>
  ({ tables: { orders }, commands, lineage: 'cluster', ...options }) as unknown as AnyFsmOptions;

/** The third one multiplies the cents of stored orders by this. */
export const FACTOR = 10;

export const RELEASES = [
  { tables: { orders, drafts: notes } },
  { tables: { orders, notes }, projections: [totals()], codec: avro },
  {
    projections: [totals(2, 2)],
    codec: avro,
    migrate: { orders: { 2: (order: { cents: number }) => ({ ...order, cents: order.cents * FACTOR }) } },
  },
].map(machineOptions) as [AnyFsmOptions, AnyFsmOptions, AnyFsmOptions];

export function putOrder(fsm: ReplicatedFsm, index: number, id: string, customer = 'ada') {
  return fsm.apply({ index, term: 1, data: fsm.encode('put', { id, customer, cents: index }, { at: index }) });
}

export async function snapshotOf(fsm: ReplicatedFsm): Promise<SnapshotBytes> {
  return { lineage: fsm.store.lineage, offset: fsm.store.head, bytes: await bytesOf(fsm) };
}

/** A machine in memory with the state of another one under other definitions. */
export async function converted(fsm: ReplicatedFsm, options: AnyFsmOptions): Promise<ReplicatedFsm> {
  const next = buildFsm(options, hosting);
  await next.restore(await bytesOf(fsm));
  return next;
}

/** The rows of a table in a view. */
export function rowsIn(view: object, name: string): readonly Readonly<Record<string, unknown>>[] {
  return [...(view as Record<string, { scan(): Iterable<Record<string, unknown>> }>)[name]!.scan()];
}

/** The files that have a text in their bytes. */
export function filesWith(disk: SimulatedDisk, text: string): readonly string[] {
  return disk.paths.filter((path) => Buffer.from(disk.bytesOf(path)).includes(text));
}
