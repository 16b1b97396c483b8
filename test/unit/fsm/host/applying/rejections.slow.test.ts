import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { sessionTables } from '../../../../../src/entries/server.js';
import { hashesOf, idsOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const tables = { ...v1.tables, ...sessionTables() };
const depthOf = (left: number): number => (left === 0 ? 0 : 1 + depthOf(left - 1));
const program = (depth = Infinity) => ({
  tables,
  commands: { ...v1.commands, walk: commandOn(tables)(z.null(), () => depthOf(depth)) },
});
const soon = <A>(read: () => A) => expect.poll(read, { timeout: 10_000 });
const job = { id: 'a', name: 'a' };

/** Closes halted nodes, and returns the setting that their error names. */
async function settingOf(...nodes: readonly TestNode[]): Promise<string> {
  await soon(() => nodes.every((node) => node.status().state === 'halted')).toBe(true);
  for (const node of nodes) await node.close();
  return /MEMOIR_REJECT_ENTRIES=(\S+)/.exec(nodes[0]!.status().halted!)![1]!;
}

describe.each([false, true])('an entry that halts the nodes (folders: %s)', (hasFolders) => {
  it('is rejected once all members set MEMOIR_REJECT_ENTRIES, and stays rejected without it', async () => {
    const { open, openThree, errors } = testCluster({ hasFolders });
    const halted = await openThree(program());
    await expect(halted[1].run('walk', null, { id: 'w' })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    vi.stubEnv('MEMOIR_REJECT_ENTRIES', await settingOf(...halted));
    onTestFinished(() => void vi.unstubAllEnvs());
    errors.length = 0;
    const nodes = [await open('n1', program()), await open('n2', program())];
    await expect(nodes[1]!.run('add', job, { timeoutMs: 1200 })).rejects.toMatchObject({ code: 'LogRefused' });
    expect(nodes[0]!.status().waitingFor).toMatch('all members to reject entry');
    nodes.push(await open('n3', program()));
    await nodes[1]!.run('add', job);
    await expect(nodes[2]!.run('walk', null, { id: 'w' })).rejects.toMatchObject({ code: 'EntryInvalid' });
    for (const node of nodes) await node.close();
    vi.unstubAllEnvs();
    expect((await hashesOf(...(await openThree(program())), await open('n4', program()))).size).toBe(1);
    expect(errors).toEqual([]);
  });

  it('is not rejected if a member has applied it', async () => {
    const { open } = testCluster({ hasFolders });
    const n1 = await open('n1', program(10));
    const n2 = await open('n2', program());
    await n1.run('walk', null);
    const restarted = await open('n2', { ...program(), rejectEntries: await settingOf(n2) });
    await soon(() => restarted.status().halted).toMatch(
      /cannot be rejected, because .* has applied it.*replace the node/,
    );
  });
});

/** A halted cluster of n1 alone, whose earlier entries are compacted, and the program that rejects the entry. */
async function haltedAlone() {
  const made = testCluster({ hasFolders: true });
  const node = await made.open('n1', program());
  await node.consensus.compact((await node.run('add', job)).index);
  await Promise.allSettled([node.run('walk', null), node.run('add', { id: 'b', name: 'b' })]);
  const rejecting = { ...program(), rejectEntries: await settingOf(node) };
  made.errors.length = 0;
  return { ...made, rejecting };
}

it('sends the history to a new member whose agreement is needed to reject an entry', async () => {
  const { open, cluster, rejecting, errors } = await haltedAlone();
  cluster.member('n2');
  await open('n1', rejecting);
  const n2 = await open('n2', rejecting);
  expect([await idsOf(n2), n2.store.retainedFrom, errors]).toEqual([['a', 'b'], 1, []]);
});

it('lets the consensus library reuse the buffers of entries that wait for a verdict', async () => {
  const { open, cluster, rejecting } = await haltedAlone();
  const start: ConsensusPlan['start'] = (listener) =>
    cluster.member('n1').start({
      ...listener,
      async apply(entries) {
        const lent = entries.map((entry) => ({ ...entry, data: entry.data.slice() }));
        await listener.apply(lent);
        for (const { data } of lent) data.fill(0);
      },
    });
  expect(await idsOf(await open('n1', rejecting, { start }))).toEqual(['a', 'b']);
});

it('refuses a setting that names no index and term', async () => {
  await expect(testCluster().open('n1', { ...v1, rejectEntries: '12' })).rejects.toMatchObject({
    path: 'rejectEntries',
  });
});

describe('a command with an id', () => {
  it('runs once, whichever node repeats it', async () => {
    const [n1, n2, n3] = await testCluster().openThree(program());
    const counts = await Promise.all([n1, n2, n3].map((node) => node.run('count', null, { id: 'c' })));
    expect(counts.map(({ value }) => value)).toEqual([1n, 1n, 1n]);
    await expect(n1.run('remove', 'a', { id: 'r' })).rejects.toMatchObject({ code: 'Missing' });
    await n2.run('add', job, { id: 'a' });
    await expect(n3.run('remove', 'a', { id: 'r' })).rejects.toMatchObject({ code: 'Missing', data: { id: 'a' } });
    await expect(n2.run('add', { id: 'b', name: 'b' }, { id: 'a' })).rejects.toMatchObject({ code: 'Conflict' });
    expect(await idsOf(n1)).toEqual(['a']);
  });

  it('is refused unless the active release has the session tables', async () => {
    const { open } = testCluster();
    const old = await open('n1');
    await old.run('count', null);
    await expect(old.run('add', job, { id: 'a' })).rejects.toThrow('needs sessionTables()');
    const next = await open('n2', { ...program(), release: 2, previous: v1 });
    await expect(next.run('add', job, { id: 'a' })).rejects.toMatchObject({ reason: 'ReleaseInactive' });
    expect(await idsOf(old)).toEqual([]);
  });
});
