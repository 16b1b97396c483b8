import { isDeepStrictEqual } from 'node:util';

import { expect } from 'vitest';

import { readAt } from '../../../../src/entries/index.js';
import type { Model } from './model.js';
import type { AppNode, View, Line } from './releases.js';
import type { World } from './world.js';

/** The longest time for which the simulation schedules its own events, such as the next fault, in ms. */
const LAST_EVENT_MS = 24_000;

export const journalIn = (db: View): Line[] => [...db.journal.scan()];

const countsIn = (db: View): object => Object.fromEntries([...db.counters.scan()].map(({ key, n }) => [key, n]));

/** Stops the clients, and compares what they have seen with the state. */
export async function checkLineage(world: World): Promise<readonly Line[]> {
  const { model, cluster } = world;
  world.hasClients = false;
  await world.until('an end to all calls', () => model.calls.every(({ outcome }) => outcome !== undefined));
  // An entry whose outcome is unknown may be on its way.
  await world.pass(100);
  const [journal, counts] = await world.insist('a read', (node) =>
    node.read((db) => [journalIn(db), countsIn(db)] as const),
  );
  model.check(journal, cluster.now);
  expect(counts, 'the counters').toEqual(model.countsAfter(journal));
  const timers = model.callsIn(journal).filter(({ kind }) => kind === 'ring');
  await world.until('the effects of all timers', () => timers.every(({ id }) => world.rung.has(id)));
  const isPublished = () => journal.every(({ id }) => world.targets!.published.has(id));
  await world.until('all lines at the broker', () => !world.keepsHistory || isPublished());
  return journal;
}

/** Waits for each node to run, so that the next mishap cannot take the last copy of the history. */
async function checkHistories(world: World): Promise<void> {
  for (const name of world.keepsHistory ? world.cluster.names : []) {
    const node = () => world.cluster.node(name);
    await world.until(`a running ${name}`, () => node()?.status().state === 'running');
    if (world.keepsHistory)
      expect(node()!.store.retainedFrom, `the first batch of ${name}`).toBeLessThanOrEqual(world.floor);
  }
}

/** Call when no leases are left. */
async function checkCopy(world: World): Promise<void> {
  const counters = [...world.nodes[0]!.store.now().counters.scan()];
  const rows = new Map(counters.map((row) => [`counters ${row.key}`, { ...row }]));
  await world.until('a right copy', () => isDeepStrictEqual(structuredClone(world.targets!.copy), rows));
  // The positions are saved in batches of their own.
  await world.pass(1000);
  const { head } = world.nodes[0]!.store;
  await world.pass(600);
  if (world.keepsHistory) expect(world.nodes[0]!.store.head, 'an idle cluster is quiet').toBe(head);
  expect(world.targets!.copy, 'the copy').toEqual(rows);
}

/** Ends the faults, and checks that the cluster comes to rest with the state and the past of the model. */
export async function checkEnd(world: World): Promise<void> {
  const { cluster, model } = world;
  world.hasFaults = false;
  await cluster.settle();
  await world.pass(500);
  await world.insist('a command', (node) => node.run('lease', { id: 'last', ms: 100 }));
  const journal = await checkLineage(world);
  const isIdle = (node: AppNode) => node.store.now().leases.size === 0 && node.effects.due().length === 0;
  await world.until('no leases and no effects', () => world.all(isIdle));
  await world.until('the end of all streams', () => world.subscribers.every(({ next }) => next === journal.length));
  if (world.targets !== undefined) await checkCopy(world);
  await checkHistories(world);
  await cluster.settle();
  await world.pass(1);
  expect(new Set(world.nodes.map((node) => node.stateHash())).size, 'the hashes agree').toBe(1);
  model.check(journal, cluster.now);
  const sum = Object.values(model.countsAfter(journal)).reduce((a, b) => a + b, 0);
  for (const node of world.nodes) {
    expect(node.store.now().sums.get('all')?.n, 'the projection').toBe(sum);
    const { first, n } = node.store.now().recent.getOrThrow('all');
    expect(first + n, 'the pipeline').toBe(journal.length);
    expect(node.store.now().positions.size, 'the table of the upgrade').toBe(journal.length);
    expect(node.status()).toMatchObject({ state: 'running' });
    await world.finish('reads of the past', checkPast(node, model, journal));
  }
}

/** Closes all nodes together, with calls in flight. Also checks the nodes that have crashed or closed earlier. */
export async function checkClosing(world: World): Promise<void> {
  const { cluster, nodes, servers } = world;
  const calls = nodes.flatMap((node) => [node.run('lease', { id: 'closing', ms: 100 }), node.read(() => 0)]);
  const closed = Promise.all(nodes.map((node) => node.close()));
  await world.finish('closed nodes', Promise.all([closed, Promise.allSettled(calls)]));
  await world.until('the end of all runs', () => [...servers.values()].every(({ runs }) => runs === 0));
  for (const [name, { leaks }] of servers) expect(leaks, `what ${name} held after it had closed`).toEqual([]);
  // The stores' timers belong to no node, so they are checked together: a loop would keep scheduling events.
  await cluster.run(LAST_EVENT_MS);
  expect(await cluster['scheduler'].step(Infinity), 'the simulation has another event').toBe(false);
}

/** Compares the past of any node with the model, while faults go on. */
export async function checkSomePast(world: World): Promise<void> {
  await checkHistories(world);
  await world.insist('reads of the past', async (node) => {
    const journal = await node.read(journalIn);
    const { disk, hasWholeHistory } = world.servers.get(node.consensus.id)!;
    if (disk !== undefined && hasWholeHistory) expect(node.store.retainedFrom, 'the first batch').toBeLessThan(2);
    await checkPast(node, world.model, journal);
  });
}

/** Compares the states after the answered commands that a node retains with those of the model. */
async function checkPast(node: AppNode, model: Model, journal: readonly Line[]): Promise<void> {
  const { store } = node;
  for (const [position, call] of model.callsIn(journal).entries()) {
    if (position % 7 !== 0 || call.offset === undefined || call.offset < store.retainedFrom) continue;
    // A restore changes the distance between indexes and offsets.
    if (model.calls.includes(call)) expect(node.offsetOf(call.index!), 'the offset of an index').toBe(call.offset);
    const past = journal.slice(0, position + 1);
    const counts = model.countsAfter(past);
    const found = await readAt(store, call.offset, (db: View) => {
      const unconverted = [
        ...[...db.counters.scan()].filter(({ unit }) => unit !== 'piece'),
        ...[...db.leases.scan()].filter((lease) => 'holder' in lease),
      ];
      return [db.journal.size, countsIn(db), node.status().release > 1 ? unconverted : []];
    });
    expect(found, `the past of ${node.consensus.id} at index ${call.index}`).toEqual([past.length, counts, []]);
  }
}
