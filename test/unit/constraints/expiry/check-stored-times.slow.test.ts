import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, planRelease, readSnapshot, upgrade } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Row, Store } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { deployingCluster, deployingWorld } from '../../../support/state-machines/deploys.js';
import { openRelease, put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';

const LATER = Date.UTC(2100, 0, 1);
const ROW = { id: 'a', exp: LATER / 1000 };
const exp = z.number().nullable();
const first = { tables: { tokens: rowsWith({ exp }) } };
const expiring = { tables: { tokens: rowsWith({ exp }, { expires: 'exp' }) } };
const migrated = {
  ...expiring,
  migrate: { tokens: { 2: (row: Row) => ({ ...row, exp: Number(row['exp']) * 1000 }) } },
};
const refusal = { code: 'SchemaIncompatible', reason: 'ExpiryInSeconds', table: 'tokens', key: ['a'], path: 'exp' };
const add = commandOn(first.tables)(z.object({}), (tx) => void tx.tokens.put(ROW));

describe('a release that adds `expires` to times in seconds', () => {
  it.each([false, true])('is refused, also by a plan, until it converts them (snapshots: %s)', async (snapshots) => {
    const { run, log, bytes } = releaseFolder(snapshots);
    await run(first, put('tokens', { id: 'x', exp: 0 }, { id: 'y', exp: -1 }, ROW));
    const stored = bytes();
    const upgrades = [upgrade({ name: 'nothing', from: first.tables, to: expiring.tables, run() {} })];
    const { problems } = await planRelease({ ...expiring, log });
    for (const more of [{}, { expiry: 'transactions' }, { upgrades }])
      await expect(run({ ...expiring, ...more })).rejects.toMatchObject({ ...refusal, message: problems[0] });
    expect(bytes()).toBe(stored);
    expect(await run(migrated, rowsOf('tokens'))).toEqual([{ id: 'a', exp: LATER }]);
  });

  it('is refused for a Date that was made from seconds', async () => {
    const { run } = releaseFolder();
    await run({ tables: { tokens: rowsWith({ exp: z.date() }) } }, put('tokens', { ...ROW, exp: new Date(ROW.exp) }));
    const tokens = rowsWith({ exp: z.date() }, { expires: 'exp' });
    await expect(run({ tables: { tokens } })).rejects.toMatchObject(refusal);
  });

  it('is refused on a shared log, and as a standby', async () => {
    const medium = new BlockMedium();
    const shared = sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });
    for (const [log, more] of [[shared, {}] as const, [releaseFolder().log, { standby: true }] as const]) {
      await using running = await openRelease(first, log);
      await put('tokens', ROW)(running);
      await expect(openRelease({ ...expiring, ...more }, log)).rejects.toMatchObject(refusal);
    }
  });

  it('refuses a snapshot for a new store, for a new log, and for a restore', async () => {
    const toBytes = (store: Store) => store.snapshot().toBytes();
    const bytes = await releaseFolder().run<Uint8Array>(first, put('tokens', ROW), toBytes);
    const snapshot = await readSnapshot(bytes, { codec: avro });
    expect(() => createStore({ ...expiring, snapshot })).toThrow(expect.objectContaining(refusal));
    const { run } = releaseFolder();
    await expect(run({ ...expiring, snapshot })).rejects.toMatchObject(refusal);
    await expect(run(expiring, (store) => store.restore(bytes))).rejects.toMatchObject(refusal);
  });

  it('is refused by `addTable`', async () => {
    const { run } = releaseFolder();
    await run({}, (store) => put('tokens', ROW)(store.addTable('tokens', first.tables.tokens) as Store));
    const adding = run({ retired: ['tokens'] }, (store) => store.addTable('tokens', expiring.tables.tokens));
    await expect(adding).rejects.toMatchObject(refusal);
  });

  it('is refused by a state machine that restores them', async () => {
    const old = createFsm({ ...first, commands: { add }, lineage: 'tokens' });
    for (const [i, data] of [...old.setupEntries(), old.encode('add', {})].entries())
      old.apply({ index: i + 1, term: 1, data });
    const snapshot = old.snapshot();
    const bytes = Buffer.concat(await Array.fromAsync(snapshot.persist()));
    snapshot.release();
    const next = (release: typeof expiring) => createFsm({ ...release, commands: { add }, lineage: 'tokens' });
    await expect(next(expiring).restore(bytes)).rejects.toMatchObject(refusal);
    await expect(next(migrated).restore(bytes)).resolves.not.toThrow();
  });

  it('does not lead a cluster', async () => {
    const { deploy } = deployingCluster();
    await (await deploy({ ...first, commands: { add } })).run('add', {});
    await expect(deploy({ ...expiring, commands: {} })).rejects.toThrow('the stored row "a" of tokens');
    const corrected = await deploy({ ...migrated, commands: {} });
    expect(rowsOf('tokens')(corrected.store as never)).toEqual([{ id: 'a', exp: LATER }]);
  });

  it('does not lead a cluster whose old leader has written them after the node has started', async () => {
    const { cluster, restart, run, running, errors } = await deployingWorld({ ...first, commands: { add } });
    await cluster.run(6000);
    const { leader } = (await running(cluster.names[0]!)).status();
    const followers = cluster.names.filter((name) => name !== leader);
    for (const name of followers) await restart(name, { ...expiring, commands: { add } });
    await run(leader!, 'add', {});
    await restart(leader!, { ...expiring, commands: { add } });
    expect(errors.map(String).join()).toContain('the stored row "a" of tokens');
    for (const name of followers) expect(rowsOf('tokens')((await running(name)).store as never)).toEqual([ROW]);
  });
});

it('accepts the times that a write accepts, and deletes the rows that have expired', async () => {
  const { run } = releaseFolder();
  const rows = [0, -1, 1e11, Date.now() - 1000, null, LATER].map((time, i) => ({ id: String(i), exp: time }));
  await run(first, put('tokens', ...rows));
  expect(await run(expiring, rowsOf('tokens'))).toEqual(rows.slice(4));
});

it('opens a store that was written with a simulated clock', async () => {
  const { run } = releaseFolder();
  await run({ ...expiring, clock: () => 1000 }, put('tokens', { id: 'a', exp: 5000 }));
  expect(await run({ ...expiring, clock: () => 2000 }, rowsOf('tokens'))).toHaveLength(1);
  expect(await run(expiring, rowsOf('tokens'))).toEqual([]);
});
