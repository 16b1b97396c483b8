import { beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { event, readAt, table, upgrade } from '../../../../src/entries/index.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { packAllUpdates } from '../../../support/logs/small-thresholds.js';
import { ada, copies, ledger, totals } from '../../../support/state-machines/ledger.js';
import { testCluster, type TestNode } from '../../../support/state-machines/nodes.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

beforeEach(packAllUpdates);

// A member crashes before each call of its disk, during a deploy or while its history is replaced. It starts again with
// what the disk has, and must end with the state and the history of a member that has not crashed.

const Account = z.object({ id: z.string(), cents: z.number(), currency: z.string() });
const tables = { ...ledger.tables, accounts: table(Account, { primaryKey: 'id' }) };
const migrated = {
  tables,
  migrate: { accounts: { 2: (row: { cents: number }) => ({ ...row, cents: 100 * row.cents, currency: 'EUR' }) } },
  commands: { pay: ledger.commands.pay, open: commandOn(tables)(Account, (tx, row) => void tx.accounts.put(row)) },
};
const { accounts } = ledger.tables;
const upgraded = {
  tables: { ...ledger.tables, archive: accounts },
  upgrades: [
    upgrade({
      name: 'archive',
      from: { accounts },
      to: { archive: accounts },
      portions: { of: 'accounts', rows: 3 },
      run: (_old, tx, rows) => rows.forEach((row) => tx.archive.insert(row)),
    }),
  ],
};
const online = (version: number) => ({ projections: [totals(version)], rebuild: 'online' });

/** What each release changes in the ledger. The member crashes while the last one is deployed. */
const DEPLOYS: Readonly<Record<string, readonly object[]>> = {
  'a migration': [{}, migrated],
  'a data upgrade': [{}, upgraded],
  'a projection that is rebuilt online': [online(1), online(2)],
  'a projection that is rebuilt from rows': [{ projections: [copies(1)] }, { projections: [copies(2)] }],
  'a projection that keeps its rows': [{}, { projections: [totals(2)], skipBackfill: ['totals'] }],
  'a rollback': [online(1), online(2), online(1)],
};

const ERASABLE = { events: { Paid: event(ledger.events.Paid, { personal: [] }) }, projections: [] };
const SECRET = 'Lovelace';

const rowsIn = (db: object, name: string) => [
  ...((Reflect.get(db, name) as { scan(): Iterable<object> } | undefined)?.scan() ?? []),
];
const rowsOf = (node: TestNode) =>
  node.read((db) => ['accounts', 'totals', 'copies', 'archive'].map((name) => rowsIn(db, name)));

async function stateOf(node: TestNode) {
  const rows = await rowsOf(node);
  const { lineage, retainedFrom, head } = node.store;
  const past = await readAt(node.store, Math.min(retainedFrom + 1, head), (db) => rowsIn(db, 'accounts'));
  return { rows, past, lineage, retainedFrom, index: node.appliedIndex, hash: node.stateHash() };
}

/** Collects the different contents that the disk has after a kill or a power cut before one of its next calls. */
function watchCrashes(disk: SimulatedDisk): Map<string, SimulatedDisk> {
  const found = new Map<string, SimulatedDisk>();
  disk.faults = (_, name) => {
    if (['read', 'size', 'list'].includes(name)) return undefined;
    for (const left of [disk.copy(), disk.afterCrash({ names: 0, bytes: 0 })]) {
      const files = left.paths.filter((path) => !path.includes('lock'));
      found.set(files.map((path) => `${path} ${left.bytesOf(path).length}`).join(), left);
    }
    return undefined;
  };
  return found;
}

/** Two nodes with a few accounts. `member` is the one that crashes. */
async function started(program: object) {
  const { cluster, open, errors } = testCluster();
  const host = new SimulatedHost();
  const disks = { member: new SimulatedDisk(), witness: new SimulatedDisk() };
  const logOn = (disk: SimulatedDisk) =>
    host.plan(disk, { segmentBytes: 2 ** 24, isCopy: false, snapshotEvery: { batches: 3 } });
  const start = (id: keyof typeof disks, changes: object, disk = disks[id]) =>
    host.fireTimersUntil(open(id, { ...ledger, ...changes, log: logOn(disk) }));
  const nodes = { member: await start('member', program), witness: await start('witness', program) };
  for (let cents = 1; cents <= 5; cents++) await nodes.member.run('set', { id: `x${cents}`, cents });
  await nodes.witness.run('pay', ada(7));

  /** Starts the member on a disk, and compares it with the witness. */
  async function check(files: string, disk: SimulatedDisk, changes: object, also?: () => Promise<void>) {
    host.kill();
    await using node = await start('member', changes, disk);
    expect(await stateOf(node), files).toEqual(await stateOf(nodes.witness));
    await also?.();
    expect(
      errors.filter(({ isWarning }) => isWarning !== true),
      files,
    ).toEqual([]);
  }
  return { cluster, errors, host, disks, nodes, logOn, start, check };
}

/** Deploys the releases. The node that is restarted first leads afterwards. */
async function deployed(name: string, first: 'member' | 'witness') {
  const releases = DEPLOYS[name]!;
  const test = await started(releases[0]!);
  const { cluster, nodes, start, disks } = test;
  let crashes = new Map<string, SimulatedDisk>();
  for (const program of releases.slice(1)) {
    crashes = watchCrashes(disks.member);
    for (const id of [first, first === 'member' ? 'witness' : 'member'] as const) {
      await nodes[id].close();
      nodes[id] = await start(id, program);
      await nodes[id].run('pay', ada(1));
    }
    expect(cluster.leader).toBe(first);
    for (const node of Object.values(nodes)) await node.waitForRebuilds();
  }
  await nodes.member.close();
  await nodes.witness.waitForRelease();
  disks.member.faults = () => undefined;
  expect(crashes.size).toBeGreaterThan(5);
  return { ...test, crashes, program: releases.at(-1)!, previous: releases.at(-2)! };
}

describe.each([
  ['leads', 'member'],
  ['follows', 'witness'],
] as const)('a member that %s', (_, leader) => {
  it.each(Object.keys(DEPLOYS))('survives a crash at any moment of deploying %s', async (name) => {
    const { crashes, check, program } = await deployed(name, leader);
    for (const [files, disk] of crashes) await check(files, disk, program);
  });

  it.each(['an erasure', 'a restore'])('survives a crash at any moment of %s', async (name) => {
    const { cluster, disks, nodes, check } = await started(ERASABLE);
    const backup = await nodes.witness.store.snapshot().toBytes();
    await nodes.member.run('set', { id: SECRET, cents: 1 });
    cluster.elect(leader);
    await nodes[leader].waitForRelease();
    const crashes = watchCrashes(disks.member);
    if (name === 'a restore') await nodes[leader].restore(backup);
    else await eraseAsAdvised(nodes[leader], { table: 'accounts', key: SECRET });
    await nodes.member.run('pay', ada(1));
    await nodes.member.close();
    await nodes.witness.waitForRelease();
    expect(crashes.size).toBeGreaterThan(10);
    for (const [files, disk] of crashes) {
      const secretFiles = () => disk.paths.filter((path) => Buffer.from(disk.bytesOf(path)).includes(SECRET));
      await check(files, disk, ERASABLE, () => expect.poll(secretFiles, { interval: 5, message: files }).toEqual([]));
    }
  });
});

it('a new member survives a crash at any moment of copying the history', async () => {
  const { nodes, start, check } = await started({});
  await nodes.member.consensus.compact(Infinity);
  await nodes.member.close();
  const empty = new SimulatedDisk();
  const crashes = watchCrashes(empty);
  const node = await start('member', {}, empty);
  await node.read(() => undefined).finally(() => node.close());
  expect(crashes.size).toBeGreaterThan(10);
  for (const [files, disk] of crashes) await check(files, disk, {});
});

it.each(['a migration', 'a data upgrade'])(
  'a start with the release before %s leaves a folder that the new one opens',
  async (name) => {
    const { crashes, check, start, host, errors, program, previous } = await deployed(name, 'member');
    for (const [files, disk] of crashes) {
      host.kill();
      const node = await start('member', previous, disk);
      await Promise.allSettled([node.read(() => undefined)]);
      await node.close();
      expect(errors.splice(0).filter(({ reason, isWarning }) => reason !== 'ReleaseDiffers' && !isWarning)).toEqual([]);
      await check(files, disk, program);
    }
  },
);

it.each([
  'a migration',
  'a data upgrade',
  'a projection that is rebuilt from rows',
  'a projection that keeps its rows',
])('a backup from any moment of deploying %s is restored and upgraded', async (name) => {
  const { host, logOn, nodes, program, crashes } = await deployed(name, 'member');
  const [all, , derived] = await rowsOf(nodes.witness);
  const node = await testCluster().open('n1', { ...ledger, ...program });
  await node.waitForRelease();
  for (const [files, disk] of crashes) {
    host.kill();
    await host.fireTimersUntil(logOn(disk).updateBackup('backup'));
    await node.restore(host.plan(disk, { dir: 'backup' }), { keepHistory: false });
    // The backup may lack the newest accounts.
    const [restored, , rebuilt, archive] = await rowsOf(node);
    expect(restored!.length, files).toBeGreaterThan(0);
    expect(all, files).toEqual(expect.arrayContaining(restored!));
    expect(derived, files).toEqual(expect.arrayContaining(rebuilt!));
    if (name === 'a data upgrade') expect(archive, files).toEqual(restored);
  }
});
