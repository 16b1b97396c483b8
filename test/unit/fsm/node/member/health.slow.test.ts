import { expect, it, onTestFinished, vi } from 'vitest';

import type { ConsensusHealth } from '../../../../../src/entries/fsm.js';
import { testCluster, v1 } from '../../../../support/state-machines/nodes.js';
import { FileLog } from '../../../../../src/storage/file/file-log-writer.js';

async function start({ hasLeader = true } = {}) {
  const { cluster, open, errors } = testCluster();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  let health: ConsensusHealth | Promise<never> = {};
  const node = await open('n1', v1, {
    async start(listener) {
      const consensus = await cluster.member('n1').start(listener);
      if (!hasLeader) cluster.elect(undefined);
      return Object.assign(consensus, { health: () => Promise.resolve(health) });
    },
  });
  if (hasLeader) await node.waitForRelease();
  const pass = (ms: number, next = health) => {
    health = next;
    return vi.advanceTimersByTimeAsync(ms);
  };
  return { cluster, node, errors, pass };
}

it('says why it cannot start, and warns once if that lasts', async () => {
  const { cluster, node, errors, pass } = await start({ hasLeader: false });
  expect(node.status().problem).toContain('no leader');
  await pass(9000, { clusterProblem: 'it was removed' });
  expect(node.status()).toMatchObject({ state: 'starting', problem: 'it was removed' });
  expect(errors).toEqual([]);
  await pass(20_000);
  const message = expect.stringContaining('cannot start, because it was removed');
  expect(errors).toMatchObject([{ reason: 'NodeStale', isWarning: true, message }]);
  cluster.elect('n1');
  await node.waitForRelease();
  expect(node.status()).not.toHaveProperty('problem');
});

it('does not warn while it waits for a leader that is preparing the data', async () => {
  const { cluster, open, errors } = testCluster();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const prepared = Promise.withResolvers<void>();
  const node = await open('n1', v1, {
    async start(listener) {
      const consensus = await cluster.member('n1').start(listener);
      return { ...consensus, propose: (data) => prepared.promise.then(() => consensus.propose(data)) };
    },
  });
  await vi.advanceTimersByTimeAsync(20_000);
  expect([node.status().state, errors]).toEqual(['starting', []]);
  prepared.resolve();
  await node.waitForRelease();
});

it('is stale while its disk is stalled, even as the leader, and reports each stall once', async () => {
  const { node, errors, pass } = await start();
  const stale = { state: 'stale', problem: 'the disk hangs' };
  for (const count of [1, 2]) {
    await pass(3000, { diskProblem: stale.problem });
    expect(node.status()).toMatchObject({ ...stale, members: [stale] });
    await pass(500, {});
    expect(node.status().state).toBe('running');
    expect(errors).toHaveLength(count);
  }
  expect(errors[0]).toMatchObject({ reason: 'NodeStale', message: expect.stringContaining(stale.problem) });
});

it('is stale if its consensus library stops answering, even as the leader', async () => {
  const { node, errors, pass } = await start();
  await pass(60_000, new Promise<never>(() => undefined));
  expect(node.status()).toMatchObject({ state: 'stale', problem: expect.stringContaining('does not answer') });
  expect(errors).toMatchObject([{ reason: 'NodeStale' }]);
});

it('a leader reports itself stale and steps down while a write to its folder hangs', async () => {
  const { cluster, open } = testCluster({ hasFolders: true });
  const node = await open('n1', v1, {
    start: async (listener) =>
      Object.assign(await cluster.member('n1').start(listener), { health: () => Promise.resolve({}) }),
  });
  await (await open('n2')).waitForRelease();
  const disk = Promise.withResolvers<void>();
  const append = vi.spyOn(FileLog.prototype, 'append');
  append.mockImplementation(async function (this: FileLog, ...args) {
    await disk.promise;
    return this.append(...args);
  });
  try {
    await node.run('add', { id: 'job', name: 'a job' });
    const stale = { state: 'stale', problem: expect.stringContaining('folder'), leader: 'n2' };
    await vi.waitFor(() => expect(node.status()).toMatchObject(stale), 20_000);
  } finally {
    append.mockRestore();
    disk.resolve();
  }
  await vi.waitFor(() => expect(node.status().state).toBe('running'), 20_000);
});

it('warns before and after a certificate expires, and keeps running', async () => {
  const { node, errors, pass } = await start();
  for (const certificateProblem of ['it expires', 'it expired'])
    await pass(2000, { certificateProblem, certificateExpiresAt: 7 });
  const warning = { reason: 'CertificateExpiring', isWarning: true };
  expect(errors).toMatchObject([warning, warning]);
  expect(node.status()).toMatchObject({ state: 'running', certificateExpiresAt: 7 });
});
