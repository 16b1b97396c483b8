import { join } from 'node:path';

import { openStore, readAt, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { pipeline, scanBy } from 'memoir/folds';
import { createFsm } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { released } from '../../../../support/state-machines/deploys.js';
import { hashesOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const { tables } = v1;
const events = { Paid: z.object({ sum: z.number() }) };
const commands = { pay: commandOn(tables, events)(z.number(), (tx, sum) => void tx.emit('Paid', { sum })) };
const Total = z.object({ id: z.string(), sum: z.number() });

/** Multiplies each payment by its version. */
const totals = (version: number, row = Total) =>
  pipeline({
    name: 'totals',
    version,
    events,
    tables: { totals: table(row, { primaryKey: 'id' }) },
    pipe: ({ events: paid, saved }) =>
      paid.pipe(
        scanBy(
          saved.totals,
          () => 'all',
          (before, { data }) => {
            if (data.sum < 0) throw new Error('negative');
            return { ...before, id: 'all', sum: (before?.sum ?? 0) + data.sum * version };
          },
        ),
      ),
  });

const without = { tables, events, commands };
const first = { ...without, projections: [totals(1)] };
const skipBackfill = ['totals'];
const sumOf = (db: unknown) => (db as { totals: Map<string, { sum: number }> }).totals.get('all')?.sum;

describe.each([false, true])('a pipeline of events in a cluster (folders: %s)', (hasFolders) => {
  /** Three nodes that have a payment of 5. */
  async function start(options: object) {
    const setup = testCluster({ hasFolders });
    const nodes: [TestNode, TestNode, TestNode] = [...(await setup.openThree(options))];
    await nodes[0].run('pay', 5);
    await hashesOf(...nodes);
    const deploy = async (next: object, members = [0, 1, 2]) => {
      for (const i of members) {
        await nodes[i]!.close();
        nodes[i] = await setup.open(`n${i + 1}`, next);
      }
    };
    const sums = () => Promise.all(nodes.map((node) => node.read(sumOf)));
    return { ...setup, nodes, deploy, sums };
  }

  it('rejects only the command in which it fails', async () => {
    const { nodes, sums } = await start(first);
    await expect(nodes[1].run('pay', -1)).rejects.toThrow('negative');
    await nodes[2].run('pay', 2);
    expect([await sums(), (await hashesOf(...nodes)).size]).toEqual([[7, 7, 7], 1]);
  });

  it('applies from the end of the deploy if it is added with `skipBackfill`', async () => {
    const { nodes, deploy, sums } = await start(without);
    await deploy({ ...first, skipBackfill }, [0, 1]);
    await nodes[0].run('pay', 7);
    await deploy({ ...first, skipBackfill }, [2]);
    await released(nodes[0]);
    await nodes[0].run('pay', 2);
    expect([await sums(), (await hashesOf(...nodes)).size]).toEqual([[2, 2, 2], 1]);
  });

  it('keeps its rows under a new version, through restarts and on a new node', async () => {
    const { nodes, deploy, sums, open, errors, root } = await start(first);
    const second = { ...without, projections: [totals(10)], skipBackfill };
    await deploy(second);
    await released(nodes[0]);
    const { offset } = await nodes[0].run('pay', 2);
    await deploy(second);
    nodes.push(await open('n4', { ...second, release: 2 }));
    await nodes[0].run('pay', 3);
    expect([await sums(), (await hashesOf(...nodes)).size]).toEqual([[55, 55, 55, 55], 1]);
    expect(new Set(errors.map(({ reason }) => reason))).toEqual(new Set(['BackfillSkipped']));
    const skipped: unknown = expect.objectContaining({ reason: 'NoBackfill', name: 'totals' });
    expect(nodes[0].store.check({ report: true }).skipped).toContainEqual(skipped);
    if (!hasFolders) return;
    expect(await readAt(nodes[0].store, offset, sumOf)).toBe(25);
    await nodes[0].close();
    const log = fileLog({ dir: join(root, 'n1') });
    await using reader = await openStore({ tables, events, projections: second.projections, log, readOnly: true });
    expect(reader.read(sumOf)).toBe(55);
    expect(reader.check({ report: true }).skipped).toContainEqual(skipped);
    const warnings: unknown[] = [];
    const options = {
      projectionPast: 'recomputed',
      onError: (warning: unknown) => void warnings.push(warning),
    } as const;
    await using other = await openStore({ tables, events, projections: [totals(11)], log, readOnly: true, ...options });
    expect([other.read(sumOf), warnings]).toMatchObject([55, [{ reason: 'VersionDiffers', projection: 'totals' }]]);
  });

  it('is refused if its rows no longer fit, until a step converts them', async () => {
    const { nodes, deploy, sums } = await start(first);
    const wider = { ...without, projections: [totals(2, Total.extend({ unit: z.string() }))], skipBackfill };
    await deploy(wider);
    await expect(released(nodes[0])).rejects.toThrow('cannot keep the rows of totals');
    await deploy({ ...wider, migrate: { totals: { 2: (row: object) => ({ ...row, unit: 'EUR' }) } } });
    await released(nodes[0]);
    await nodes[0].run('pay', 1);
    expect(await sums()).toEqual([7, 7, 7]);
  });
});

it('`skipBackfill` takes only names of projections', async () => {
  await expect(testCluster().open('n1', { ...without, skipBackfill })).rejects.toMatchObject({ path: 'skipBackfill' });
  expect(() => createFsm({ tables, events, commands, skipBackfill } as never)).toThrow('skipBackfill');
});
