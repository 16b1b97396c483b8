import { join } from 'node:path';

import { firstValueFrom, takeWhile, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openStore, table, type ReadableStore, type Tables } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/storage/file/file-log.js';
import { localCluster } from '../../../../../src/tools/testing/local-cluster.js';
import { deployingCluster, released } from '../../../../support/state-machines/deploys.js';
import { hashesOf, testCluster, type TestNode } from '../../../../support/state-machines/nodes.js';

/** The fields of the table `items` in a release, and the row that the release writes. */
interface Step {
  readonly fields: z.ZodRawShape;
  readonly row: object;
  readonly name?: string;
  readonly aliases?: readonly string[];
  /** The former name of each field that has one. */
  readonly was?: Readonly<Record<string, string>>;
  readonly defaults?: Readonly<Record<string, string>>;
  readonly options?: object;
}

const text = z.string();
const plain = (name: string, more?: Partial<Step>): Step => ({
  fields: { [name]: text },
  row: { [name]: name },
  ...more,
});
const swapped: Step = { fields: { a: text, b: text }, was: { a: 'b', b: 'a' }, row: { a: 'x', b: 'y' } };
const drop = (...names: string[]) => ({ options: { drop: names } });

const LIVES: Readonly<Record<string, readonly Step[]>> = {
  'a dropped field returns with another type': [
    plain('v'),
    { fields: {}, row: {}, ...drop('items.v') },
    { fields: { v: z.number().optional() }, row: { v: 3 } },
  ],
  'tables are dropped and return, with the same definitions': [
    plain('v', drop('other')),
    plain('v', { name: 'other', ...drop('items') }),
    plain('v', drop('other')),
  ],
  'two renames lose their aliases': [
    plain('a'),
    plain('b', { was: { b: 'a' }, name: 'other', aliases: ['items'] }),
    plain('c', { was: { c: 'b' }, name: 'other' }),
    plain('c', { name: 'other' }),
  ],
  'a default is removed': [
    plain('v'),
    { fields: { v: text, w: text }, defaults: { w: 'first' }, row: { v: 'v', w: 'w' } },
    { fields: { v: text, w: text }, row: { v: 'v', w: 'w' } },
  ],
  'names are swapped, and then only handlers change': [
    { fields: { a: text, b: text }, row: { a: 'a', b: 'b' } },
    swapped,
    swapped,
  ],
};

function definitionsOf({ fields, name = 'items', aliases = [], was = {}, defaults = {}, options }: Step) {
  const notes = Object.fromEntries<object>([
    ...Object.entries(was).map(([field, alias]) => [field, { aliases: [alias] }] as const),
    ...Object.entries(defaults).map(([field, value]) => [field, { default: value }] as const),
  ]);
  const Row = z.object({ id: z.number(), ...fields });
  const tables: Tables = { [name]: table(Row, { primaryKey: 'id', aliases, fields: notes }) };
  return { tables, ...options };
}

/** Equal definitions are taken for a rollback, so this table makes each release a new one. */
function markerOf(release: number) {
  const marks = Object.fromEntries(Array.from({ length: release }, (_, i) => [`m${i}`, text.optional()]));
  return table(z.object({ id: text, ...marks }), { primaryKey: 'id' });
}

function releaseOf(steps: readonly Step[], release: number) {
  const step = steps[release - 1]!;
  const definitions = definitionsOf(step);
  const put = commandOn(definitions.tables)(z.number(), (tx, id) => {
    tx[step.name ?? 'items']!.put({ id, ...step.row });
  });
  const tables = { ...definitions.tables, marker: markerOf(release) };
  return { ...definitions, tables, commands: { put } };
}

async function statesOf(store: unknown, { name = 'items' }: Step, offsets: readonly number[]) {
  const states = [];
  for (const offset of offsets) {
    using view = await (store as ReadableStore<Tables>).asOf(offset);
    states.push([...view[name]!.scan()]);
  }
  return states;
}

/** The rows that the batches of a store have written. The newest batch must have one. */
async function writesOf(store: unknown) {
  const readable = store as ReadableStore<Tables>;
  const all = readable.changes({ from: 1 }).pipe(
    takeWhile(({ offset }) => offset < readable.head, true),
    toArray(),
  );
  return (await firstValueFrom(all)).flatMap(({ changes }) => changes.map(({ after }) => after));
}

/** The state after each release's write, as the last release of an ordinary store shows it. */
async function statesOfStore(dir: string, steps: readonly Step[]) {
  for (const [id, step] of steps.entries()) {
    const { tables, ...options } = definitionsOf(step);
    await using store = await openStore<Tables>({
      ...options,
      tables: { ...tables, marker: markerOf(id + 1) },
      log: fileLog({ dir }),
    });
    await store.transact((tx) => void tx[step.name ?? 'items']!.put({ id, ...step.row }));
    if (id === steps.length - 1)
      return await statesOf(
        store,
        step,
        steps.map((_, i) => i + 1),
      );
  }
  throw new Error('no steps');
}

/** Takes a node with a folder and one in memory through the releases, with one write in each. */
async function liveThrough(steps: readonly Step[]) {
  const setup = testCluster({ hasFolders: true });
  const offsets: number[] = [];
  let nodes: TestNode[] = [];
  for (const id of steps.keys()) {
    for (const node of nodes) await node.close();
    const options = releaseOf(steps, id + 1);
    nodes = [await setup.open('n1', options), await setup.open('n2', { ...options, log: undefined })];
    for (const node of nodes) await node.waitForRelease();
    offsets.push((await nodes[0]!.run('put', id)).offset);
    expect((await hashesOf(...nodes)).size).toBe(1);
  }
  return { ...setup, offsets, nodes: nodes as [TestNode, TestNode], dir: join(setup.root, 'n1') };
}

describe.each(Object.entries(LIVES))('if %s', (_, steps) => {
  const last = steps.at(-1)!;

  it('a node, its readers and its backups answer as a store does', async () => {
    const { nodes, offsets, root, dir, open, errors } = await liveThrough(steps);
    const expected = await statesOfStore(join(root, 'store'), steps);
    expect(await statesOf(nodes[0].store, last, offsets)).toEqual(expected);
    // Each release has written a row of its own, so the present has all that were not dropped.
    expect(await writesOf(nodes[0].store)).toEqual(expected.at(-1));
    await nodes[0].close();
    const alone = { ...releaseOf(steps, steps.length), drop: undefined };
    const again = await open('n1', alone);
    expect(await statesOf(again.store, last, offsets)).toEqual(expected);
    expect((await hashesOf(again, nodes[1], await open('n3', alone))).size).toBe(1);
    expect(again.store.head).toBe(offsets.at(-1));

    await using reader = await openStore({ tables: definitionsOf(last).tables, log: fileLog({ dir }), readOnly: true });
    expect(await statesOf(reader, last, offsets)).toEqual(expected);
    await fileLog({ dir }).updateBackup(join(root, 'backup'));
    const restored = await open('new', alone, localCluster().member('n1'));
    await restored.restore(fileLog({ dir: join(root, 'backup') }));
    expect(await statesOf(restored.store, last, [restored.store.head])).toEqual(expected.slice(-1));
    expect(errors.filter(({ reason }) => reason !== 'HistoryIncomplete')).toEqual([]);
  });

  it('a point-in-time restore is converted by the newest release', async () => {
    const { offsets, root, dir, open } = await liveThrough(steps);
    const moment = fileLog({ dir: join(root, 'moment') });
    await moment.restore(dir, { at: offsets.at(-2)!, laterReleases: 'forget' });
    const node = await open('new', releaseOf(steps, steps.length), localCluster().member('n1'));
    await node.restore(moment);
    await node.waitForRelease();
    const now = await statesOfStore(join(root, 'now'), steps);
    expect(await statesOf(node.store, last, [node.store.head])).toEqual(now.slice(-2, -1));
  });
});

it('records no schema change for a release that is rejected and then withdrawn', async () => {
  const { open } = testCluster({ hasFolders: true });
  const migrate = { items: { 2: () => expect.unreachable() } };
  const steps = [plain('v'), { fields: {}, row: {}, options: { drop: ['items.v'], migrate } }];
  const first = await open('n1', releaseOf(steps, 1));
  const { offset } = await first.run('put', 0);
  await first.close();
  const rejected = await open('n1', releaseOf(steps, 2));
  await expect(released(rejected)).rejects.toThrow('items');
  await rejected.close();
  const node = await open('n1', releaseOf([plain('v'), plain('v')], 2));
  await node.waitForRelease();
  expect(await statesOf(node.store, plain('v'), [offset])).toEqual([[{ id: 0, v: 'v' }]]);
});

it('refuses a release that has renumbered a step of the previous one', async () => {
  const { deploy } = deployingCluster();
  const shout = (row: { v: string }) => ({ ...row, v: `${row.v}!` });
  const same = (row: object) => row;
  const withSteps = (items: object) => releaseOf([plain('v', { options: { migrate: { items } } })], 1);
  await (await deploy(withSteps({ 2: shout }))).run('put', 0);
  await expect(deploy(withSteps({ 2: same, 3: shout }))).rejects.toThrow('deployed as 2 is now step 3');
  await deploy(withSteps({ 2: shout, 3: same }));
});
