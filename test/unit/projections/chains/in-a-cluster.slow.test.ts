// Nodes with different versions of memoir apply the same entries. So an activation must compute what 0.10 computes,
// although a single store rebuilds more.

import { projection, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { topN } from 'memoir/folds';
import { expect, it } from 'vitest';
import { z } from 'zod';

import { hashesOf, testCluster, type TestNode } from '../../../support/state-machines/nodes.js';

const Card = z.object({ id: z.string(), points: z.number() });
const scores = table(Card, { primaryKey: 'id' });

/** Release 2 renames a field, and changes the source of `changes`. Release 3 raises the versions of the others. */
function releaseOf(release: number) {
  const field = release === 1 ? 'note' : 'text';
  const row = Card.extend({ [field]: z.string().optional() }) as unknown as typeof Card;
  const fields = release === 1 ? {} : { text: { aliases: ['note'] } };
  const tables = {
    cards: table(row, { primaryKey: 'id', indexes: { byPoints: ['points'] }, fields }),
  };
  const factor = Math.min(release, 2);
  const version = release === 3 ? 2 : 1;
  const source = projection({
    name: 'scores',
    version: factor,
    from: 'rows',
    sources: tables,
    tables: { scores },
    on: { changes: { cards: (tx, { key, after }) => void tx.scores.put({ id: key, points: factor * after!.points }) } },
  });
  // Its rows show whether it was built from nothing, or has folded the difference.
  const reader = projection({
    name: 'changes',
    version,
    from: 'rows',
    sources: { scores },
    tables: { seen: scores },
    on: { changes: { scores: (tx, { kind, after }) => void tx.seen.put({ id: kind, points: after!.points }) } },
  });
  const top = topN({ name: 'top', version, of: tables, index: 'byPoints', n: 1 });
  const commands = { add: commandOn(tables)(row, (tx, card) => void tx.cards.put(card)) };
  return { release, tables, commands, projections: [source, reader, top], activation: 'manual', scrub: false };
}

function derivedRows(db: unknown): unknown[] {
  const { seen, top } = db as Record<'seen' | 'top', { scan(): Iterable<unknown> }>;
  return [...seen.scan(), ...top.scan()];
}

it.each([
  ['blocking', false],
  ['online', true],
])('an activation with %s rebuilds corrects readers and `topN` only for a new version', async (rebuild, hasFolders) => {
  const { open, openThree } = testCluster({ hasFolders });
  const optionsOf = (release: number) => ({ ...releaseOf(release), ...(rebuild === 'online' && { rebuild }) });
  const nodes: TestNode[] = [...(await openThree(optionsOf(1)))];
  async function restart(release: number): Promise<void> {
    for (const [i, node] of nodes.entries()) {
      await node.close();
      nodes[i] = await open(`n${i + 1}`, { ...optionsOf(release), previous: optionsOf(release - 1) });
    }
  }
  async function expectRows(rows: readonly unknown[]): Promise<void> {
    for (const node of nodes) expect(await node.read(derivedRows)).toEqual(rows);
    expect((await hashesOf(...nodes)).size).toBe(1);
  }
  const ada = { id: 'ada', points: 5 };
  await nodes[0]!.run('add', { ...ada, note: 'call' });

  await restart(2);
  await nodes[0]!.activate();
  const folded = [
    { id: 'insert', points: 5 },
    { id: 'update', points: 10 },
    { rank: 1, row: ada },
  ];
  await expectRows(folded);
  await restart(2);
  await expectRows(folded);

  await restart(3);
  await nodes[0]!.activate();
  await expectRows([
    { id: 'insert', points: 10 },
    { rank: 1, row: { ...ada, text: 'call' } },
  ]);
});
