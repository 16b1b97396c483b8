import { setTimeout as sleep } from 'node:timers/promises';

import { from, type Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { projection } from '../../../../src/entries/index.js';
import { eventually } from '../../../support/async/eventually.js';
import { testCluster, v1, type TestNode } from '../../../support/state-machines/nodes.js';

interface Item {
  readonly offset: number;
  readonly marker?: string | undefined;
}

const shown = ({ offset, marker }: Item): unknown => (marker === undefined ? offset : `${marker} ${offset}`);

/** The items, then `complete` or the code of the error. */
function record<A>(items: Observable<A>, show: (item: A) => unknown = (item) => shown(item as Item)): unknown[] {
  const seen: unknown[] = [];
  items.subscribe({
    next: (item) => seen.push(show(item)),
    error: (error: { code: string }) => seen.push(error.code),
    complete: () => seen.push('complete'),
  });
  return seen;
}

function acked(message: Item & { ack(): void }): unknown {
  message.ack();
  return shown(message);
}

const becomes = (seen: unknown, expected: unknown): Promise<void> => eventually(() => expect(seen).toEqual(expected));

const FORMS: Readonly<Record<string, (node: TestNode, options: object) => unknown[]>> = {
  changes: ({ store }, options) => record(store.changes(options)),
  follow: ({ store }, options) => record(from(store.follow(options))),
  subscription: ({ store }, options) => record(store.changes({ ...options, initial: false }), acked),
  consume({ store }, options) {
    const seen: unknown[] = [];
    store.consume(async (item) => seen.push(shown(await Promise.resolve(item))), {
      ...options,
      policy: { buffer: 10 },
    });
    return seen;
  },
};

const add = (node: TestNode, id: string) => node.run('add', { id, name: id });
const restore = async (leader: TestNode) => leader.restore(await leader.store.snapshot().toBytes());

describe.each(Object.entries(FORMS))('%s of the store of a node', (form, subscribe) => {
  it('gets each batch once, from before its node has joined, and across changes of the leader', async () => {
    const { open, cluster, errors } = testCluster();
    const n1 = await open('n1');
    await n1.waitForRelease();
    cluster.elect(undefined);
    const n2 = await open('n2');
    const seen = subscribe(n2, {});
    for (const [i, leader] of ['n1', 'n2', 'n1'].entries()) {
      cluster.elect(leader);
      await add(n1, String(i));
    }
    await becomes(seen, [1, 2, 3]);
    expect(errors).toEqual([]);
  });

  it('fails at a restore', async () => {
    const { openThree, errors } = testCluster();
    const [n1, n2] = await openThree();
    await add(n2, 'a');
    const seen = subscribe(n2, { from: 1 });
    await becomes(seen, [1]);
    await restore(n1);
    await eventually(() => expect(form === 'consume' ? errors.at(-1)?.code : seen.at(-1)).toBe('LineageChanged'));
  });
});

describe('the store of a node', () => {
  it.each(['changes', 'follow', 'consume'])('gives %s with markers a reset at a restore', async (form) => {
    const [n1, n2] = await testCluster().openThree();
    await n2.waitForRelease();
    const seen = FORMS[form]!(n2, { markers: true });
    await becomes(seen, ['caughtUp 0']);
    await add(n2, 'a');
    await restore(n1);
    await add(n2, 'b');
    await becomes(seen, ['caughtUp 0', 1, 'reset 2', 3]);
  });

  it('keeps live queries and background projections up to date, also after a restore', async () => {
    const { open, cluster, errors } = testCluster();
    const n1 = await open('n1');
    cluster.elect(undefined);
    const n2 = await open('n2');
    const copy = projection({
      name: 'copy',
      from: 'rows',
      sources: v1.tables,
      tables: { seen: v1.tables.jobs },
      on: { changes: { jobs: (tx, { after }) => void tx.seen.put(after!) } },
    });
    const projected = await n2.store.project(copy);
    const sizes = record(
      n2.store.live((db) => db.jobs.size),
      (size) => size,
    );
    cluster.elect('n1');
    await add(n1, 'a');
    const backup = await n1.store.snapshot().toBytes();
    await add(n1, 'b');
    await becomes(sizes, [0, 1, 2]);
    await projected.waitFor({ lineage: n1.store.lineage, offset: 2 });
    await n1.restore(backup);
    await becomes(sizes, [0, 1, 2, 1]);
    await eventually(() => expect((projected.now() as unknown as { seen: { size: number } }).seen.size).toBe(1));
    expect(errors).toEqual([]);
  });

  it('ends everything when the node closes', async () => {
    const { open, errors } = testCluster();
    const node = await open('n1');
    const all = ['changes', 'follow', 'subscription'].map((form) => FORMS[form]!(node, {}));
    const consumer = node.store.consume(() => 0, { policy: 'drop' });
    const wait = node.store.waitFor(5).catch((error: unknown) => error);
    await add(node, 'a');
    await node.close();
    expect(await wait).toMatchObject({ code: 'StoreClosed' });
    await becomes(
      all,
      all.map(() => [1, 'complete']),
    );
    expect([consumer.closed, errors]).toEqual([true, []]);
    expect(() => node.store.changes()).toThrow(expect.objectContaining({ code: 'StoreClosed' }));
  });
});

it('continues a named subscription that has begun before its empty node joined the cluster', async () => {
  const { open, cluster, errors } = testCluster({ hasFolders: true });
  const options = { ...v1, environment: 'test' };
  const n1 = await open('n1', options);
  await add(n1, 'a');
  let join!: () => void;
  const joined = new Promise<void>((resolve) => (join = resolve));
  const n2 = await open('n2', options, {
    start(listener) {
      const apply: typeof listener.apply = (entries) =>
        Promise.resolve(void joined.then(() => listener.apply(entries)));
      return cluster.member('n2').start({ ...listener, apply });
    },
  });
  const seen = record(n2.store.changes({ name: 'local', from: 1 }), acked);
  await sleep(20);
  join();
  await add(n1, 'b');
  await becomes(seen, [1, 2]);
  expect(errors).toEqual([]);
});
