import { expect, it } from 'vitest';

import { testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';
import { subscribe } from '../../../../support/stores/subscribers.js';

const PATIENT = { timeout: 10_000 };
const COPY = { name: 'copy', from: 1, tables: ['jobs'] };
const named = { environment: 'test', subscriptions: ['copy'] };

it('stops a named subscription after a deploy that migrates its table, until it loads the rows', async () => {
  const { open, openThree } = testCluster({ hasFolders: true });
  const old = await openThree({ ...v1, ...named });
  const { offset } = await old[0].run('add', { id: 'a', name: 'a' });
  subscribe(old[0].store, COPY);
  await expect.poll(() => old[2].store.consumers()[0]?.offset, PATIENT).toBeGreaterThanOrEqual(offset);
  const nodes = [];
  const subscribers = [];
  for (const i of [2, 1, 0]) {
    await old[i]!.close();
    const node = await open(`n${i + 1}`, { ...v2, ...named });
    nodes.push(node);
    subscribers.push(subscribe(node.store, COPY));
  }
  for (const one of subscribers) {
    await expect.poll(() => one.end, PATIENT).toMatchObject({ code: 'MigrationMissed', table: 'jobs' });
    expect(one.messages).toEqual([]);
  }
  const { copy } = subscribe(nodes[0]!.store, { ...COPY, initial: true });
  await expect.poll(() => copy.get('jobs a'), PATIENT).toEqual({ id: 'a', name: 'a', urgent: false });
});
