import { join } from 'node:path';

import { beforeAll, expect, it, onTestFinished } from 'vitest';

import { fileLog } from '../../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { trackTimers } from '../../../support/async/running-timers.js';
import { filesWith } from '../../../support/folders/folder-contents.js';
import {
  countOf,
  definitions,
  type Db,
  openBatchNode,
  type BatchNode,
} from '../../../support/state-machines/batch-nodes.js';
import { buildRaftd, raftNodes, until, type Id } from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

async function started() {
  const { optionsOf, founders, folder } = await raftNodes();
  const errors: unknown[] = [];
  const nodes = new Map<Id, BatchNode>();
  async function open(id: Id): Promise<BatchNode> {
    const members = id === 'd' ? { join: [founders.a, founders.b, founders.c] } : { bootstrap: founders };
    const consensus = hashicorpRaft({ ...optionsOf(id), ...members, onLog: () => undefined });
    const log = fileLog({ dir: join(folder, `${id}-log`) });
    const onError = (error: unknown) => void errors.push(error);
    const node = await openBatchNode({ ...definitions, consensus, log, onError });
    onTestFinished(() => node.close());
    nodes.set(id, node);
    return node;
  }
  await Promise.all((['a', 'b', 'c'] as const).map(async (id) => (await open(id)).waitForRelease()));
  const leader = () =>
    until(() => {
      const found = nodes.values().find((node) => node.status().leader === node.status().id);
      return found ?? Promise.reject(new Error('there is no leader'));
    });
  return { open, nodes, leader, errors, folder };
}

it('runs each command without an id exactly once, while leaders hand over and restart', async () => {
  const timers = trackTimers();
  const { open, nodes, leader, errors } = await started();
  const counts: number[] = [];
  const load = { isOver: false };
  const write = async (id: Id): Promise<void> => {
    while (!load.isOver) {
      const node = nodes.get(id)!;
      const [outcome] = await Promise.allSettled([node.run('count', 'x')]);
      if (outcome.status === 'fulfilled') counts.push(outcome.value.value);
      else if (outcome.reason.code !== 'StoreClosed') errors.push(outcome.reason);
      else await until(() => expect(nodes.get(id) === node).toBe(false));
    }
  };
  const writers = Promise.all([...nodes.keys()].flatMap((id) => Array.from({ length: 8 }, () => write(id))));
  for (let round = 0; round < 4; round++) {
    const before = counts.length;
    await until(() => expect(counts.length).toBeGreaterThan(before + 50));
    const node = await leader();
    if (round % 2 === 0) await node.consensus.transferLeadership();
    else await node.close().then(() => open(node.status().id as Id));
  }
  load.isOver = true;
  await writers;
  expect(counts.toSorted((a, b) => a - b)).toEqual(counts.map((_, i) => i + 1));
  for (const node of nodes.values()) expect(await node.read(countOf('x'))).toBe(counts.length);
  for (const node of nodes.values()) await node.close();
  expect([errors, timers()]).toEqual([[], []]);
}, 60_000);

it("erases a value from Raft's files too, and gives a new member the erased history", async () => {
  const { open, leader, errors, folder } = await started();
  const node = await leader();
  await node.run('add', { id: 'ada', name: 'Lovelace' });
  await node.run('count', 'x');
  await node.consensus.compact(0);
  expect(filesWith('Lovelace', folder).length).toBeGreaterThan(3);
  await node.erase({ table: 'people', key: 'ada' });
  expect(filesWith('Lovelace', folder)).toEqual([]);
  const joined = await open('d');
  expect(await joined.run('count', 'x', { timeoutMs: 30_000 })).toMatchObject({ value: 2 });
  expect(await joined.read((db: Db) => db.people.size)).toBe(0);
  expect([await joined.store.history('counters', 'x'), errors]).toMatchObject([[{}, {}], []]);
}, 60_000);
