import { expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../src/codecs/avro/avro-codec.js';
import { json } from '../../../../src/codecs/json/json-codec.js';
import { commandOn } from '../../../../src/entries/commands.js';
import type { ConsensusListener, Entry } from '../../../../src/entries/fsm.js';
import { table } from '../../../../src/entries/index.js';
import { summarizeSnapshot } from '../../../../src/features/state-machines/snapshot-summary.js';
import { NODE, type NodeInternals } from '../../../../src/fsm/host/node-internals.js';
import type { NodeMachine } from '../../../../src/fsm/host/state/node-machines.js';
import { localCluster } from '../../../../src/tools/testing/local-cluster.js';
import { activeStoreOf } from '../../../../src/store/facade.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { ada, copies, ledger, totals } from '../../../support/state-machines/ledger.js';
import { testCluster, type TestNode } from '../../../support/state-machines/nodes.js';

// A member crashes before each call of its disk in an activation. It starts again with what the disk has, gets the
// cluster's entries again, and must end in the state of a member that has not crashed.

const Account = z.object({ id: z.string(), cents: z.number(), currency: z.string() });
const tables = { ...ledger.tables, accounts: table(Account, { primaryKey: 'id' }) };
const migrated = {
  tables,
  migrate: { accounts: { 2: (row: { cents: number }) => ({ ...row, cents: 100 * row.cents, currency: 'EUR' }) } },
  commands: { pay: ledger.commands.pay, open: commandOn(tables)(Account, (tx, row) => void tx.accounts.put(row)) },
};
const online = (version: number) => ({ projections: [totals(version)], rebuild: 'online' });

/** What each release changes in the ledger. The last one is activated while the member crashes. */
const DEPLOYS: Readonly<Record<string, readonly object[]>> = {
  'a migration': [{}, migrated],
  'a projection that is rebuilt online': [online(1), online(2)],
  'a projection that is rebuilt from rows': [{ projections: [copies(1)] }, { projections: [copies(2)] }],
  'a projection that keeps its rows': [{}, { projections: [totals(2)], skipBackfill: ['totals'] }],
  'a rollback': [online(1), online(2), online(1)],
  'only other commands': [{}, { commands: { pay: ledger.commands.pay } }],
};

/** A store saves a snapshot when it closes, if it has appended this many bytes. */
const CLOSING_BYTES = 2 ** 18;

const AT_CLOSING = { log: {}, id: 'x'.repeat(CLOSING_BYTES / 4), isAsked: false };
const ON_REQUEST = { log: { snapshotEvery: { batches: 3 } }, id: 'x', isAsked: true };

type Schedule = typeof AT_CLOSING;

const rowsOf = ({ store }: TestNode) =>
  activeStoreOf(store).read((db) =>
    ['accounts', 'totals', 'copies'].map((name) => [
      ...((Reflect.get(db, name) as typeof db.jobs | undefined)?.scan() ?? []),
    ]),
  );

const stateOf = (node: TestNode) => ({ release: node.status().release, hash: node.stateHash(), rows: rowsOf(node) });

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

/** Asks for a snapshot right after the batch of an activation, as a member does that copies the state. */
function askForSnapshot(node: TestNode): void {
  const { folder } = (node as unknown as { [NODE]: NodeInternals })[NODE].machines.current as NodeMachine;
  activeStoreOf(node.store)
    .changes()
    .subscribe(({ meta }) => {
      if (meta['command'] === 'memoir.activate') folder!.saveSnapshot().catch(() => undefined);
    });
}

/** Deploys the releases on a leader and a member, and records the member's entries and crashes. */
async function deploy(changes: readonly object[], schedule: Schedule, { isNewCluster = false } = {}) {
  const { cluster, open } = testCluster();
  const host = new SimulatedHost();
  const disk = new SimulatedDisk();
  const leaderLog = new SimulatedHost().plan(new SimulatedDisk(), { segmentBytes: 2 ** 24 });
  const logOn = (one: SimulatedDisk) => host.plan(one, { segmentBytes: 2 ** 24, isCopy: false, ...schedule.log });
  const entries = new Map<number, Entry>();
  const recording = (listener: ConsensusListener) =>
    cluster.member('n2').start({
      ...listener,
      apply(given) {
        for (const entry of given) entries.set(entry.index, entry);
        return listener.apply(given);
      },
    });
  const releases = changes.map((change, i) => ({ ...ledger, ...change, release: i + 1 }));
  const programs = releases.map((release, i) => ({ ...release, previous: releases[i - 1], activation: 'manual' }));
  let crashes = new Map<string, SimulatedDisk>();
  let expected!: ReturnType<typeof stateOf>;
  for (const program of isNewCluster ? programs.slice(-1) : programs) {
    const isLast = program === programs.at(-1);
    if (isLast && isNewCluster) crashes = watchCrashes(disk);
    const member = await open('n2', { ...program, log: logOn(disk) }, { start: recording });
    const leader = await open('n1', { ...program, log: leaderLog });
    cluster.elect('n1');
    await member.read(() => undefined);
    if (program.release > member.status().release) {
      for (let cents = 1; cents <= (isLast ? 6 : 1); cents++)
        await leader.previous!.run('set', { id: cents === 1 ? 'ada' : schedule.id + cents, cents });
      await member.read(() => undefined);
      if (isLast) crashes = watchCrashes(disk);
      if (schedule.isAsked) askForSnapshot(member);
      await leader.activate();
    }
    await leader.run('set' in program.commands ? 'set' : 'pay', ada(1));
    await expect.poll(() => leader.status().rebuilds, { interval: 5 }).toBeUndefined();
    await leader.run('pay', ada(7));
    expected = await leader.read(() => stateOf(leader));
    await member.read(() => undefined);
    await Promise.all([member.close(), leader.close()]);
  }
  host.kill();
  const program = programs.at(-1)!;
  return { host, logOn, program, expected, crashes, entries: [...entries.values()] };
}

type Deployed = Awaited<ReturnType<typeof deploy>>;

/** Starts a member on a disk, gives it all entries, and returns its state. */
async function restart({ host, logOn, entries }: Deployed, disk: SimulatedDisk, program: object) {
  const { open, errors, skews } = testCluster();
  // As a founder of the cluster, it does not ask a leader for the results of the entries.
  skews.set('n2', -Date.now());
  let listener!: ConsensusListener;
  const start = (given: ConsensusListener) => {
    listener = given;
    return localCluster()
      .member('n2')
      .start({ ...given, onLeader: () => {} });
  };
  const node = await host.fireTimersUntil(open('n2', { ...program, log: logOn(disk) }, { start }));
  await listener.apply(entries);
  const state = stateOf(node);
  await node.close();
  expect(errors.filter(({ isWarning }) => isWarning !== true)).toEqual([]);
  return state;
}

/** The snapshots that name one release as active, and have the tables of another. Version 0.10 cannot open them. */
function unconverted(disk: SimulatedDisk): readonly string[] {
  return disk.paths
    .filter((path) => /snapshot-\d+\.avro$/.test(path))
    .filter((path) => {
      const { release, writtenBy = 0 } = summarizeSnapshot(disk.bytesOf(path), [json, avro]);
      return writtenBy !== release.number;
    });
}

async function checkCrashes(deployed: Deployed): Promise<void> {
  const { crashes, program, expected } = deployed;
  expect(crashes.size).toBeGreaterThan(10);
  for (const [files, disk] of crashes) {
    expect(unconverted(disk), files).toEqual([]);
    expect(await restart(deployed, disk, program), files).toEqual(expected);
    expect(await restart(deployed, disk, { ...program, previous: undefined }), files).toEqual(expected);
  }
}

it.each(Object.keys(DEPLOYS))(
  'a member with periodic and requested snapshots survives a crash at any moment of activating %s',
  async (name) => checkCrashes(await deploy(DEPLOYS[name]!, ON_REQUEST)),
);

it.each(['a migration', 'a projection that is rebuilt online'])(
  'a member that is due for a snapshot at closing survives a crash at any moment of activating %s',
  async (name) => checkCrashes(await deploy(DEPLOYS[name]!, AT_CLOSING)),
);

it.each(['a migration', 'a projection that is rebuilt online'])(
  'a founder survives a crash at any moment of the first activation, if its program has two releases with %s',
  async (name) => checkCrashes(await deploy(DEPLOYS[name]!, ON_REQUEST, { isNewCluster: true })),
);

it('a start with only the previous release, which is refused, leaves a folder that the new program opens', async () => {
  const deployed = await deploy([online(1), online(2)], AT_CLOSING);
  const { crashes, program, expected } = deployed;
  for (const [files, disk] of crashes) {
    await deployed.host
      .fireTimersUntil(
        testCluster().open('n2', { ...program.previous, log: deployed.logOn(disk) }, localCluster().member('n2')),
      )
      .then(
        (node) => node.close(),
        (error: unknown) => expect(error).toMatchObject({ reason: 'ReleaseDiffers' }),
      );
    expect(await restart(deployed, disk, program), files).toEqual(expected);
  }
});

it.each(['a migration', 'a projection that is rebuilt from rows', 'a projection that keeps its rows'])(
  'a backup from any moment of activating %s is restored and upgraded',
  async (name) => {
    const { host, logOn, program, expected, crashes } = await deploy(DEPLOYS[name]!, ON_REQUEST);
    const [accounts, , derived] = expected.rows;
    for (const [files, disk] of crashes) {
      await host.fireTimersUntil(logOn(disk).updateBackup('backup'));
      const node = await testCluster().open('n1', program);
      await node.waitForRelease();
      await node.restore(host.plan(disk, { dir: 'backup' }), { keepHistory: false });
      await node.activate();
      // The backup may lack the newest accounts.
      const [restored, , rebuilt] = rowsOf(node);
      expect(restored!.length, files).toBeGreaterThan(0);
      expect(accounts, files).toEqual(expect.arrayContaining(restored!));
      expect(derived, files).toEqual(expect.arrayContaining(rebuilt!));
      await node.close();
    }
  },
);
