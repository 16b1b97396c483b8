import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { certificate } from '../../../support/network/certificate.js';
import { buildProgram } from '../../../support/processes/build-program.js';
import {
  ask,
  buildRaftd,
  ELECTION_MS,
  leaderOf,
  propose,
  raftNodes,
  until,
  untilVoters,
  type Id,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

describe('members', () => {
  it('join through a follower, are removed from one, and leave', async () => {
    const nodes = await raftNodes();
    const [leader, follower, other] = await nodes.three();
    const joined = await nodes.start('d', { join: [nodes.addresses[follower.raft.id as Id]] });
    await untilVoters([leader, joined], ['a', 'b', 'c', 'd']);
    expect(await joined.raft.members()).toContainEqual({ id: 'd', isVoter: true });
    await until(() => expect(joined.listener.leaders.at(-1)).toBe(leader.raft.id));
    await expect(follower.raft.remove('nobody')).rejects.toMatchObject({ code: 'OptionInvalid' });
    await follower.raft.remove(other.raft.id);
    await other.raft.close();
    await leader.raft.leave();
    await untilVoters([follower, joined], [follower.raft.id, 'd']);
  });

  it('are removed without a reachable majority only by force', async () => {
    const nodes = await raftNodes();
    const [first, second, down] = await nodes.three();
    await down.raft.close();
    const refusal = { code: 'OptionInvalid', message: expect.stringContaining(`cannot reach "${down.raft.id}"`) };
    await expect(second.raft.remove(second.raft.id)).rejects.toMatchObject(refusal);
    await expect(second.raft.remove(first.raft.id)).rejects.toMatchObject(refusal);
    await expect(first.raft.leave()).rejects.toMatchObject(refusal);
    await propose(await leaderOf([first, second]), 'still works');

    await expect(first.raft.leave({ force: true })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await first.raft.close();
    const back = await nodes.start(down.raft.id as Id);
    await untilVoters([second, back], [second.raft.id, back.raft.id]);
  });

  it('report a join that keeps failing, and join when the cluster appears', async () => {
    const nodes = await raftNodes();
    const early = await nodes.start('b', { join: [nodes.addresses.a] });
    await until(() => expect(early.log.join()).toMatch(/has not joined.*refused/));
    expect((await early.raft.status()).joinProblem).toContain(nodes.addresses.a);
    await nodes.start('a', { bootstrap: true, join: [nodes.addresses.b] });
    await untilVoters([early], ['a', 'b']);
  });

  it.each(['true', 'a map'])('rejoin as new after losing their folder, with bootstrap as %s', async (kind) => {
    const nodes = await raftNodes();
    const [lost, ...others] = await nodes.three();
    const id = lost.raft.id as Id;
    await propose(lost, 'kept');
    await lost.raft.close();
    nodes.wipe(id);
    const { lastIndex } = await (await leaderOf(others)).raft.status();
    const options =
      kind === 'true' ? { bootstrap: true, join: Object.values(nodes.founders) } : { bootstrap: nodes.founders };
    const again = await nodes.start(id, options);
    // Removed, added without a vote, and promoted.
    await until(async () => expect((await again.raft.status()).commitIndex).toBeGreaterThanOrEqual(lastIndex + 3));
    await untilVoters([again, ...others], ['a', 'b', 'c']);
    expect(again.listener.texts).toEqual(['kept']);
  });

  it('do not vote with an empty folder', async () => {
    const nodes = await raftNodes();
    const all = await nodes.three();
    await Promise.all(all.map(({ raft }) => raft.close()));
    nodes.wipe('b');
    const empty = await nodes.start('b', { bootstrap: nodes.founders });
    const kept = await nodes.start('a');
    await sleep(6 * ELECTION_MS);
    expect(kept.listener.leaders).toEqual([]);
    expect(await empty.raft.status()).toMatchObject({ term: 0, members: [] });
  });

  it('keep their address, or are replaced once they have stopped', async () => {
    const nodes = await raftNodes();
    const [leader, follower] = await nodes.three();
    const id = follower.raft.id as Id;
    const twin = await nodes.start('d', { id, join: Object.values(nodes.founders) });
    await until(async () => expect((await twin.raft.status()).joinProblem).toContain('is running at'));
    await follower.raft.close();
    await untilVoters([twin, leader], ['a', 'b', 'c']);
    expect((await leader.raft.status()).members).toContainEqual({ id, address: nodes.addresses.d, isVoter: true });
    await twin.raft.close();
    await expect(nodes.start(id, { address: nodes.addresses.d })).rejects.toThrow('keep the address');
  });

  it('can change their address when they are alone', async () => {
    const nodes = await raftNodes();
    await (await nodes.alone()).raft.close();
    const moved = await nodes.alone({ address: nodes.addresses.d });
    await until(async () => expect((await moved.raft.status()).members[0]!.address).toBe(nodes.addresses.d));
  });
});

describe('leadership', () => {
  it('goes to a voter that is alive', async () => {
    const [leader, dead, alive] = await (await raftNodes()).three();
    await dead.raft.close();
    await leader.raft.transferLeadership();
    expect(await alive.raft.status()).toMatchObject({ state: 'Leader' });
  });

  it('goes to a named voter, at the request of any member', async () => {
    const [first, second, third] = await (await raftNodes()).three({ electionMs: 1000 });
    for (const [caller, successor] of [
      [second, third],
      [third, second],
      [first, first],
      [second, first],
    ] as const) {
      await caller.raft.transferLeadership(successor.raft.id);
      expect(await leaderOf([first, second, third])).toBe(successor);
    }
    await third.raft.close();
    await expect(second.raft.transferLeadership(third.raft.id)).rejects.toMatchObject({ code: 'LogRefused' });
    await expect(second.raft.transferLeadership('nobody')).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it('is handed over on SIGTERM to the process group, and both processes end', async () => {
    const nodes = await raftNodes();
    await (await nodes.alone()).raft.close();
    const options = JSON.stringify({ ...nodes.optionsOf('a'), electionMs: 1000 });
    const script = await buildProgram('test/support/processes/raft-process.ts');
    const child = spawn(process.execPath, [script, options], { detached: true });
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    const joined = await Promise.all((['b', 'c'] as const).map((id) => nodes.start(id, { join: [nodes.addresses.a] })));
    await untilVoters(joined, ['a', 'b', 'c']);
    await joined[0]!.raft.close();
    // By itself, this one would start an election only after the test has timed out.
    const follower = await nodes.start('b', { electionMs: 60_000 });
    await until(() => expect(follower.listener.leaders.at(-1)).toBe('a'));
    await joined[1]!.raft.close();

    process.kill(-child.pid!, 'SIGTERM');
    expect(await once(child, 'exit')).toEqual([null, 'SIGTERM']);
    await until(() => expect(follower.listener.leaders).toContain('b'));
    // The folder is free, so raftd has ended.
    await (await nodes.start('a', { electionMs: 1000 })).raft.close();
  });
});

describe('TLS', () => {
  it('carries entries and requests, and admits only nodes with a certificate of the cluster', async () => {
    const nodes = await raftNodes();
    const tls = certificate(nodes.folder, 'cluster');
    const lines: string[] = [];
    const [leader, follower] = await nodes.three({ tls, onLog: (line) => lines.push(line) });
    await propose(leader, 'secret');
    await until(() => expect(follower.listener.texts).toEqual(['secret']));
    expect(await ask(follower, 'x')).toBe(`${leader.raft.id}:x`);

    const foreign = { ...certificate(nodes.folder, 'other'), ca: Buffer.from(tls.ca) };
    for (const options of [{}, { tls: foreign }]) {
      const stranger = await nodes.start('d', { bootstrap: true, join: [nodes.addresses.a], ...options });
      await until(async () => expect((await stranger.raft.status()).joinProblem).toBeDefined());
      expect((await stranger.raft.status()).members).toEqual([]);
      await stranger.raft.close();
    }
    expect(lines.join()).toContain('a connection was refused');
    for (const [extensions, problem] of [
      ['subjectAltName=DNS:a.internal', 'must name the host'],
      ['subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth', 'for servers and clients'],
    ])
      await expect(nodes.start('d', { tls: certificate(nodes.folder, 'wrong', extensions) })).rejects.toThrow(problem);
    await expect(nodes.start('d', { tls: { ...tls, key: foreign.key } })).rejects.toThrow('must be a pair');
    await untilVoters([await nodes.start('d', { join: [nodes.addresses.a], tls })], ['a', 'b', 'c', 'd']);
  });
});

describe('the process', () => {
  it('tells the listener when raftd dies', async () => {
    const { raft, listener } = await (await raftNodes()).alone();
    process.kill((await raft.status()).pid, 'SIGKILL');
    await until(() => expect(listener.failures).toMatchObject([{ message: expect.stringContaining('SIGKILL') }]));
    await expect(raft.requestLeader(Buffer.of())).rejects.toMatchObject({ code: 'LogRefused' });
  });

  it('refuses a folder that is in use, of another node, or empty without a way into a cluster', async () => {
    const nodes = await raftNodes();
    const { raft } = await nodes.alone();
    await expect(nodes.start('a')).rejects.toMatchObject({ code: 'LogLocked' });
    await expect(nodes.start('b', { address: nodes.addresses.a })).rejects.toThrow('address already in use');
    await raft.close();
    await expect(nodes.start('a', { id: 'b' })).rejects.toThrow('belongs to the node "a"');
    await expect(nodes.start('b')).rejects.toThrow('set bootstrap');
  });

  it('names the command that builds a missing or outdated raftd', async () => {
    const nodes = await raftNodes();
    const binary = join(nodes.folder, 'raftd');
    await expect(nodes.start('a', { binary })).rejects.toThrow(/cannot run.*npx --no-install memoir-raftd build/);
    writeFileSync(binary, '#!/bin/sh\necho memoir-raftd 0', { mode: 0o755 });
    await expect(nodes.start('a', { binary })).rejects.toThrow(/protocol.*npx --no-install memoir-raftd build/);
  });

  it.each<[object, string]>([
    [{ id: '' }, 'id must be'],
    [{ peers: [] }, 'has no option'],
    [{ address: '127.0.0.1' }, 'address must be'],
    [{ address: '10.0.0.1:7400' }, 'set tls, or insecure'],
    [{ address: '0.0.0.0:7400', insecure: true }, 'advertise must be'],
    [{ bootstrap: { b: '127.0.0.1:7400' } }, 'bootstrap must be'],
    [{ join: '127.0.0.1:7400' }, 'join must be'],
    [{ tls: { ca: 'ca.pem' } }, 'contents of a PEM file'],
    [{ electionMs: 1 }, 'electionMs must be'],
  ])('refuses the options %j', (options, message) => {
    expect(() => hashicorpRaft({ id: 'a', dir: 'raft', ...options })).toThrow(message);
  });
});
