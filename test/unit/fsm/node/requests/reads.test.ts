import { expect, it } from 'vitest';

import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { testCluster, v1 } from '../../../../support/state-machines/nodes.js';

/** A leader, and a follower that gets the answer to each read only when the test delivers it. */
async function setUp() {
  const { cluster, open } = testCluster();
  const answers: (() => void)[] = [];
  const member = cluster.member('n2');
  const plan: ConsensusPlan = {
    async start(listener) {
      const consensus = await member.start(listener);
      async function requestLeader(request: Uint8Array): Promise<Uint8Array> {
        const response = await consensus.requestLeader(request);
        if (new TextDecoder().decode(request).includes('"read"'))
          await new Promise<void>((go) => void answers.push(go));
        return response;
      }
      return { ...consensus, requestLeader };
    },
  };
  await open('n1');
  const follower = await open('n2', v1, plan);
  await follower.waitForRelease();
  await follower.run('add', { id: 'a', name: 'a' });
  const read = (options = {}) => follower.read((db) => db.jobs.size, options);
  const untilAsked = (count: number) => expect.poll(() => answers.length).toBe(count);
  return { follower, answers, read, untilAsked };
}

it('sends one request for the reads that wait together', async () => {
  const { answers, read, untilAsked } = await setUp();
  const reads = Promise.all([read(), read(), read()]);
  await untilAsked(1);
  answers[0]!();
  expect(await reads).toEqual([1, 1, 1]);
  expect(answers).toHaveLength(1);
});

it('a read neither reuses a leader request sent before it began, nor waits for an earlier lost one', async () => {
  const { answers, read, untilAsked } = await setUp();
  const early = read();
  await untilAsked(1);
  const late = read();
  await untilAsked(2);
  answers[0]!();
  await early;
  const latest = read();
  await untilAsked(3);
  answers[2]!();
  expect(await Promise.race([late.then(() => 'late'), latest.then(() => 'latest')])).toBe('latest');
  answers[1]!();
  expect(await late).toBe(1);
});

it('keeps the timeout and the signal of each read', async () => {
  const { answers, read, untilAsked } = await setUp();
  const controller = new AbortController();
  const impatient = Promise.allSettled([read({ timeoutMs: 1 }), read({ signal: controller.signal })]);
  const patient = read();
  controller.abort();
  const reason = { code: 'LogRefused', message: 'the read has failed: the leader has not answered in time' };
  expect(await impatient).toMatchObject([{ reason }, { reason }]);
  await untilAsked(1);
  answers[0]!();
  expect(await patient).toBe(1);
});

it('answers a read that follows an aborted one in the same task', async () => {
  const { answers, read, untilAsked } = await setUp();
  const controller = new AbortController();
  const aborted = read({ signal: controller.signal });
  controller.abort();
  const next = read();
  await expect(aborted).rejects.toMatchObject({ code: 'LogRefused' });
  await untilAsked(1);
  answers[0]!();
  expect(await next).toBe(1);
});

it('rejects all waiting reads when the node closes', async () => {
  const { follower, read, untilAsked } = await setUp();
  const reads = Promise.allSettled([read(), read()]);
  await untilAsked(1);
  await follower.close();
  expect(await reads).toMatchObject([{ reason: { code: 'StoreClosed' } }, { reason: { code: 'StoreClosed' } }]);
});
