import { expect, it, vi } from 'vitest';

import { IN_FLIGHT_MAX } from '../../../../../src/fsm/host/requests/command-window.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

async function setUp() {
  const { open } = testCluster();
  await open('n1');
  const node = await open('n2');
  await node.run('time', null);
  const count = (options = {}) => node.run('count', null, { timeoutMs: Infinity, ...options });
  const burst = (length: number, options = {}) => Array.from({ length }, () => count(options));
  const requestLeader = node.consensus.requestLeader.bind(node.consensus);
  return { node, count, burst, requestLeader, request: vi.spyOn(node.consensus, 'requestLeader') };
}

it('sends the rest of a burst later and in order, and refuses a command that times out before that', async () => {
  const { count, burst, request, requestLeader } = await setUp();
  let release!: () => void;
  const held = new Promise<void>((resolve) => (release = resolve));
  request.mockImplementation((bytes) => held.then(() => requestLeader(bytes)));
  const commands = burst(IN_FLIGHT_MAX + 10);
  await expect(count({ timeoutMs: 1 })).rejects.toMatchObject({ code: 'LogRefused' });
  release();
  const values = [...(await Promise.all(commands)), await count()].map(({ value }) => Number(value));
  expect(values).toEqual(values.map((_, i) => i + 1));
});

it('still counts a sent command towards the in-flight limit after its caller stops waiting', async () => {
  const { count, burst, request } = await setUp();
  const controller = new AbortController();
  request.mockReturnValue(new Promise(() => undefined));
  const sent = Promise.allSettled(burst(IN_FLIGHT_MAX, { signal: controller.signal }));
  await expect.poll(() => request.mock.calls.length).toBeGreaterThanOrEqual(IN_FLIGHT_MAX);
  controller.abort();
  await sent;
  await expect(count({ timeoutMs: 1 })).rejects.toMatchObject({ code: 'LogRefused' });
});

it('frees the in-flight slots of commands whose requests failed, although their callers still wait', async () => {
  const { count, burst, request } = await setUp();
  const controller = new AbortController();
  request.mockRejectedValue(new Error('the connection has closed'));
  const lost = Promise.allSettled(burst(IN_FLIGHT_MAX, { signal: controller.signal }));
  await expect.poll(() => request.mock.calls.length).toBeGreaterThanOrEqual(IN_FLIGHT_MAX);
  request.mockRestore();
  expect((await count()).value).toBe(1n);
  controller.abort();
  await lost;
});
