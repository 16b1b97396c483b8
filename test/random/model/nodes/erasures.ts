// Erasures in a cluster, and what its consumers must have seen through them.
import { expect } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { journalIn } from './checks.js';
import type { Ledger } from './ledger.js';
import type { World } from './world.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

/** Registers up to three users, and erases them with one call, which is repeated until it succeeds. */
export async function eraseUsers(world: World, prefix: string): Promise<void> {
  if (!world.keepsHistory) return;
  const { cluster, random } = world;
  const ids = Array.from({ length: 1 + random.below(3) }, (_, i) => `${prefix}${i}`);
  for (const id of ids) await world.insist('a user', (node) => node.run('register', { id, email: `${id}@a.org` }));
  const { index: since } = await world.insist('an index', (node) => node.watch(() => 0));
  const rows = ids.map((key) => ({ table: 'users', key }) as const);
  await world.insist('an erasure', async (any) => {
    const node = cluster.node(cluster.leader ?? any.consensus.id) ?? any;
    const countLeft = () => node.read((db) => ids.filter((id) => db.users.has(id)).length);
    const before = await countLeft();
    expect([0, ids.length], 'all rows are erased, or none').toContain(before);
    await eraseAsAdvised(node, rows, { timeoutMs: 10_000 }).catch(async (error: MemoirError) => {
      if (error.code === 'LogRefused') expect(await countLeft(), 'a refusal erases nothing').toBe(before);
      throw error;
    });
    expect(await countLeft(), 'the erased rows').toBe(0);
  });
  await world.insist('a watch from before the erasure', (node) => node.watch(() => 0, { since, timeoutMs: Infinity }));
}

/** Call when the cluster has come to rest. */
export async function checkConsumers(world: World, ledgers: readonly Ledger[]): Promise<void> {
  if (!world.keepsHistory) return;
  const { store } = world.nodes[0]!;
  await world.until('the end of all ledgers', () => ledgers.every(({ offset }) => offset === store.head));
  const timers = world.model.callsIn(journalIn(store.now())).filter(({ kind }) => kind === 'ring');
  const { entries } = ledgers[0]!;
  expect(entries.map(([, id]) => id).sort(), 'each event once').toEqual(timers.map(({ id }) => id).sort());
  for (const ledger of ledgers) expect(ledger.entries, 'the ids of events').toEqual(entries);
  const renamed = [...world.targets!.published].filter(([, ids]) => ids.size > 1);
  expect(renamed, 'a repeated change keeps its id').toEqual([]);
}
