import { projection, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { topN } from 'memoir/folds';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { createFsm } from '../../../../src/fsm/create-fsm.js';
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
  return { release, tables, commands, projections: [source, reader, top] };
}

function derivedRows(db: unknown): unknown[] {
  const { seen, top } = db as Record<'seen' | 'top', { scan(): Iterable<unknown> }>;
  return [...seen.scan(), ...top.scan()];
}

it.each([
  ['blocking', false],
  ['online', true],
])('a deploy with %s rebuilds corrects readers and `topN`', async (rebuild, hasFolders) => {
  const { open, openThree } = testCluster({ hasFolders });
  const optionsOf = (release: number) => ({ ...releaseOf(release), ...(rebuild === 'online' && { rebuild }) });
  const nodes: TestNode[] = [...(await openThree(optionsOf(1)))];
  async function restart(release: number): Promise<void> {
    for (const [i, node] of nodes.entries()) {
      await node.close();
      nodes[i] = await open(`n${i + 1}`, optionsOf(release));
    }
  }
  async function expectRows(rows: readonly unknown[]): Promise<void> {
    for (const node of nodes) expect(await node.read(derivedRows)).toEqual(rows);
    expect((await hashesOf(...nodes)).size).toBe(1);
  }
  const ada = { id: 'ada', points: 5 };
  await nodes[0]!.run('add', { ...ada, note: 'call' });

  await restart(2);
  for (const node of nodes) await node.waitForRebuilds();
  const rebuilt = [
    { id: 'insert', points: 10 },
    { rank: 1, row: { ...ada, text: 'call' } },
  ];
  await expectRows(rebuilt);
  await restart(2);
  await expectRows(rebuilt);

  await restart(3);
  for (const node of nodes) await node.waitForRebuilds();
  await expectRows(rebuilt);
});

/** Release 2 corrects a rate. `peak` remembers the highest value that it has seen, and `top` copies that. */
function chainOf(release: number, from: 'rows' | 'log' = 'rows') {
  const rate = release === 1 ? 100 : 1;
  const cards = { cards: scores };
  const add = commandOn(cards)(Card, (tx, card) => void tx.cards.put(card));
  const priced = projection({
    name: 'priced',
    version: release,
    from: 'rows',
    sources: cards,
    tables: { priced: scores },
    on: { changes: { cards: (tx, { key, after }) => void tx.priced.put({ id: key, points: rate * after!.points }) } },
  });
  const peakOf = (name: string, of: string) =>
    projection({
      name,
      from,
      sources: { [of]: scores },
      tables: { [name]: scores },
      on: {
        changes: {
          [of]: (tx, { after }) =>
            void tx[name]!.put({ id: 'max', points: Math.max(after!.points, tx[name]!.get('max')?.points ?? 0) }),
        },
      },
    });
  const projections = [priced, peakOf('peak', 'priced'), peakOf('top', 'peak')];
  return { release, tables: cards, commands: { add }, projections };
}

function peaks(db: unknown): unknown[] {
  const { peak, top } = db as Record<'peak' | 'top', { get(id: string): { points: number } }>;
  return [peak.get('max').points, top.get('max').points];
}

async function upgraded(from: 'rows' | 'log', options: object = {}, hasFolders = true) {
  const { open } = testCluster({ hasFolders });
  const first = await open('n1', chainOf(1, from));
  await first.run('add', { id: 'a', points: 5 });
  await first.close();
  const next = { ...chainOf(2, from), ...options };
  return { node: await open('n1', next), open: (id: string) => open(id, next) };
}

it.each([
  ['rows', {}, false],
  ['rows', {}, true],
  ['rows', { rebuild: 'online' }, true],
  ['log', {}, true],
  ['log', { rebuild: 'online' }, true],
] as const)('rebuilds a chain of readers from %s, with %j (folders: %s)', async (from, options, hasFolders) => {
  const { node, open } = await upgraded(from, options, hasFolders);
  await node.waitForRebuilds();
  const joined = await open('n2');
  await node.close();
  const nodes = [await open('n1'), joined];
  for (const one of nodes) expect(await one.read(peaks)).toEqual([5, 5]);
  expect((await hashesOf(...nodes)).size).toBe(1);
});

it.each([{}, { rebuild: 'online' }])('keeps the readers in `skipBackfill` for good, with %j', async (options) => {
  const reports: string[] = [];
  const onError = ({ message }: Error) => void reports.push(message);
  const { node } = await upgraded('log', { ...options, skipBackfill: ['peak', 'top'], onError });
  await node.waitForRebuilds();
  expect(await node.read(peaks)).toEqual([500, 500]);
  expect(reports.join()).toContain('`skipBackfill` has skipped the build of peak');
  expect(reports.join()).not.toContain('first batches');
});

describe('a bare machine', () => {
  function machineOf(number: number, options: object = {}, count = 3) {
    const { tables, commands, projections } = chainOf(number, 'log');
    const all = { tables, commands, projections: projections.slice(0, count), lineage: 'x', onError() {}, ...options };
    return createFsm({ ...(all as object), tables, commands });
  }
  function propose(fsm: ReturnType<typeof machineOf>, entries: Iterable<Uint8Array>): void {
    for (const data of entries) fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  }
  function snapshotOf(count: number) {
    const old = machineOf(1, {}, count);
    propose(old, [...old.setupEntries(), old.encode('add', { id: 'a', points: 5 })]);
    return old.snapshot();
  }

  it.each([
    ['reads one that is rebuilt', 2, 3, [500, 500]],
    ['is new or has changed', 1, 1, [200, 200]],
  ])('needs `skipBackfill` for a projection from the log that %s', async (problem, number, count, rows) => {
    const refused = machineOf(number).restore(snapshotOf(count).persist());
    await expect(refused).rejects.toMatchObject({ code: 'ProjectionStale', projection: 'peak' });
    await expect(refused).rejects.toThrow(new RegExp(`${problem}.*skipBackfill: \\['peak'\\]`));
    await expect(refused).rejects.not.toThrow(/release|node|`rebuild/);
    const partly = machineOf(number, { skipBackfill: ['peak'] });
    await expect(partly.restore(snapshotOf(count).persist())).rejects.toMatchObject({ projection: 'top' });

    const fsm = machineOf(number, { skipBackfill: ['peak', 'top'] });
    await fsm.restore(snapshotOf(count).persist());
    propose(fsm, fsm.setupEntries({ redefine: true }));
    propose(fsm, [fsm.encode('add', { id: 'b', points: 2 })]);
    expect(fsm.store.read(peaks)).toEqual(rows);
    for (const later of [machineOf(number), machineOf(number, { skipBackfill: ['peak', 'top'] })]) {
      await later.restore(fsm.snapshot().persist());
      expect([later.store.read(peaks), later.stateHash()]).toEqual([rows, fsm.stateHash()]);
    }
  });
});
