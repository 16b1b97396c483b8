// The raftd of memoir 0.13, built from the git history, writes logs in Bolt, and the current one migrates them.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it, vi } from 'vitest';

import { recoverRaft } from '../../../../src/fsm/raft/recover.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';
import {
  buildRaftd,
  leaderOf,
  propose,
  raftNodes,
  TextListener,
  until,
  untilVoters,
  type TestNode,
} from '../../../support/state-machines/raft-nodes.js';

const RELEASE = '1f6edc7e7';
const built = suiteFolder();
const unwrapped = join(built, 'raftd/bin/raftd');
/** The frames between Node and raftd have not changed, so a script only hides the old number of the protocol. */
const old = { binary: join(built, 'old-raftd') };

beforeAll(() => {
  buildRaftd();
  execFileSync('tar', ['-x'], { cwd: built, input: execFileSync('git', ['archive', RELEASE, 'raftd'], { cwd: root }) });
  execFileSync(process.execPath, [join(built, 'raftd/build.mjs'), 'build']);
  const script = `#!/bin/sh\n[ "$1" = serve ] && exec "${unwrapped}" serve\nexec "${join(root, 'raftd/bin/raftd')}"\n`;
  writeFileSync(old.binary, script, { mode: 0o755 });
}, 300_000);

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

it('refuses a binary with another protocol', async () => {
  await expect((await raftNodes()).start('a', { binary: unwrapped })).rejects.toThrow('has the protocol');
});

it('leaves the log as it is while another process writes it', async () => {
  const nodes = await raftNodes();
  const first = await nodes.alone(old);
  await expect(nodes.start('a')).rejects.toMatchObject({ code: 'LogLocked' });
  await propose(first, 'later');
  await first.raft.close();
  expect((await nodes.alone()).listener.texts).toEqual(['later']);
});

it('migrates each member when it starts, with the same snapshots and entries', async () => {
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

  const last = await nodes.start('c');
  await until(() => expect(last.listener.texts).toEqual(['covered', 'logged', 'later']));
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

it('migrates a sole member, and erases what the old file had', async () => {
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
