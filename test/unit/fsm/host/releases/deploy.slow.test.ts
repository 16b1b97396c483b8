import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../../src/entries/avro.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { sessionTables } from '../../../../../src/entries/server.js';
import { hashesOf, Job, testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

const job = { id: 'a', name: 'web' };
const tables = { ...v1.tables, ...sessionTables() };
const echo = (release: number, schema: z.ZodType, options = {}) =>
  commandOn(tables)(schema as typeof Job, (_tx, input) => [release, input], options);
const previous = {
  tables,
  codec: avro,
  commands: { note: echo(1, Job), size: echo(1, z.enum(['s', 'm'])), filled: echo(1, Job), raised: echo(1, Job) },
};
const next = {
  ...previous,
  release: 2,
  previous,
  activation: 'manual',
  commands: {
    note: echo(2, Job.extend({ note: z.string().optional() })),
    // Avro writes the position of a value, so the bytes of the releases differ.
    size: echo(2, z.enum(['xs', 's', 'm'])),
    filled: echo(2, Job.extend({ note: z.string().default('') })),
    raised: echo(2, Job, { version: 2, upcasts: { 1: { codec: Job, to: (old: unknown) => old } } }),
  },
};

it('runs the commands that both releases understand alike, and refuses the others', async () => {
  const { open } = testCluster();
  await (await open('n1', previous)).waitForRelease();
  const node = await open('n2', next);
  expect((await node.run('note', job)).value).toEqual([1, job]);
  expect((await node.run('note', { ...job, note: undefined }, { id: 'once' })).value).toEqual([1, job]);
  expect((await node.run('size', 's')).value).toEqual([1, 's']);
  await expect(node.run('size', 'xl')).rejects.toMatchObject({ code: 'RowInvalid' });
  const refusal = { reason: 'ReleaseInactive', message: expect.stringContaining('n1 lacks release 2') };
  for (const [name, input] of Object.entries({ note: { ...job, note: 'x' }, size: 'xs', filled: job, raised: job }))
    await expect(node.run(name, input), name).rejects.toMatchObject(refusal);
});

it('shows on every node what delays or prevents an activation', async () => {
  const { open } = testCluster();
  const upgrading = { ...v2, previous: v1, activation: 'manual' };
  let n1 = await open('n1');
  for (const id of ['a', 'b']) await n1.run('add', { id, name: 'web' });
  const n2 = await open('n2', upgrading);
  const statuses = () => [n1, n2].map((node) => node.status().activation);
  const onBoth = (state: string, problem: RegExp) =>
    [n1, n2].map(() => ({ release: 2, state, problem: expect.stringMatching(problem) }));
  await expect.poll(statuses).toEqual(onBoth('waiting', /^n1 lacks release 2$/));
  await n1.close();
  n1 = await open('n1', upgrading);
  await expect.poll(statuses).toEqual(onBoth('waiting', /^it needs a call of activate/));
  await expect(n2.activate()).rejects.toThrow('two rows');
  await expect.poll(statuses).toEqual(onBoth('failed', /two rows of jobs/));
  await n2.run('remove', 'a');
  await n2.activate();
  await expect.poll(statuses).toEqual([undefined, undefined]);
});

describe('a command during a long activation', () => {
  /** Two nodes whose activation does not end before `finish` is called. Their time is fake. */
  async function activating() {
    const { open, cluster } = testCluster();
    const old = await open('n1', previous);
    await old.run('size', 's');
    await old.close();
    let held = Promise.resolve();
    const start: ConsensusPlan['start'] = async (listener) => {
      const consensus = await cluster.member('n1').start(listener);
      const propose = consensus.propose.bind(consensus);
      return Object.assign(consensus, {
        async propose(...[entry, ...rest]: Parameters<typeof propose>) {
          if (Buffer.from(entry).includes('"activate"')) await held;
          return propose(entry, ...rest);
        },
      });
    };
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'], shouldAdvanceTime: true });
    const nodes = [await open('n1', next, { start }), await open('n2', next)] as const;
    await hashesOf(...nodes);
    let finish!: () => void;
    held = new Promise((resolve) => (finish = resolve));
    onTestFinished(() => {
      finish();
      vi.useRealTimers();
    });
    void nodes[0].activate().catch(() => undefined);
    for (const node of nodes) await expect.poll(() => node.status().activation?.state).toBe('running');
    return { nodes, finish };
  }

  it('waits beyond the default timeout, and is encoded for the new release', async () => {
    const { nodes, finish } = await activating();
    const calls = nodes.flatMap((node) => [node.run('size', 's'), node.previous!.run('size', 's')]);
    const results = Promise.all([...calls, nodes[1].run('size', 'xs')]);
    await vi.advanceTimersByTimeAsync(25_000);
    finish();
    expect((await results).map(({ value }) => value)).toEqual([...calls.map(() => [2, 's']), [2, 'xs']]);
  });

  it('names the activation when its own timeout is up, or after five minutes', async () => {
    const { nodes } = await activating();
    const refusal = { reason: 'ActivationPending', message: expect.stringContaining('release 2 is being activated') };
    for (const node of nodes) await expect(node.run('size', 's', { timeoutMs: 150 })).rejects.toMatchObject(refusal);
    const failure = nodes[1].run('size', 's').catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(301_000);
    expect(await failure).toMatchObject(refusal);
  });
});
