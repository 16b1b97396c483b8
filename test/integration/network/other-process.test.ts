import { expect, it, onTestFinished, vi } from 'vitest';

import { createFsm } from '../../../src/entries/fsm.js';
import { openStore } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { nodeHandler } from '../../../src/entries/server-node.js';
import { listen } from '../../support/network/listen.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import {
  converged,
  journalAt,
  nodeAgent,
  note,
  PATIENCE,
  runDirectly,
  setUp,
} from '../../support/network/board-checks.js';
import type { Report } from '../../support/network/board-client.js';
import { commands } from '../../support/network/board.js';
import { FaultyProxy } from '../../support/network/faulty-proxy.js';
import { serveBoard, serverTables } from '../../support/network/serve-board.js';
import { randomSeed } from '../../support/random/random-seed.js';

vi.setConfig({ testTimeout: 240_000 });

function listenFor(store: object, options = {}): Promise<string> {
  const handler = serveBoard(store, options);
  onTestFinished(() => handler.close());
  return listen(nodeHandler(handler));
}

async function openShared(medium: BlockMedium, options = {}) {
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'board', ...options });
  const store = await openStore({ tables: serverTables, log, retain: 'all' });
  onTestFinished(() => store.close());
  return store;
}

/** Each starts two servers with the same state, and returns their URLs. */
const clusters: Record<string, () => Promise<string[]>> = {
  async 'a reader of a shared log'() {
    const medium = new BlockMedium();
    const writer = await listenFor(await openShared(medium));
    return [writer, await listenFor(await openShared(medium), { forward: () => writer })];
  },
  async 'another writer of a shared log'() {
    const medium = new BlockMedium();
    const start = async () => listenFor(await openShared(medium, { writers: 'many' }));
    return [await start(), await start()];
  },
  'another node of a state machine'() {
    const nodes = [0, 1].map(() => createFsm({ tables: serverTables, commands, lineage: 'board' }));
    const proposeAt = (own: number) => (data: Uint8Array) =>
      Promise.resolve(nodes.map((node) => node.apply({ index: node.appliedIndex + 1, term: 1, data }))[own]);
    return Promise.all(nodes.map((node, i) => listenFor(node, { propose: proposeAt(i) })));
  },
};

it.each(Object.entries(clusters))('resumes at %s, which knows the outcomes of its commands', async (_, start) => {
  const [first, second] = (await start()) as [string, string];
  await setUp(first);
  const proxy = new FaultyProxy(randomSeed);
  proxy.target = first;
  const reports: Report[] = [];
  const bob = nodeAgent(await listen(proxy.listener), 'bob', reports);
  await converged(bob, first);

  // The first server runs two commands, and is out of reach before the client has its answer.
  proxy.onAnswer = () => {
    proxy.target = proxy.onAnswer = undefined;
    proxy.cut();
  };
  bob.run(note('unanswered'));
  bob.run({ name: 'vote', input: { label: 'refused', id: 0 } });
  await vi.waitUntil(() => proxy.target === undefined, PATIENCE);
  bob.run(note('offline'));
  // Now the vote would be accepted, and the client has to drop the tickets of a team.
  await runDirectly(first, 'ada', { name: 'toggle', input: { label: 'open', id: 0 } });
  await runDirectly(first, 'ada', { name: 'joinOrLeave', input: { label: 'leave', teamId: 'red', user: 'bob' } });
  await expect.poll(() => journalAt(second, 'ada'), PATIENCE).toEqual(['open', 'leave']);

  proxy.target = second;
  await expect.poll(() => reports.length, PATIENCE).toBe(3);
  await converged(bob, first);
  await converged(bob, second);
  expect(bob.look().journal).toEqual(['unanswered', 'offline']);
  expect(reports).toContainEqual({ type: 'accepted', label: 'unanswered', place: 0 });
  expect(reports).toContainEqual({ type: 'refused', label: 'refused', code: 'Closed' });
  expect(proxy.streams).toEqual(['state', 'delta']);
});
