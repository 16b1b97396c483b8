import { X509Certificate } from 'node:crypto';

import { beforeAll, expect, it } from 'vitest';

import { certificate } from '../../../support/network/certificate.js';
import {
  buildRaftd,
  leaderOf,
  raftNodes,
  until,
  untilVoters,
  type Id,
  type TestNode,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 300_000);

const untilProblem = ({ raft }: TestNode, problem: RegExp) =>
  until(async () => expect((await raft.health!()).clusterProblem).toMatch(problem));

it('health() reports that a node was removed while it was down, and that quorum is lost', async () => {
  const nodes = await raftNodes();
  const [leader, follower, removed] = await nodes.three();
  expect(await leader.raft.health!()).toEqual({});
  await removed.raft.close();
  await leader.raft.remove(removed.raft.id);
  // A leader makes a last, delayed attempt to replicate to a removed member (`replicate` in hashicorp/raft's
  // replication.go). Its restart ends that attempt, so the removed node has to ask.
  await leader.raft.close();
  const restarted = await nodes.start(leader.raft.id as Id);
  await leaderOf([restarted, follower]);
  await untilProblem(await nodes.start(removed.raft.id as Id), /was removed from the cluster, according to/);
  await follower.raft.close();
  await untilProblem(restarted, new RegExp(`no leader: it cannot reach "${follower.raft.id}"`));
  const renewal = restarted.raft.renewTls(certificate(nodes.folder, 'new'));
  await expect(renewal).rejects.toThrow('has started with tls');
});

it('explains failing handshakes, which a renewal ends without a restart', async () => {
  const nodes = await raftNodes();
  const old = certificate(nodes.folder, 'old');
  const tls = certificate(nodes.folder, 'new');
  await (await nodes.alone()).raft.close();
  const a = await nodes.start('a', { tls: old });
  const b = await nodes.start('b', { tls, join: [nodes.addresses.a] });
  await untilProblem(b, /has not joined.*unknown authority/);
  await a.raft.renewTls(tls);
  await untilVoters([a, b], ['a', 'b']);
  expect((await a.raft.health!()).certificateExpiresAt).toBe(Date.parse(new X509Certificate(tls.cert).validTo));

  for (const bad of [{ key: old.key }, { ca: old.ca }, { cert: 'a.pem' }])
    await expect(a.raft.renewTls({ ...tls, ...bad })).rejects.toMatchObject({ code: 'OptionInvalid' });
  await b.raft.close();
  const refused = await nodes.start('b', { tls: { ...old, ca: tls.ca } });
  await untilProblem(refused, /cannot reach "a".*tls: /);
  await refused.raft.renewTls(tls);
  await (await leaderOf([a, refused])).raft.remove('b');
  await untilProblem(refused, /was removed/);
});
