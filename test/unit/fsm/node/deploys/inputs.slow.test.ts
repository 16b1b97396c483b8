import { expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../../src/entries/avro.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import { sessionTables } from '../../../../../src/entries/server.js';
import { hashesOf, Job, testCluster, v1 } from '../../../../support/state-machines/nodes.js';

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
  const refusal = { reason: 'ReleaseInactive', message: expect.stringContaining('cannot read this input') };
  const inputs = Object.entries({ note: { ...job, note: 'x' }, size: 'xs', filled: job, raised: job });
  const calls = inputs.map(([name, input]) => node.run(name, input, { timeoutMs: 2000 }));
  expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => ({ reason: refusal })));
});

it('holds a command that the leader lacks until the deploy is over, and leaves its id unused', async () => {
  const { open } = testCluster();
  const old = await open('n1', previous);
  await old.run('size', 's');
  const more = { ...next, commands: { ...next.commands, added: echo(2, Job) } };
  const node = await open('n2', more);
  const refusal = {
    code: 'LogRefused',
    reason: 'ReleaseInactive',
    message: expect.stringContaining('lacks the command'),
  };
  await expect(node.run('added', job, { id: 'a', timeoutMs: 2000 })).rejects.toMatchObject(refusal);
  const held = node.run('added', job, { id: 'a' });
  await old.close();
  await open('n1', more);
  expect(await held).toEqual({ value: [2, job], offset: expect.any(Number), index: expect.any(Number) });
});

it('lets no node halt at a handler that writes a log line with the time', async () => {
  const lines: string[] = [];
  const log = commandOn(v1.tables)(Job, (tx, row) => {
    lines.push(JSON.stringify({ time: Date.now() }));
    tx.jobs.put(row);
  });
  const nodes = await testCluster().openThree({ tables: v1.tables, commands: { log } });
  await nodes[1].run('log', job);
  expect((await hashesOf(...nodes)).size).toBe(1);
  expect(nodes.map((node) => node.status().state)).toEqual(['running', 'running', 'running']);
});

it('gives the old handler no input that a refinement of its schema refuses', async () => {
  const { open } = testCluster();
  const trimmed = z.string().startsWith(' ').trim();
  await (
    await open('n1', { tables, commands: { pay: echo(1, z.number().positive()), trim: echo(1, trimmed) } })
  ).waitForRelease();
  const node = await open('n2', { release: 2, tables, commands: { pay: echo(2, z.number()), trim: echo(2, trimmed) } });
  expect((await node.run('pay', 5)).value).toEqual([1, 5]);
  expect((await node.run('trim', ' a')).value).toEqual([1, 'a']);
  await expect(node.run('pay', -5, { timeoutMs: 300 })).rejects.toMatchObject({ reason: 'ReleaseInactive' });
});
