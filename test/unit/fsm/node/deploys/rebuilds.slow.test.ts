import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { projection, table, type MemoirError } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { rejectionOf } from '../../../../support/assertions/thrown-errors.js';
import { holdBuild } from '../../../../support/stores/online-rebuilds.js';
import { ada, copies, ledger, ledgerCluster, peaks, totals } from '../../../../support/state-machines/ledger.js';

const rebuild = 'online';

/** A cluster whose account has had the totals 100 and 70. */
async function paidCluster(first?: object) {
  const test = await ledgerCluster(first);
  for (const cents of [100, -30]) await test.leader().run('pay', ada(cents));
  /** What all nodes have in a table, once nothing is left to build. */
  async function built(name: 'totals' | 'peaks'): Promise<readonly unknown[]> {
    await expect
      .poll(() => test.all().flatMap((node) => node.status().rebuilds ?? []), { timeout: 20_000 })
      .toEqual([]);
    expect(await test.states()).toBe(1);
    for (const { store } of test.all()) store.check({ report: true });
    return [...test.follower().store.now()[name].scan()];
  }
  return { ...test, built };
}

/** A cluster whose leader cannot build version 2 of the totals until `cure` is called. */
async function stuckCluster(changes?: object) {
  const test = await paidCluster({ projections: [totals(), peaks()] });
  let isBroken = true;
  const failing = totals(2, () => {
    if (isBroken) throw new Error('broken fold');
  });
  await test.deploy({ rebuild, projections: [failing, peaks()], ...changes });
  return { ...test, cure: () => void (isBroken = false) };
}

const totalOrZero = commandOn(totals().tables)(z.string(), (tx, id) => {
  try {
    return tx.totals.get(id)?.cents;
  } catch {
    return 0;
  }
});

/** A cluster whose leader has stopped halfway through version 2 of the totals, which will be 200. */
async function buildingCluster() {
  const test = await paidCluster();
  for (let i = 0; i < 30; i++) await test.leader().run('pay', ada(1));
  const { onFold, reached, release } = holdBuild();
  const tables = { ...ledger.tables, ...sessionTables() };
  const commands = { ...ledger.commands, totalOrZero };
  await test.deploy({ rebuild, tables, commands, projections: [totals(2, onFold)] });
  await reached;
  return { ...test, release };
}

describe('during an online rebuild, a node', () => {
  it('holds the commands that need the projection and a live query, but no other call of run', async () => {
    const { leader, follower, release, states } = await buildingCluster();
    const node = follower();
    const seen: unknown[] = [];
    node.store.live((db) => db.totals.get('ada')?.cents).subscribe((cents) => seen.push(cents));
    const calls = [
      node.run('totalOrZero' as 'total', 'ada'),
      node.run('total', 'ada', { id: 'a' }),
      leader().run('total', 'ada'),
    ];
    await node.run('pay', ada(50));
    await leader().run('pay', ada(1));
    await node.read(() => undefined);
    expect(seen).toEqual([]);
    release();
    expect((await Promise.all(calls)).map(({ value }) => value)).toEqual([302, 302, 302]);
    await node.waitForRebuilds();
    expect([seen, await states()]).toEqual([[302], 1]);
  });

  it('answers a call without a batch while another call of the same tick waits', async () => {
    const { follower, release } = await buildingCluster();
    const node = follower();
    await node.run('pay', ada(1), { id: 'a' });
    const waiting = node.run('total', 'ada');
    expect(await node.run('pay', ada(1), { id: 'a' })).toMatchObject({ repeated: true });
    release();
    expect(await waiting).toMatchObject({ value: 202 });
  });

  it('fails a command whose time is up without a Rejection, and leaves its id unused', async () => {
    const { follower, release } = await buildingCluster();
    const error = await rejectionOf(follower().run('total', 'ada', { id: 'a', timeoutMs: 2000 }));
    expect(error).toMatchObject({ code: 'ProjectionStale', projection: 'totals', isRetryable: true });
    expect(error).not.toBeInstanceOf(Rejection);
    await follower().run('pay', ada(1));
    release();
    expect(await follower().run('total', 'ada', { id: 'a' })).toMatchObject({ value: 202 });
  });

  it('ends a wait when it closes, although the leader may still run the command', async () => {
    const { follower } = await buildingCluster();
    const node = follower();
    const error = rejectionOf(node.run('total', 'ada'));
    await node.read(() => undefined);
    await node.close();
    expect(await error).toMatchObject({ code: 'OutcomeUnknown' });
  });

  it('holds a served command, and the later ones of its user only', async () => {
    const { follower, release } = await buildingCluster();
    const handler = serve(follower(), { commands: ledger.commands, authenticate: () => undefined });
    onTestFinished(() => handler.close());
    const user = { id: 'ada' };
    const calls = [handler.run('total', 'ada', { user }), handler.run('pay', ada(50), { user })];
    await handler.run('pay', ada(1), { user: { id: 'bob' } });
    release();
    expect(await Promise.all(calls)).toEqual([202, undefined]);
  });

  it("ends a follower's live queries and commands when the leader's build fails", async () => {
    const { all, follower, deploy } = await paidCluster();
    const failing = totals(2, () => {
      throw new Error('broken fold');
    });
    await deploy({ rebuild, projections: [failing] });
    const reasons: unknown[] = [];
    const error = ({ reason }: MemoirError) => void reasons.push(reason);
    for (const { store } of all()) store.live((db) => db.totals.size).subscribe({ error });
    await follower().run('total', 'ada').catch(error);
    await expect.poll(() => reasons, { timeout: 20_000 }).toEqual(Array.from({ length: 4 }, () => 'RebuildFailed'));
  });
});

describe("a release with rebuild: 'online'", () => {
  it('builds a new projection from old events, rebuilds it with its dependent, and rolls back', async () => {
    const { deploy, follower, restart, built, errors } = await paidCluster({ projections: [] });
    await deploy({ rebuild, projections: [totals(), peaks()] });
    await follower().waitForRebuilds();
    expect(follower().store.now().peaks.get('ada')).toEqual(ada(100));
    await deploy({ rebuild, projections: [totals(2), peaks()] });
    await follower().run('pay', ada(1));
    expect([await built('totals'), await built('peaks')]).toEqual([[ada(142)], [ada(200)]]);
    await restart('n1');
    await restart('n4');
    await deploy({ rebuild, projections: [totals(), peaks()] });
    expect([await built('totals'), await built('peaks'), errors]).toEqual([[ada(71)], [ada(100)], []]);
  });

  it('rolls back a projection whose field was renamed', async () => {
    const { deploy, built } = await paidCluster();
    const renamed = projection({
      name: 'totals',
      version: 2,
      events: ledger.events,
      tables: { totals: table(z.object({ id: z.string(), last: z.number() }), { primaryKey: 'id' }) },
      on: { Paid: (tx, { data }) => void tx.totals.put({ id: data.id, last: data.cents }) },
    });
    await deploy({ rebuild, projections: [renamed] });
    expect(await built('totals')).toEqual([{ id: 'ada', last: -30 }]);
    await deploy({ rebuild, projections: [totals()] });
    expect(await built('totals')).toEqual([ada(70)]);
  });

  it('rebuilds a projection that depends on a changed row-based projection', async () => {
    const { deploy, leader, built } = await paidCluster({ projections: [copies(), peaks('copies')] });
    for (const cents of [9, 1]) await leader().run('set', ada(cents));
    await deploy({ rebuild, projections: [copies(2), peaks('copies')] });
    expect([await built('peaks'), leader().store.now().copies.get('ada')]).toEqual([[ada(18)], ada(2)]);
  });

  it('keeps the tables stale on all nodes through restarts and joins, until a new leader has built them', async () => {
    const { all, leader, follower, restart, stop, built, cure, states } = await stuckCluster();
    await expect(follower().waitForRebuilds()).rejects.toThrow('broken fold');
    await follower().run('pay', ada(1));
    await restart(follower().consensus.id);
    await restart('n4');
    await restart('n5', { log: undefined });
    for (const node of all()) {
      await node.waitForRelease();
      await expect(node.read((db) => db.peaks.size)).rejects.toMatchObject({ code: 'ProjectionStale' });
      await expect(node.run('total', 'ada')).rejects.toMatchObject({ code: 'ProjectionStale' });
    }
    await expect(leader().deleteHistory(1)).rejects.toThrow('needs it to build a projection');
    expect(await states()).toBe(1);
    await stop(leader().consensus.id);
    cure();
    expect(await built('totals')).toEqual([ada(142)]);
    await follower().run('pay', ada(100));
    expect(await built('peaks')).toEqual([ada(342)]);
  });

  it('accepts, after the swap, the retry of a command that failed on the stale table', async () => {
    const { follower, built, cure } = await stuckCluster({ tables: { ...ledger.tables, ...sessionTables() } });
    const handler = serve(follower(), {
      commands: ledger.commands,
      authenticate: () => ({ user: { id: 'ada' } }),
      onError() {},
    });
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"id":"a","name":"total","input":"ada"}',
    };
    const post = async () => (await handler(new Request('http://localhost/commands', request))).status;
    const run = () => follower().run('total', 'ada', { id: 'b' });
    expect(await post()).toBe(503);
    await expect(run()).rejects.toMatchObject({ code: 'ProjectionStale' });
    cure();
    await built('totals');
    expect([await post(), (await run()).value]).toEqual([200, 140]);
    handler.close();
  });

  it('restores a backup from before the swap only with its history', async () => {
    const { leader, follower, stop, root, built, cure } = await stuckCluster();
    const { id } = follower().consensus;
    await stop(id);
    const backup = fileLog({ dir: join(root, id) });
    await expect(leader().restore(backup, { keepHistory: false })).rejects.toThrow('keep that history');
    await leader().restore(backup);
    cure();
    expect(await built('totals')).toEqual([ada(140)]);
  });

  it('is refused after the history was deleted, so the old rows stay in use', async () => {
    const { deploy, leader, built } = await paidCluster();
    await leader().deleteHistory(leader().appliedIndex);
    await expect(deploy({ rebuild, projections: [totals(2)] })).rejects.toThrow('totals');
    await deploy({});
    expect(await built('totals')).toEqual([ada(70)]);
  });

  it('can be followed by a release that corrects a failing fold', async () => {
    const { deploy, built } = await stuckCluster();
    await deploy({ rebuild, projections: [totals(3), peaks()] });
    expect(await built('peaks')).toEqual([ada(300)]);
  });

  it('can be followed by a release that keeps the unfinished rows, with a warning', async () => {
    const { deploy, built, errors } = await stuckCluster();
    await deploy({ skipBackfill: ['totals', 'peaks'], projections: [totals(2), peaks()] });
    expect(await built('totals')).toEqual([ada(70)]);
    expect(errors.find(({ reason }) => reason === 'BackfillSkipped')?.message).toMatch('the rows of version 1');
  });

  it('warns if a leftover skipBackfill keeps the rows of another version', async () => {
    const { deploy, built, errors } = await paidCluster();
    await deploy({ rebuild, skipBackfill: ['totals'], projections: [totals(2)] });
    expect(await built('totals')).toEqual([ada(70)]);
    expect(errors[0]).toMatchObject({ reason: 'BackfillSkipped', projection: 'totals' });
  });

  it.each(['recorded', 'recomputed'])('gives forks from before the swap the new fold, with a %s past', async (past) => {
    const { deploy, leader, built } = await paidCluster();
    const at = leader().store.head - 1;
    await deploy({ rebuild, projections: [totals(2)], projectionPast: past });
    await built('totals');
    using fork = await leader().store.fork({ at });
    expect(fork.now().totals.get('ada')).toEqual(ada(200));
    const read = async () => (await leader().store.asOf(at)).totals.get('ada');
    if (past === 'recorded') await expect(read()).rejects.toThrow('is not up to date');
    else expect(await read()).toEqual(ada(200));
  });
});
