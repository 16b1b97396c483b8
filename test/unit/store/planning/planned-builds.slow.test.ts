import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { count, groupBy, sum } from '../../../../src/entries/folds.js';
import { planRelease, readSnapshot, type LogPlan, type ReleasePlan } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { sessionTables } from '../../../../src/entries/server.js';
import type { Db } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { builtBy, copiesIn, copyTables, type Copies } from '../../../support/projections/copies.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { openRelease, put, releaseFolder } from '../../../support/stores/releases.js';
import { unverified } from '../../../support/projections/verification.js';

const buildsIn = ({ changes }: ReleasePlan) =>
  changes.flatMap(({ description }) => /^builds the projection (.*)/.exec(description)?.[1] ?? []);

const ofLog: Copies = { a: { of: 'orders' }, b: { of: 'a' }, c: { of: 'b' }, other: { of: 'orders' } };
const lastOfRows: Copies = { ...ofLog, c: { of: 'b', from: 'rows' } };
const middleOfRows: Copies = { ...ofLog, b: { of: 'a', from: 'rows' } };
const firstOfRows: Copies = { ...ofLog, a: { of: 'orders', from: 'rows' } };
const allOfRows: Copies = { ...firstOfRows, b: middleOfRows['b']!, c: lastOfRows['c']! };

/** The projections, those whose version rises, and the names that are rebuilt. */
type Case = [title: string, copies: Copies, changed: string, rebuilt: string];

const LAST_OF_ROWS: Case = ['a last reader of rows', lastOfRows, 'a', 'abc'];
const CASES: Case[] = [
  ['no change', ofLog, '', ''],
  ['a chain of three', ofLog, 'a', 'abc'],
  ['the middle of a chain', ofLog, 'b', 'bc'],
  ['both ends of a chain', ofLog, 'ac', 'abc'],
  LAST_OF_ROWS,
  ['a reader of rows between two others', middleOfRows, 'a', 'abc'],
  ['a source of rows', firstOfRows, 'a', 'abc'],
  ['a chain of rows', allOfRows, 'a', 'abc'],
];

const shared = (writers: 'one' | 'many') => (): LogPlan => {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', writers });
};

describe.each([
  ['a folder', (): LogPlan => releaseFolder().log, CASES],
  ['a shared log', shared('one'), [LAST_OF_ROWS]],
  ['a log with many writers', shared('many'), [LAST_OF_ROWS]],
])('the plan for %s lists the projections that opening rebuilds', (_, newLog, cases) => {
  it.each(cases)('for %s', async (_title, copies, changed, expected) => {
    for (const rebuild of ['blocking', 'online']) {
      const log = newLog();
      await writeFirstRelease(log, copies);
      const { planned, rebuilt } = await planAndOpen(log, copiesIn(2, copies, changed), rebuild);
      expect({ rebuild, planned, rebuilt }).toEqual({ rebuild, planned: [...expected], rebuilt: [...expected] });
    }
  });
});

describe.each(['blocking', 'online'])('with the rebuild %s, the plan', (rebuild) => {
  it('warns of readers whose history is not retained, and does not list them', async () => {
    const log = await folderWithoutHistory(firstOfRows);
    const { plan, planned, rebuilt, warnings } = await planAndOpen(log, copiesIn(2, firstOfRows, 'a'), rebuild);
    expect([planned, rebuilt]).toEqual([['a'], ['a']]);
    const kept = ['b', 'c'].map((name): unknown => expect.stringContaining(`${name} could not be rebuilt too`));
    expect([plan.warnings, warnings]).toMatchObject([expect.arrayContaining(kept), expect.arrayContaining(kept)]);
  });

  it('lists the readers of rows, which need no history', async () => {
    const log = await folderWithoutHistory(allOfRows);
    const { planned, rebuilt } = await planAndOpen(log, copiesIn(2, allOfRows, 'a'), rebuild);
    const expected = ['a', 'b', 'c'];
    expect([planned, rebuilt]).toEqual([expected, expected]);
  });
});

it('the plan warns of a reader whose folds throw on the rebuilt rows, and does not list it', async () => {
  const { log } = releaseFolder();
  await writeFirstRelease(log, ofLog);
  const failing: Copies = { ...ofLog, c: { of: 'b', refusesInserts: true } };
  const { plan, planned, rebuilt } = await planAndOpen(log, copiesIn(2, failing, 'a'), 'blocking');
  expect({ planned, rebuilt }).toEqual({ planned: ['a', 'b'], rebuilt: ['a', 'b'] });
  expect(plan.warnings).toContainEqual(expect.stringContaining('c could not be rebuilt too'));
});

describe("the plan for a cluster's node lists the projections that the cluster rebuilds", () => {
  const tables = { ...copyTables, ...sessionTables() };
  const commands = { order: commandOn(tables)(z.string(), (tx, id) => void tx.orders.insert({ id, release: 0 })) };

  async function planAndDeploy(first: object, second: object) {
    const { deploy, log } = deployingCluster();
    const old = await deploy({ tables, commands, ...first });
    await old.run('order', 'o1');
    await old.close();
    const plan = await planRelease({ tables, ...second, log, onError: ignore });
    const node = await unverified(() => deploy({ tables, commands, ...second, onError: ignore }));
    await node.waitForRebuilds();
    return { plan, planned: buildsIn(plan), view: node.store.now() as unknown as Db };
  }

  it.each<[string, Copies, string, string]>([
    ['a chain of three', lastOfRows, 'online', 'abc'],
    ['a source of rows', firstOfRows, 'online', 'abc'],
    ['a source of rows, whose readers keep their rows', firstOfRows, 'blocking', 'a'],
    ['a chain of rows', allOfRows, 'online', 'abc'],
    ['a chain of rows, without online builds', allOfRows, 'blocking', 'abc'],
  ])('for %s', async (_, copies, rebuild, expected) => {
    const options = rebuild === 'online' ? { rebuild } : { skipBackfill: expected === 'a' ? ['b', 'c'] : [] };
    const second = { projections: copiesIn(2, copies, 'a'), ...options };
    const { plan, planned, view } = await planAndDeploy({ projections: copiesIn(1, copies) }, second);
    expect([planned, builtBy(2, view)]).toEqual([[...expected], [...expected]]);
    // The second release changes every fold, but only one version.
    const isOfFold = (warning: string): boolean => warning.includes('its code gives other rows');
    expect(plan.warnings.filter(isOfFold)).toContainEqual(expect.stringContaining('the projection other'));
    const kept = plan.warnings
      .filter((warning) => !isOfFold(warning))
      .map((warning) => /but (\w) could not be rebuilt/.exec(warning)?.[1]);
    expect(kept).toEqual(expected === 'a' ? ['b', 'c'] : []);
  });

  it('for readers whose history is not retained, which are left as they are', async () => {
    const { deploy, log } = deployingCluster();
    const old = await deploy({ tables, commands, projections: copiesIn(1, firstOfRows) });
    await old.run('order', 'o1');
    await old.deleteHistory((await old.run('order', 'o2')).index);
    const second = { tables, projections: copiesIn(2, firstOfRows, 'a'), rebuild: 'online', onError: ignore } as const;
    const plan = await planRelease({ ...second, log });
    expect([plan.problems, buildsIn(plan)]).toEqual([[], ['a']]);
    const node = await unverified(() => deploy({ ...second, commands }));
    await node.waitForRebuilds();
    expect(builtBy(2, node.store.now() as unknown as Db)).toContain('a');
  });

  it('for other options with the same version', async () => {
    const counted = groupBy({ name: 'sizes', of: copyTables, by: 'id', measures: { n: count() } });
    const summed = groupBy({ name: 'sizes', of: copyTables, by: 'id', measures: { n: sum('release') } });
    const { planned, view } = await planAndDeploy({ projections: [counted] }, { projections: [summed] });
    expect([planned, view['sizes']!.get('o1')]).toEqual([['sizes'], { id: 'o1', n: 0 }]);
  });
});

function ignore(): void {}

const firstRelease = (copies: Copies) => ({ tables: copyTables, projections: copiesIn(1, copies), retain: 'all' });

/** Returns a snapshot of the store. */
async function writeFirstRelease(log: LogPlan, copies: Copies): Promise<Uint8Array> {
  await using store = await openRelease(firstRelease(copies), log);
  await put('orders', { id: 'o1', release: 0 })(store);
  return await store.snapshot().toBytes();
}

/** A folder that begins with a snapshot, and so lacks the first batches. */
async function folderWithoutHistory(copies: Copies): Promise<LogPlan> {
  const snapshot = await readSnapshot(await writeFirstRelease(releaseFolder().log, copies), { codec: avro });
  const { log } = releaseFolder();
  await (await openRelease({ ...firstRelease(copies), snapshot }, log)).close();
  return log;
}

async function planAndOpen(log: LogPlan, projections: ReturnType<typeof copiesIn>, rebuild: string) {
  const warnings: string[] = [];
  const onError = (error: unknown) => warnings.push((error as Error).message);
  const release = { tables: copyTables, projections, rebuild, retain: 'all', onError };
  const plan = await planRelease({ ...(release as object), log });
  expect(plan.problems).toEqual([]);
  // The folds write their release into the rows, which a verification would repair.
  await using store = await unverified(() => openRelease(release, log));
  await store.waitForRebuilds();
  return { plan, planned: buildsIn(plan), rebuilt: builtBy(2, store.now()), warnings };
}
