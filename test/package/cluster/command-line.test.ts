import { execFile } from 'node:child_process';
import { join } from 'node:path';

import type { ClusterStatus } from 'memoir/control';
import { expect, inject, it, onTestFinished } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { until } from './cluster.js';
import { NodeProcess } from './node-process.js';
import type { Order } from './program.js';

const DONE = { code: 0, err: '' };
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });

/** Starts three nodes with control sockets. The command line has a different working directory than they do. */
async function found() {
  const cwd = testFolder();
  const nodes: Record<string, NodeProcess> = {};
  onTestFinished(async () => {
    await Promise.all(Object.values(nodes).map((node) => node.stop('a crash')));
  });
  const [a, b, c, ...spare] = (await freePorts(5)).map((port) => `127.0.0.1:${port}`);
  const bootstrap: Record<string, string> = { a: a!, b: b!, c: c! };
  const start = async (id: string, release: number, options?: Partial<Order['raft']>) => {
    const raft = { id, snapshotEvery: 20, entriesKept: 20, ...(options ?? { address: bootstrap[id]!, bootstrap }) };
    const order = { release, raft, dir: join(cwd, id), port: 0, inbox: join(cwd, 'inbox') };
    nodes[id] = new NodeProcess(order, () => undefined);
    await nodes[id].opened;
    await nodes[id].call('openControlSocket');
  };
  const memoir = (line: string) =>
    new Promise<{ code: unknown; out: string; err: string }>((resolve) => {
      const args = [join(inject('installed'), 'node_modules/.bin/memoir'), ...line.split(' ')];
      execFile(process.execPath, args, { cwd }, (error, out, err) =>
        resolve({ code: error ? error.code : 0, out, err }),
      );
    });
  const untilStatus = (id: string, code: number, fields: object = {}) =>
    until(async () => {
      const ended = await memoir(`cluster ${id}/store status --json`);
      const status = JSON.parse(ended.out) as ClusterStatus;
      expect({ ...status, code: ended.code }).toMatchObject({ ...fields, code });
      return status;
    });
  await Promise.all(Object.keys(bootstrap).map((id) => start(id, 1)));
  return { nodes, spare, start, memoir, untilStatus, first: await untilStatus('a', 0) };
}

it('transfers, restores, removes, and shows a deploy', async () => {
  const { nodes, start, memoir, untilStatus } = await found();
  expect(await memoir('cluster a/store transfer b')).toMatchObject({ ...DONE, out: 'the leader is b\n' });
  expect(await memoir('cluster b/store transfer')).toMatchObject({ ...DONE, out: expect.stringMatching(/is [ac]/) });
  expect(await memoir('cluster b/store transfer a')).toMatchObject(DONE);

  const { offset } = await nodes['a']!.call('add', 'first', 60_000);
  await nodes['a']!.call('increment', 'n');
  await until(async () => expect((await memoir('rows a/store notes --json')).out).toContain('"runs":1'));
  expect(await memoir('backup a/store backup')).toMatchObject(DONE);
  await nodes['a']!.call('increment', 'n');
  expect(await memoir('cluster b/store restore backup --yes')).toMatchObject(failure(1, 'run it on a'));
  expect(await memoir('cluster a/store restore backup --no-keep-history --yes')).toMatchObject(DONE);
  expect(await nodes['b']!.call('count', 'n', 60_000)).toBe(1);
  await expect(nodes['b']!.call('jobsAt', offset)).rejects.toMatchObject({ code: 'OffsetCompacted' });

  await nodes['c']!.stop('a crash');
  expect(await memoir('cluster a/store restore backup --yes')).toMatchObject(DONE);
  await start('c', 1);
  for (const node of Object.values(nodes)) {
    expect(await node.call('count', 'n', 60_000)).toBe(1);
    expect(await node.call('jobsAt', offset)).toEqual([{ id: 'first', runs: 1 }]);
  }

  await nodes['c']!.stop('a crash');
  await untilStatus('b', 10, { problems: ['c is unreachable'] });
  expect(await memoir('cluster b/store remove a --yes')).toMatchObject(failure(2, 'no majority'));
  expect(await memoir('cluster b/store remove a --force')).toMatchObject(failure(2, 'add --yes'));
  expect(await memoir('cluster b/store remove x --yes')).toMatchObject(failure(2, 'not a member'));
  expect(await memoir('cluster b/store remove c')).toMatchObject(failure(2, 'add --yes'));
  expect(await memoir('cluster b/store remove c --yes')).toMatchObject(DONE);
  await untilStatus('b', 0);

  const deploy = (id: string) => nodes[id]!.stop('SIGTERM').then(() => start(id, 2));
  await deploy('a');
  await untilStatus('a', 0, { leader: 'b', activation: { awaited: ['b'] } });
  expect((await memoir('cluster a/store')).out).toMatch(/release 2 \(\w{8}\) waits until b stops/);
  await deploy('b');
  await until(async () => expect(await untilStatus('b', 0, { release: 2 })).not.toHaveProperty('activation'));
});

it('recovers a survivor at a new address, with its history', async () => {
  const { nodes, spare, start, memoir, untilStatus, first } = await found();
  const { offset } = await nodes['a']!.call('add', 'first', 60_000);
  const { lastIndex } = await nodes['a']!.call('raftStatus');
  for (let i = 0; i < 100; i++) await nodes['a']!.call('add', `job ${i}`, 60_000);
  await until(async () => expect((await nodes['a']!.call('raftStatus')).firstIndex).toBeGreaterThan(lastIndex));
  await Promise.all(['b', 'c'].map((id) => nodes[id]!.stop('a crash')));
  await untilStatus('a', 1, { leader: null, hasCurrentMembers: false });
  expect(await memoir('cluster a/raft recover --yes')).toMatchObject(failure(5, 'stop it first'));
  await nodes['a']!.stop('a crash');
  expect(await memoir('cluster a/store recover --yes')).toMatchObject(failure(2, 'not the Raft folder'));
  expect(await memoir('cluster a/raft recover --yes --binary ./none')).toMatchObject(failure(2, 'cannot run raftd'));
  expect(await memoir('cluster a/raft recover')).toMatchObject(failure(2, 'add --yes'));

  const address = spare[0]!;
  await start('d', 1, { address: spare[1]!, join: [address] });
  await until(async () => expect((await memoir('cluster d/store')).out).toMatch(/^joining /m));
  const recovered = await memoir(`cluster a/raft recover --advertise ${address} --yes`);
  expect(recovered).toMatchObject({ ...DONE, out: expect.stringContaining('Removed: b, c') });
  await start('a', 1, { address });
  const { raft } = await untilStatus('d', 0, { members: [{ id: 'a' }, { id: 'd', isVoter: true }] });
  expect(raft!.clusterId).not.toBe(first.raft!.clusterId);
  expect(recovered.out).toContain(raft!.clusterId);
  await nodes['d']!.call('add', 'last', 60_000);
  for (const id of ['a', 'd']) {
    expect((await nodes[id]!.call('rows')).jobs).toHaveLength(102);
    expect(await nodes[id]!.call('jobsAt', offset)).toEqual([{ id: 'first', runs: 1 }]);
  }
});
