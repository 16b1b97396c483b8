import { describe, expect, it } from 'vitest';

import { createFsm } from '../../../../src/entries/fsm.js';
import type { View } from '../../../../src/entries/index.js';
import { internalsOf, PAST } from '../../../../src/store/internals.js';
import {
  ADA,
  HER_ADDRESS,
  amountsAt,
  commands,
  NOT_RECOMPUTABLE,
  saleOf,
  sales,
  salesProjections,
  totalAt,
  type SalesTables,
} from '../../../support/projections/sales.js';
import { hashesOf, testCluster, type TestNode } from '../../../support/state-machines/nodes.js';

const IDS = ['n1', 'n2', 'n3'];
const online = (version: number) => ({ projections: salesProjections(version), rebuild: 'online' });
const boundariesOf = ({ store }: TestNode) => internalsOf(store)[PAST]!().boundaries();

/** Three nodes with folders, whose first release has sold for 1 and 20 cents. */
async function clusterWith(first: object) {
  const { open, errors } = testCluster({ hasFolders: true });
  const nodes: TestNode[] = [];
  const offsets: number[] = [];
  const releases: object[] = [];
  const leader = () => nodes.find((node) => node.status().id === node.status().leader)!;
  const start = (id: string) => open(id, { ...releases.at(-1), keep: { batches: 2 }, retain: 'all' });

  async function restart(): Promise<void> {
    for (const node of nodes.splice(0)) await node.close();
    for (const id of IDS) nodes.push(await start(id));
    for (const node of nodes) await node.waitForRelease();
  }
  async function install(definitions: object): Promise<void> {
    releases.push({ ...sales, commands, ...definitions, release: releases.length + 1 });
    await restart();
  }
  async function deploy(definitions: object): Promise<void> {
    await install(definitions);
    for (const node of nodes) await node.waitForRebuilds();
  }
  async function sell(cents: number): Promise<void> {
    offsets.push((await leader().run('sell', saleOf(cents))).offset);
  }
  /** Expects the totals after the last sales, and at the head. The nodes must agree, and raise no alarm. */
  async function expectPast(totals: readonly number[]): Promise<void> {
    expect((await hashesOf(...nodes)).size).toBe(1);
    for (const node of nodes) {
      await node.store.waitFor(node.store.head);
      const at = [...offsets.slice(-totals.length), node.store.head];
      expect(await amountsAt(node.store, at)).toEqual([...totals, totals.at(-1)]);
      expect(boundariesOf(node)).toEqual(boundariesOf(leader()));
    }
    expect(errors.filter(({ reason }) => reason !== 'NodeStale' && reason !== 'BackfillSkipped')).toEqual([]);
  }

  await install(first);
  for (const cents of [1, 20]) await sell(cents);
  return { nodes, offsets, leader, start, restart, install, deploy, sell, expectPast };
}

describe('the recomputed past of nodes', () => {
  it.each([
    ['is added', {}],
    ['is corrected', online(1)],
    ['only adopts the option', { ...online(2), projectionPast: 'recorded' }],
  ])('is the same on all of them, also after restarts, if a projection %s', async (_, first) => {
    const { deploy, sell, restart, expectPast } = await clusterWith(first);
    await deploy(online(2));
    await expectPast([2, 42]);
    await restart();
    await expectPast([2, 42]);
    await sell(300);
    await expectPast([2, 42, 642]);
    await restart();
    await expectPast([2, 42, 642]);
  });

  it('is refused before a skipBackfill, also for readers, until a rebuild', async () => {
    const { nodes, offsets, deploy, sell, expectPast } = await clusterWith(online(1));
    await deploy({ projections: salesProjections(2), skipBackfill: ['totals'] });
    for (const { store } of nodes) expect(await amountsAt(store, [store.head])).toEqual([21]);
    await sell(300);
    await expectPast([621]);
    for (const { store } of nodes) {
      await expect(totalAt(store, offsets[0]!)).rejects.toMatchObject(NOT_RECOMPUTABLE);
      await expect(amountsAt(store, [offsets[0]!])).rejects.toThrow(/skipBackfill.*'recorded'/);
    }
    await deploy(online(3));
    await expectPast([3, 63, 963]);
  });

  it('has the same boundaries on a node that has installed a snapshot', async () => {
    const { nodes, deploy, sell, start, expectPast } = await clusterWith(online(1));
    await deploy(online(2));
    await nodes.pop()!.close();
    await sell(300);
    for (const node of nodes) await node.read(() => undefined).then(() => node.consensus.compact(Infinity));
    nodes.push(await start('n3'));
    await sell(4000);
    await expectPast([642, 8642]);
    await expect.poll(() => nodes[2]!.store.retainedFrom).toBe(1);
    await expectPast([2, 42, 642, 8642]);
  });

  it('loses erased values', async () => {
    const { nodes, offsets, leader, deploy, sell, expectPast } = await clusterWith(online(1));
    await deploy(online(2));
    await expectPast([2, 42]);
    await leader().erase(ADA as never, HER_ADDRESS as never);
    await sell(300);
    await expectPast([2, 42, 642]);
    for (const { store } of nodes) expect((await totalAt(store, offsets[1]!))?.email).toBe('erased');
  });

  it('wakes a watch from before a rebuild, although the recomputed past has no change', async () => {
    const { nodes, leader, deploy } = await clusterWith(online(1));
    const since = leader().status().appliedIndex;
    await deploy(online(2));
    const total = (db: unknown) => (db as View<SalesTables>).totals.get('ada')?.cents;
    for (const node of nodes) expect((await node.watch(total, { since, timeoutMs: Infinity })).value).toBe(42);
  });
});

it('gives a bare machine with the option the same hash as one without it', async () => {
  const [recorded, recomputed] = (['recorded', 'recomputed'] as const).map((projectionPast) => {
    const fsm = createFsm({ ...sales, commands, projections: salesProjections(1), projectionPast });
    for (const index of [1, 2]) fsm.apply({ index, term: 1, data: fsm.encode('sell', saleOf(index)) });
    return fsm;
  });
  expect(await amountsAt(recomputed!.store, [1, 2])).toEqual([1, 3]);
  expect(recomputed!.store.stateHash()).toBe(recorded!.store.stateHash());
});
