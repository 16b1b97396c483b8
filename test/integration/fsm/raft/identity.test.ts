import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, describe, expect, it, vi } from 'vitest';

import { recoverRaft } from '../../../../src/fsm/raft/recover.js';
import {
  buildRaftd,
  leaderOf,
  propose,
  raftNodes,
  TextListener,
  until,
  untilVoters,
  type Id,
  type TestNode,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

const closeAll = (nodes: readonly TestNode[]) => Promise.all(nodes.map(({ raft }) => raft.close()));

async function clusterIdOf(nodes: readonly TestNode[]): Promise<string> {
  const ids = await Promise.all(nodes.map(async ({ raft }) => (await raft.status()).clusterId));
  expect([...new Set(ids)]).toEqual([expect.any(String)]);
  return ids[0]!;
}

describe('the id of a cluster', () => {
  it('is shared by founders and later members, and outlasts a snapshot and a restart', async () => {
    const nodes = await raftNodes();
    const all = await nodes.three();
    const id = await clusterIdOf(all);
    await all[0].raft.compact(await propose(all[0], 'covered'));
    const joined = await nodes.start('d', { join: [nodes.addresses.b] });
    await untilVoters([joined], ['a', 'b', 'c', 'd']);
    expect(await clusterIdOf([...all, joined])).toBe(id);
    for (const { raft } of all) expect(await raft.status()).not.toHaveProperty('refusedPeer');
    await closeAll([...all, joined]);
    expect(await clusterIdOf([await nodes.start('b')])).toBe(id);
  });

  it('keeps out an earlier cluster with the same ids and addresses', async () => {
    const nodes = await raftNodes();
    const startOld = (id: Id) => nodes.start(id, { dir: join(nodes.folder, `old-${id}`), bootstrap: nodes.founders });
    const old = await Promise.all((['a', 'b', 'c'] as const).map(startOld));
    await untilVoters(old, ['a', 'b', 'c']);
    // Its log is the longer one, so only the id keeps it from replacing the new entries.
    const oldLeader = await leaderOf(old);
    await Promise.all(Array.from({ length: 100 }, () => propose(oldLeader, 'old')));
    const oldId = await clusterIdOf(old);
    await closeAll(old);
    const [kept, ...replaced] = await nodes.three();
    await propose(kept, 'new');
    await closeAll(replaced);

    const returned = await Promise.all(replaced.map(({ raft }) => startOld(raft.id as Id)));
    const leader = await leaderOf(returned);
    await until(async () => expect((await leader.raft.status()).refusedPeer).toContain(await clusterIdOf([kept])));
    await until(() => expect(kept.log.join()).toContain(oldId));
    expect(kept.listener.texts).toEqual(['new']);
  });
});

describe('recoverRaft', () => {
  it('keeps snapshot and entries, and admits wiped nodes once the outdated members have stopped', async () => {
    const nodes = await raftNodes();
    const [old, ...lost] = await nodes.three();
    const [id, first, second] = [old, ...lost].map(({ raft }) => raft.id) as [Id, Id, Id];
    await old.raft.compact(await propose(old, 'covered'));
    const index = await propose(old, 'logged');
    const before = await old.raft.status();
    await closeAll([old, ...lost]);

    const result = await recoverRaft({ dir: nodes.optionsOf(id).dir, entry: Buffer.from('recovered') });
    expect(result).toMatchObject({ id, address: nodes.addresses[id], removed: [first, second] });
    expect(result.clusterId).not.toBe(before.clusterId);
    const listener = new TextListener(id);
    const apply = vi.spyOn(listener, 'apply');
    const options = { bootstrap: nodes.founders };
    const survivor = await leaderOf([await nodes.start(id, options, listener)]);
    const entries = apply.mock.calls.flat(2);
    expect(entries).toMatchObject([{ index }, { index: result.lastIndex }]);
    expect(entries[1]!.term).toBeGreaterThan(before.term);

    const outdated = await nodes.start(first, options);
    nodes.wipe(second);
    const empty = await nodes.start(second, options);
    await until(async () => expect((await empty.raft.status()).joinProblem).toContain('stop the outdated node'));
    await outdated.raft.close();
    nodes.wipe(first);
    const all = [survivor, empty, await nodes.start(first, options)];
    await untilVoters(all, ['a', 'b', 'c']);
    expect(await clusterIdOf(all)).toBe(result.clusterId);
    for (const node of all) expect(node.listener.texts).toEqual(['covered', 'logged', 'recovered']);
    await survivor.raft.close();
    await leaderOf(all.slice(1));
  });

  it('moves a node whose log is empty to a new address, and can be repeated', async () => {
    const nodes = await raftNodes();
    const old = await nodes.alone();
    await old.raft.compact(await propose(old, 'kept'));
    await old.raft.close();
    const { dir } = nodes.optionsOf('a');
    const address = nodes.addresses.d;
    await recoverRaft({ dir, advertise: address });
    const { clusterId } = await recoverRaft({ dir });
    const moved = await nodes.alone({ address, bootstrap: nodes.founders });
    expect(await moved.raft.status()).toMatchObject({ clusterId, members: [{ id: 'a', address }] });
    expect(moved.listener.texts).toEqual(['kept']);
  });

  it('refuses a running node, a wrong address, and a folder without state', async () => {
    const nodes = await raftNodes();
    const { dir } = nodes.optionsOf('a');
    const invalid = { code: 'OptionInvalid' };
    await expect(recoverRaft({ dir })).rejects.toMatchObject(invalid);
    expect(existsSync(dir)).toBe(false);
    const { raft } = await nodes.start('a', { join: [nodes.addresses.b] });
    await expect(recoverRaft({ dir })).rejects.toMatchObject({ code: 'LogLocked' });
    await raft.close();
    await expect(recoverRaft({ dir })).rejects.toThrow('no state');
    await expect(recoverRaft({ dir, advertise: 'no port' })).rejects.toMatchObject({ path: 'advertise' });
    nodes.wipe('a');
    mkdirSync(dir);
    writeFileSync(join(dir, 'raft.db'), 'something else');
    await expect(recoverRaft({ dir })).rejects.toMatchObject(invalid);
  });
});
