import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { beforeAll, describe, expect, it, vi } from 'vitest';

import { mutingProxy } from '../../../support/network/muting-proxy.js';
import { root } from '../../../support/repository/repository.js';
import {
  ask,
  buildRaftd,
  ELECTION_MS,
  leaderOf,
  propose,
  raftNodes,
  TextListener,
  until,
  untilVoters,
  type Id,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

it('a leader whose state machine does not answer steps down', async () => {
  const nodes = await (await raftNodes()).three();
  const [{ listener, raft }] = nodes;
  const before = listener.leaders.length;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7000);
  await until(() => expect(listener.leaders.slice(before).some((id) => id !== undefined && id !== raft.id)).toBe(true));
});

it('a follower that cannot write its log fails, and catches up once it can', async () => {
  const nodes = await raftNodes();
  const all = await nodes.three();
  // No file can grow beyond 1 MiB, in blocks of 512 bytes. A write then fails, as on a full disk.
  const binary = join(nodes.folder, 'limited-raftd');
  writeFileSync(binary, `#!/bin/sh\nulimit -f 2048\nexec "${join(root, 'raftd/bin/raftd')}" "$@"\n`, { mode: 0o755 });
  const limited = await nodes.start('d', { join: [nodes.addresses.a], binary });
  await untilVoters([...all, limited], ['a', 'b', 'c', 'd']);

  await propose(await leaderOf(all), 'x'.repeat(2_000_000));
  await until(() => expect(limited.listener.failures).toHaveLength(1));
  expect(limited.log.join()).toContain('cannot write to the log');
  expect(String(limited.listener.failures[0])).toMatch(/exit code 1\): cannot write to the log: .*file too large/);
  await limited.raft.close();

  const { listener } = await nodes.start('d');
  await until(() => expect(listener.texts.map((text) => text.length)).toEqual([2_000_000]));
});

it.each([
  ['panic: failed to save current term', 'failed to save current term'],
  ['fatal error: runtime: out of memory', 'runtime: out of memory'],
])('a raftd that ends while it starts gives its reason: %s', async (line, reason) => {
  const nodes = await raftNodes();
  const binary = join(nodes.folder, 'failing-raftd');
  const script = `[ "$1" = serve ] || exec echo memoir-raftd 2\necho '${line}' >&2\necho 'goroutine 1' >&2\nexit 2`;
  writeFileSync(binary, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  await expect(nodes.start('a', { binary })).rejects.toMatchObject({
    message: `raftd has ended (exit code 2): ${reason}`,
  });
});

describe('entries', () => {
  it('get their indexes in the order of the calls, and reach every node', async () => {
    const nodes = await (await raftNodes()).three();
    const indexes = await Promise.all(numbers(300).map((text) => propose(nodes[0], text)));
    expect(indexes).toEqual(indexes.map((_, i) => indexes[0]! + i));
    for (const { listener } of nodes) await until(() => expect(listener.texts).toEqual(numbers(300)));
  });

  it('that need no order all get an index of their own', async () => {
    const [leader, { listener }] = await (await raftNodes()).three();
    const indexes = await Promise.all(numbers(2000).map((text) => propose(leader, text, false)));
    expect(new Set(indexes).size).toBe(2000);
    await until(() => expect(listener.texts.toSorted()).toEqual(numbers(2000).toSorted()));
  });

  it('are refused on a follower, beyond 64 MiB, and after close', async () => {
    const [leader, follower] = await (await raftNodes()).three();
    await expect(propose(follower, 'x')).rejects.toMatchObject({ code: 'LogRefused' });
    await expect(follower.raft.readBarrier()).rejects.toMatchObject({ code: 'LogRefused' });
    await expect(leader.raft.propose(new Uint8Array(2 ** 26 + 1))).rejects.toMatchObject({ code: 'BatchTooLarge' });
    await leader.raft.close();
    await expect(propose(leader, 'x')).rejects.toMatchObject({ code: 'LogRefused' });
    expect(leader.listener.failures).toEqual([]);
  });

  it('have an unknown outcome if the leader loses its majority, which it announces', async () => {
    const nodes = await raftNodes();
    const [leader, ...followers] = await nodes.three();
    await followers[0].raft.close();
    await propose(leader, 'committed');
    await followers[1].raft.close();
    await expect(propose(leader, 'x')).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await until(() => expect(leader.listener.leaders.at(-1)).toBeUndefined());
    await expect(ask(leader, 'x')).rejects.toMatchObject({ code: 'LogRefused' });
    // Either can win: the former leader may still replicate its entries to the node that returns.
    const returned = await nodes.start(followers[0].raft.id as Id);
    const next = await leaderOf([leader, returned]);
    expect(next.listener.texts).toContain('committed');
  });
});

describe('requests to the leader', () => {
  it('are answered while it applies an entry, which a read barrier waits for', async () => {
    const [leader, follower] = await (await raftNodes()).three();
    let finish: (() => void) | undefined;
    vi.spyOn(leader.listener, 'apply').mockImplementationOnce(() => new Promise((resolve) => (finish = resolve)));
    const proposed = propose(leader, 'slow');
    await until(() => expect(finish).toBeDefined());
    const passed = vi.fn();
    const barrier = leader.raft.readBarrier().then(passed);
    const texts = [...numbers(500), 'x'.repeat(20_000_000)];
    const answers = await Promise.all(texts.map((text) => ask(follower, text)));
    expect(answers.every((answer, i) => answer === `${leader.raft.id}:${texts[i]}`)).toBe(true);
    expect(await ask(leader, 'own')).toBe(`${leader.raft.id}:own`);
    expect(passed).not.toHaveBeenCalled();
    finish!();
    await Promise.all([proposed, barrier]);
  });

  it('time out with an unknown outcome', async () => {
    const [leader, follower] = await (await raftNodes()).three({ requestMs: 500 });
    vi.spyOn(leader.listener, 'respond').mockReturnValueOnce(new Promise(() => undefined));
    await expect(ask(follower, 'x')).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    expect(await ask(follower, 'y')).toBe(`${leader.raft.id}:y`);
  });
});

describe('compact', () => {
  it('leaves only a snapshot for a node that joins, also after a restart', async () => {
    const nodes = await raftNodes();
    const first = await nodes.alone();
    await propose(first, 'one');
    await first.raft.compact(0);
    const index = await propose(first, 'two');
    await first.raft.compact(index);
    await first.raft.compact(index);
    expect(first.listener.snapshots).toBe(2);
    expect(readdirSync(join(nodes.folder, 'a/snapshots'))).toHaveLength(1);
    await expect(first.raft.compact(index + 100)).rejects.toMatchObject({ code: 'LogRefused' });
    await until(() => expect(first.listener.released).toBe(first.listener.snapshots));
    await first.raft.close();

    const again = await nodes.alone({ join: [nodes.addresses.b] });
    await again.raft.compact(index);
    expect(again.listener.snapshots).toBe(0);
    await propose(again, 'three');
    const joined = await nodes.start('b', { join: [nodes.addresses.a] });
    await until(() => expect(joined.listener.texts).toEqual(['one', 'two', 'three']));
    expect(joined.listener.applied).toEqual(['three']);
  });

  it("runs beside Raft's own snapshots on every node", async () => {
    const all = await (await raftNodes()).three({ snapshotEvery: 5, entriesKept: 2 });
    await Promise.all(numbers(10).map((text) => propose(all[0], text)));
    for (const { raft } of all) await until(async () => expect((await raft.status()).snapshotIndex).toBeGreaterThan(0));
    for (const text of numbers(20).slice(10)) {
      const index = await propose(await leaderOf(all), text);
      for (const { listener } of all) await until(() => expect(listener.texts.at(-1)).toBe(text));
      await Promise.all(all.map(({ raft }) => raft.compact(index)));
    }
    await (await leaderOf(all)).raft.transferLeadership();
    await propose(await leaderOf(all), '20');
    for (const { listener } of all) await until(() => expect(listener.texts).toEqual(numbers(21)));
  });

  it.each([false, true])('does not stall a follower whose responses were lost (restart: %s)', async (restarts) => {
    const nodes = await raftNodes();
    const all = await nodes.three();
    const proxy = await mutingProxy(nodes.addresses.d);
    const options = { join: [nodes.addresses.a], advertise: proxy.address };
    let follower = await nodes.start('d', options);
    await untilVoters([...all, follower], ['a', 'b', 'c', 'd']);
    const leader = await leaderOf(all);
    await propose(leader, '0');
    await until(() => expect(follower.listener.texts).toEqual(['0']));

    // The entries are committed while it is down, so that it can apply them without having answered.
    const logged = leader.log.length;
    await follower.raft.close();
    await until(() => expect(leader.log.slice(logged).join()).toContain('cannot reach a follower'));
    const indexes = await Promise.all(['1', 'unanswered'].map((text) => propose(leader, text)));
    proxy.muteAt('unanswered');
    follower = await nodes.start('d', options);
    await until(() => expect(follower.listener.texts).toEqual(['0', '1', 'unanswered']));
    await follower.raft.compact(indexes[1]!);
    if (restarts) await follower.raft.close();
    proxy.reset();
    if (restarts) follower = await nodes.start('d', options);

    await propose(await leaderOf(all), '3');
    await until(() => expect(follower.listener.texts).toEqual(['0', '1', 'unanswered', '3']));
    expect((await follower.raft.status()).firstIndex).toBeGreaterThan(indexes[1]!);
  });

  it.each([
    { beyondSnapshot: 40, entriesKept: 1000 },
    { beyondSnapshot: 40, entriesKept: 2 },
    { beyondSnapshot: 0, entriesKept: 1000 },
    { beyondSnapshot: -5, entriesKept: 1000 },
  ])('lets an old leader with uncommitted entries catch up: %j', async ({ beyondSnapshot, entriesKept }) => {
    const nodes = await raftNodes();
    const [old, ...followers] = await nodes.three();
    await Promise.all(followers.map(({ raft }) => raft.close()));
    await Promise.allSettled(numbers(50).map((text) => propose(old, `lost ${text}`)));
    const snapshotIndex = (await old.raft.status()).lastIndex - beyondSnapshot;
    await old.raft.close();
    const others = await Promise.all(followers.map(({ raft }) => nodes.start(raft.id as Id)));
    const leader = await leaderOf(others);
    let index = 0;
    while (index === 0 || index < snapshotIndex) index = await propose(leader, 'covered');
    await leader.raft.compact(index);
    await propose(leader, 'later');
    const back = await nodes.start(old.raft.id as Id, { entriesKept });
    await until(() => expect(back.listener.texts).toEqual(leader.listener.texts));
    expect(back.listener.applied.at(-1)).toBe('later');
  });
});

describe("the leader's snapshot", () => {
  it('reaches a joining node, also if it is large', async () => {
    const nodes = await raftNodes();
    const first = await nodes.alone({ electionMs: 1000 });
    const large = 'x'.repeat(30_000_000);
    await first.raft.compact(await propose(first, large));
    await first.raft.close();
    const leader = await nodes.alone({ electionMs: 1000, join: [nodes.addresses.b] });
    await propose(leader, 'new');
    const { listener } = await nodes.start('b', { electionMs: 1000, join: [nodes.addresses.a] });
    await until(() => expect(listener.texts.map((text) => text.length)).toEqual([large.length, 3]));
    expect(listener.applied).toEqual(['new']);
  });

  it('that the listener rejects stops applying entries, leaves raftd up, and fails the next start', async () => {
    const nodes = await raftNodes();
    const first = await nodes.alone();
    await first.raft.compact(await propose(first, 'covered'));
    await first.raft.close();
    const leader = await nodes.alone({ join: [nodes.addresses.b] });
    const error = new Error('a later release');
    const listener = new TextListener('b');
    const started = Promise.withResolvers<void>();
    const restore = vi.spyOn(listener, 'restore').mockImplementation(async () => {
      await started.promise;
      throw error;
    });
    const options = { join: [nodes.addresses.a] };
    const node = await nodes.start('b', options, listener);
    started.resolve();
    await untilVoters([leader, node], ['a', 'b']);
    await until(() => leader.raft.transferLeadership('b'));
    await until(() => propose(node, 'later'));
    await expect(node.raft.readBarrier()).rejects.toBe(error);
    await expect(node.raft.compact(0)).rejects.toThrow('a later release');
    expect(listener).toMatchObject({ failures: [error], applied: [] });
    await node.raft.close();

    await expect(nodes.start('b', options, listener)).rejects.toBe(error);
    expect(restore).toHaveBeenCalledTimes(2);
    const again = await nodes.start('b', options);
    await until(() => expect(again.listener.texts).toEqual(['covered', 'later']));
  });
});

it('retries failing snapshots with backoff, and keeps applying entries', async () => {
  const node = await (await raftNodes()).alone({ snapshotEvery: 1, electionMs: 20 });
  const snapshot = vi.spyOn(node.listener, 'snapshot').mockRejectedValue(new Error('halted'));
  await propose(node, 'one');
  await until(() => expect(node.log.join()).toContain('halted'));
  await sleep(3 * ELECTION_MS);
  expect(snapshot.mock.calls.length).toBeLessThan(10);
  await propose(node, 'two');
  expect(node.listener.texts).toEqual(['one', 'two']);
});
