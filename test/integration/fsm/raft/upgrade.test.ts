// The raftd of memoir 0.13, built from the git history, meets the current one.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it, vi } from 'vitest';

import { recoverRaft } from '../../../../src/fsm/raft/recover.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';
import {
  ask,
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

const RELEASE = '1f6edc7e7';
const built = suiteFolder();
const unwrapped = join(built, 'raftd/bin/raftd');
/** The frames between Node and raftd have not changed, so a script only hides the old number of the protocol. */
const old = { binary: join(built, 'old-raftd') };
const refusal = {
  code: 'OptionInvalid',
  message: expect.stringMatching(/has changed nothing.*runs memoir 0\.13 or earlier.*stop all nodes/),
};

beforeAll(() => {
  buildRaftd();
  execFileSync('tar', ['-x'], { cwd: built, input: execFileSync('git', ['archive', RELEASE, 'raftd'], { cwd: root }) });
  execFileSync(process.execPath, [join(built, 'raftd/build.mjs'), 'build']);
  const script = `#!/bin/sh\n[ "$1" = serve ] && exec "${unwrapped}" serve\nexec "${join(root, 'raftd/bin/raftd')}"\n`;
  writeFileSync(old.binary, script, { mode: 0o755 });
}, 300_000);

const idOf = ({ raft }: TestNode) => raft.id as Id;
const closeAll = (nodes: readonly TestNode[]) => Promise.all(nodes.map(({ raft }) => raft.close()));

function filesIn(dir: string) {
  return readdirSync(dir, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return [path, entry.isFile() ? readFileSync(path, 'base64') : 'a folder'];
  });
}

/** A cluster of 0.13 in which each node has a snapshot, and an entry after it. */
async function oldCluster() {
  const nodes = await raftNodes();
  const all = await nodes.three(old);
  const covered = await propose(all[0], 'covered');
  for (const { raft } of all) await until(() => raft.compact(covered));
  const logged = { index: await propose(all[0], 'logged'), term: (await all[0].raft.status()).term };
  for (const { listener } of all) await until(() => expect(listener.texts).toEqual(['covered', 'logged']));
  return { nodes, all, logged };
}

it('refuses the raftd of 0.13 as its binary', async () => {
  await expect((await raftNodes()).start('a', { binary: unwrapped })).rejects.toThrow('has the protocol');
});

it('refuses to join a running cluster of 0.13, and leaves a folder that 0.13 opens again', async () => {
  const { nodes, all } = await oldCluster();
  const id = idOf(all[2]);
  await expect(nodes.start(id)).rejects.toMatchObject({ code: 'LogLocked' });
  await all[2].raft.close();
  const before = filesIn(nodes.optionsOf(id).dir);
  const listener = new TextListener(id);
  await expect(nodes.start(id, {}, listener)).rejects.toMatchObject(refusal);
  expect(listener).toEqual(new TextListener(id));
  expect(filesIn(nodes.optionsOf(id).dir)).toEqual(before);

  await expect(nodes.start('d', { join: [nodes.addresses[idOf(all[0])]] })).rejects.toMatchObject(refusal);
  expect(existsSync(nodes.optionsOf('d').dir)).toBe(false);

  await propose(await leaderOf(all.slice(0, 2)), 'later');
  const back = await nodes.start(id, old);
  await until(() => expect(back.listener.texts).toEqual(['covered', 'logged', 'later']));
});

it('waits unchanged for a majority, also while a cluster of 0.13 starts around it', async () => {
  const { nodes, all } = await oldCluster();
  await closeAll(all);
  const { dir } = nodes.optionsOf('a');
  const before = filesIn(dir);
  const waiting = await nodes.start('a');
  const { raft } = waiting;
  expect((await raft.health!()).clusterProblem).toMatch(/waits until a majority.*cannot reach "b"/);
  expect(await raft.members()).toHaveLength(3);
  for (const call of [() => propose(waiting, 'x'), () => ask(waiting, 'x'), () => raft.readBarrier()])
    await expect(call()).rejects.toMatchObject({ code: 'LogRefused' });
  await expect(recoverRaft({ dir })).rejects.toMatchObject({ code: 'LogLocked' });

  const others = await Promise.all([nodes.start('b', old), nodes.start('c', old)]);
  await propose(await leaderOf(others), 'later');
  await until(async () => expect((await raft.health!()).clusterProblem).toContain('runs memoir 0.13 or earlier'));
  await raft.close();
  expect(waiting.listener).toEqual(new TextListener('a'));
  // The refused recovery has left its empty lock file.
  expect(filesIn(dir).filter(([path]) => path !== join(dir, 'raft.lock'))).toEqual(before);
});

it('migrates once a majority has started, with the same snapshots and entries, and keeps 0.13 out', async () => {
  const { nodes, all, logged } = await oldCluster();
  const { clusterId } = await all[0].raft.status();
  await closeAll(all);
  const listener = new TextListener('a');
  const apply = vi.spyOn(listener, 'apply');
  const upgraded = [await nodes.start('a', {}, listener), await nodes.start('b')];
  const leader = await leaderOf(upgraded);
  await propose(leader, 'later');
  for (const one of upgraded) await until(() => expect(one.listener.texts).toEqual(['covered', 'logged', 'later']));
  expect(apply.mock.calls.flat(2)[0]).toEqual({ ...logged, data: Buffer.from('logged') });
  expect(await leader.raft.status()).toMatchObject({ clusterId });

  const { term } = await leader.raft.status();
  const outdated = await nodes.start('c', old);
  await until(async () => expect((await outdated.raft.status()).leaderProblem).toContain('cannot reach "a"'));
  await until(async () => expect((await leader.raft.status()).refusedPeer).toMatch(/"c" at .* runs memoir 0\.13/));
  await expect(ask(outdated, 'x')).rejects.toMatchObject({ code: 'LogRefused' });
  expect(outdated.listener).toMatchObject({ texts: ['covered'], leaders: [] });
  expect(await leader.raft.status()).toMatchObject({ term });
  await outdated.raft.close();

  const last = await nodes.start('c');
  await until(() => expect(last.listener.texts).toEqual(['covered', 'logged', 'later']));
  await last.raft.close();
  await expect(nodes.start('c', old)).rejects.toThrow('invalid database');
});

it('lets a member that has lost its folder join during the upgrade, and not found a second cluster', async () => {
  const { nodes, all } = await oldCluster();
  await closeAll(all);
  nodes.wipe('a');
  const upgraded: TestNode[] = [];
  for (const id of ['a', 'b', 'c'] as const) upgraded.push(await nodes.start(id, { bootstrap: nodes.founders }));
  await untilVoters(upgraded, ['a', 'b', 'c']);
  for (const { listener } of upgraded) await until(() => expect(listener.texts).toEqual(['covered', 'logged']));
});

it('migrates a member whose log knows none of the current members, when their leader calls', async () => {
  const nodes = await raftNodes();
  const a = await nodes.alone(old);
  const joining = { ...old, join: [nodes.addresses.a] };
  const b = await nodes.start('b', joining);
  const c = await nodes.start('c', joining);
  await untilVoters([a, b, c], ['a', 'b', 'c']);
  await c.raft.close();
  const d = await nodes.start('d', joining);
  await untilVoters([a, b, d], ['a', 'b', 'c', 'd']);
  await a.raft.remove('b');
  await b.raft.close();
  const replacement = { dir: join(nodes.folder, 'e'), id: 'e' };
  const e = await nodes.start('b', { ...joining, ...replacement });
  await untilVoters([a, d, e], ['a', 'c', 'd', 'e']);
  await a.raft.leave();
  await untilVoters([d, e], ['c', 'd', 'e']);
  await closeAll([a, d, e]);

  const lagging = await nodes.start('c');
  await propose(await leaderOf([await nodes.start('d'), await nodes.start('b', replacement)]), 'later');
  await until(() => expect(lagging.listener.texts).toEqual(['later']));
});

it('migrates a sole member immediately, and erases what the old file had', async () => {
  const nodes = await raftNodes();
  const first = await nodes.alone(old);
  const index = await propose(first, 'secret');
  await first.raft.close();
  const { dir } = nodes.optionsOf('a');
  await expect(nodes.start('b', { dir })).rejects.toThrow('belongs to the node "a"');

  const { raft, listener } = await nodes.alone();
  expect(listener.texts).toEqual(['secret']);
  listener.texts = [];
  await raft.compact(index);
  await raft.close();
  for (const [path, bytes] of filesIn(dir)) expect(Buffer.from(bytes!, 'base64').includes('secret'), path).toBe(false);
});

it('recovers a member of 0.13 as a new cluster', async () => {
  const { nodes, all } = await oldCluster();
  await closeAll(all);
  await recoverRaft({ dir: nodes.optionsOf('a').dir });
  expect((await nodes.alone()).listener.texts).toEqual(['covered', 'logged']);
});
