import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { count, groupBy } from '../../../../../src/entries/folds.js';
import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { effects, projection, table } from '../../../../../src/entries/index.js';
import { avro } from '../../../../../src/codecs/avro/avro-codec.js';
import { nodeHost } from '../../../../../src/storage/file/host/node-host.js';
import { fileLog } from '../../../../../src/storage/file/file-log.js';
import { hashesOf, idsOf, Job, testCluster, v1, v2, type TestNode } from '../../../../support/state-machines/nodes.js';

const upgrading = { ...v2, previous: v1 };

describe.each([false, true])('a release (folders: %s)', (hasFolders) => {
  /** Three nodes with two jobs, of which the first two nodes have the next release. */
  async function halfUpgraded(next: object = upgrading, name = 'api') {
    const setup = testCluster({ hasFolders });
    const nodes: [TestNode, TestNode, TestNode] = [...(await setup.openThree())];
    const first = await nodes[0].run('add', { id: 'a', name: 'web' });
    await nodes[0].run('add', { id: 'b', name });
    const restart = async (i: 0 | 1 | 2, options = next) => {
      await nodes[i].close();
      nodes[i] = await setup.open(`n${i + 1}`, options);
      return nodes[i];
    };
    await restart(0);
    await restart(1);
    return { ...setup, nodes, restart, first };
  }

  it('is activated when all members have it, and until then the previous one runs', async () => {
    const { nodes, restart, errors, first } = await halfUpgraded();
    const [n1] = nodes;
    const seen: unknown[] = [];
    await n1.previous!.run('add', { id: 'c', name: 'db' });
    expect(() => n1.store.changes({ tables: ['jobs'] })).toThrow('Use node.previous');
    n1.store.changes({ tables: ['jobs'], initial: true }).subscribe(({ marker, changes, ack }) => {
      if (marker === 'reset') seen.length = 0;
      seen.push(...changes.map(({ after }) => after));
      ack();
    });
    expect((await n1.run('count', null)).value).toBe(1n);
    await expect(n1.run('grant', 't')).rejects.toMatchObject({ code: 'LogRefused', reason: 'ReleaseInactive' });
    await expect(n1.run('add', { id: 'd', name: 'x', urgent: true })).rejects.toMatchObject({
      reason: 'ReleaseInactive',
    });
    await restart(1, v1);
    await restart(2);
    await expect(n1.activate({ timeoutMs: 600 })).rejects.toThrow('n2 lacks release 2');
    await restart(1);
    await expect.poll(() => n1.previous).toBeUndefined();
    await n1.run('add', { id: 'd', name: 'x', urgent: true });
    await expect.poll(() => seen).toMatchObject([false, false, false, true].map((urgent) => ({ urgent })));
    expect(await nodes[2].read((db) => db.jobs.get('a'))).toEqual({ id: 'a', name: 'web', urgent: false });
    expect((await hashesOf(...nodes)).size).toBe(1);
    const past = async () => (await n1.store.asOf(n1.offsetOf(first.index))).jobs.size;
    if (hasFolders) expect(await past()).toBe(1);
    else await expect(past()).rejects.toThrow('compacted');
    expect(errors).toEqual([]);
  });

  it('lets a node with only this release start, and join', async () => {
    const { nodes, restart, open, cluster } = await halfUpgraded();
    cluster.elect('n1');
    const compact = vi.spyOn(nodes[0].consensus, 'compact');
    await (await restart(2)).activate();
    // A member that joined before this would get the entries of the previous release.
    const { calls, settledResults } = compact.mock;
    await expect.poll(() => calls.some(([upTo], i) => upTo > 0 && settledResults[i]?.type === 'fulfilled')).toBe(true);
    const n4 = await open('n4', v2);
    await (await restart(0, v2)).run('grant', 't');
    expect((await hashesOf(...nodes, n4)).size).toBe(1);
    await expect(restart(1, v1)).rejects.toMatchObject({ code: 'SchemaIncompatible', reason: 'ReleaseDiffers' });
  });

  it('is refused if the rows do not fit, and can be activated when they do', async () => {
    const { nodes, restart, errors } = await halfUpgraded(upgrading, 'web');
    const n3 = await restart(2);
    await expect.poll(() => errors.length).toBe(1);
    expect(errors[0]!.message).toMatch(/release 2 was not activated.*two rows of jobs/);
    await expect(n3.activate()).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    await n3.previous!.run('remove', 'a');
    await n3.activate();
    expect([n3.status().release, await idsOf(n3)]).toEqual([2, ['b']]);
    expect((await hashesOf(...nodes)).size).toBe(1);
  });

  it('that was refused leaves nothing in the log that would halt the previous program', async () => {
    const { nodes, restart, errors, open } = await halfUpgraded(upgrading, 'web');
    await restart(2);
    await expect.poll(() => errors.length).toBe(1);
    for (const i of [0, 1, 2] as const) await restart(i, v1);
    expect((await hashesOf(...nodes, await open('n4', v1))).size).toBe(1);
  });

  it('is not activated while a member has stopped, whatever it has last reported', async () => {
    const { nodes, restart } = await halfUpgraded({ ...upgrading, activation: 'manual' });
    const n3 = await restart(2);
    await expect.poll(() => n3.status().members.filter(({ releases }) => releases?.includes(2)).length).toBe(3);
    const stopped = nodes.find((node) => node.status().leader !== node.consensus.id)!;
    await stopped.close();
    const other = nodes.find((node) => node !== stopped)!;
    await expect(other.activate({ timeoutMs: 2500 })).rejects.toThrow('has not reported');
    expect(other.status().release).toBe(1);
  });

  it('activates right after an unconvertible row is deleted, and resolves pending `watch` calls', async () => {
    const step = (job: { name: string }) => (job.name === 'bad' ? expect.unreachable() : { ...job, urgent: true });
    const next = { ...upgrading, migrate: { jobs: { 2: step } }, activation: 'manual' };
    const { cluster, restart } = await halfUpgraded(next, 'bad');
    const n3 = await restart(2);
    await expect(n3.activate()).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    const { index: since } = await n3.previous!.run('remove', 'b');
    // An election leaves a gap in the indexes, so a search for `since` would read the batch with the bad row.
    cluster.elect(cluster.leader);
    // Only release 2 has `tokens`, and its query cannot read `jobs` earlier.
    const watch = () => n3.watch((db) => 'tokens' in db && db.jobs.get('a')!.urgent, { since, timeoutMs: Infinity });
    const waiting = watch();
    await n3.activate();
    expect([(await waiting).value, (await watch()).value]).toEqual([true, true]);
  });

  it('waits for `activate` if that is asked for, and loses no command that runs meanwhile', async () => {
    const { nodes, restart } = await halfUpgraded({ ...upgrading, activation: 'manual' });
    const n3 = await restart(2);
    await expect.poll(() => n3.status().members.filter(({ releases }) => releases?.includes(2)).length).toBe(3);
    await n3.read(() => {});
    expect(n3.status().release).toBe(1);
    const counting = nodes.map(async (node) => {
      const values: unknown[] = [];
      do values.push((await setImmediate().then(() => node.run('count', null))).value);
      while (node.previous !== undefined);
      return values;
    });
    await n3.activate();
    const values = (await Promise.all(counting)).flat().map(Number);
    expect(values.sort((a, b) => a - b)).toEqual(values.map((_, i) => i + 1));
  });
});

describe('the definitions of the active release', () => {
  const tablesWith = (options: object) => ({ jobs: table(Job, { primaryKey: 'id', ...options }) });
  const set = (states: readonly [string, ...string[]]) => commandOn(v1.tables)(z.enum(states), () => {});
  const active = { ...v1, codec: avro, commands: { set: set(['pending', 'running']) } };

  it.each([
    ['the table jobs has changed', { tables: tablesWith({ indexes: { byName: { on: ['name'], unique: true } } }) }],
    ['the table tokens is new', { tables: { ...v1.tables, tokens: v2.tables.tokens } }],
    ['the command set has changed', { commands: { set: set(['pending', 'running', 'failed']) } }],
    ['the command set is missing', { commands: { other: active.commands.set } }],
    ['the option idWindow has changed', { idWindow: 5 }],
  ])('are checked at the start: %s', async (reason, change) => {
    const { open, root } = testCluster({ hasFolders: true });
    const node = await open('n1', active);
    await node.run('set', 'running');
    await node.close();
    await expect(open('n1', { ...active, ...change })).rejects.toThrow(reason);
    rmSync(join(root, 'n1'), { recursive: true });
    const replaying = await open('n1', { ...active, ...change });
    expect(replaying.status()).toMatchObject({ state: 'halted', halted: expect.stringContaining(reason) });
  });

  it('must not lose tables or fields, unless the release says so', async () => {
    const { open } = testCluster();
    const tables = { jobs: table(Job.omit({ name: true }), { primaryKey: 'id' }) };
    const next = {
      release: 3,
      tables,
      migrate: { jobs: { 2: (job: object) => job } },
      commands: v1.commands,
      previous: v2,
    };
    await expect(open('n1', next)).rejects.toThrow('drop: ["jobs.name","jobs.urgent","tokens"]');
    await expect(open('n1', { ...next, drop: ['jobs.name', 'tokens'] })).rejects.toThrow('retired: ["jobs.urgent"]');
    await (await open('n1', { ...next, drop: ['jobs.name', 'jobs.urgent', 'tokens'] })).run('count', null);
    await expect(open('n2', { ...v1, activaton: 'manual' })).rejects.toThrow(/use consensus, previous, activation/);
    await expect(open('n2', { ...v1, previous: v2 })).rejects.toThrow('release must be higher');
  });

  it('must name each lost field in `drop`, including fields of events', async () => {
    const { open } = testCluster();
    const rows = (field: string) =>
      table(Job.extend({ [field]: z.string().optional() }) as never as typeof Job, { primaryKey: 'id' });
    const release = (number: number, field: string) => ({
      release: number,
      tables: { ...v1.tables, a: rows(field), b: rows(field) },
      events: { Paid: z.object({ [field]: z.number().optional() }) },
      commands: v1.commands,
    });
    const next = { ...release(2, 'remark'), previous: release(1, 'note') };
    await expect(open('n1', next)).rejects.toThrow('drop: ["a.note","b.note","Paid.note"]');
    await expect(open('n1', { ...next, drop: ['a.note'] })).rejects.toThrow('retired: ["b.note","Paid.note"]');
    await (await open('n1', { ...next, drop: ['a.note', 'b.note', 'Paid.note'] })).run('count', null);
  });

  it('have digests that no version of memoir may change', async () => {
    const node = await testCluster().open('n1', v2);
    await node.read(() => {});
    expect((await node.store.batch(1)).sequences).toMatchInlineSnapshot(`
      {
        "memoir.setting.release": 2,
        "memoir.setting.release-since": 0,
        "memoir.setting.release.command.add": 26988479752227,
        "memoir.setting.release.command.count": 35212833557612,
        "memoir.setting.release.command.grant": 110690139398017,
        "memoir.setting.release.command.remove": 110690139398017,
        "memoir.setting.release.option.idWindow": 277029465413042,
        "memoir.setting.release.option.projectionPast": 107437251334617,
        "memoir.setting.release.option.rules": 277029465413042,
        "memoir.setting.release.table.jobs": 254361594836803,
        "memoir.setting.release.table.tokens": 168709754366607,
      }
    `);
  });
});

it('opens a folder with a new projection, if the activation is the first batch with its schema', async () => {
  const { open } = testCluster({ hasFolders: true });
  const copies = projection({
    name: 'copies',
    sources: { jobs: v2.tables.jobs },
    tables: { copies: v1.tables.jobs },
    from: 'rows',
    on: { changes: { jobs: (tx, { after }) => void tx.copies.put({ id: after!.id, name: after!.name }) } },
  });
  const first = await open('n1');
  await first.run('add', { id: 'a', name: 'web' });
  await first.close();
  const second = await open('n1', upgrading);
  await second.activate();
  await second.close();
  const third = await open('n1', { ...v2, release: 3, projections: [copies], previous: v2 });
  await third.activate();
  expect(third.store.now()).toHaveProperty('copies.size', 1);
});

it('reports an unknown outcome if `activate` times out while its entry is pending', async () => {
  const { open, cluster } = testCluster();
  const first = await open('n1');
  await first.waitForRelease();
  await first.close();
  let held = Promise.resolve();
  const node = await open(
    'n1',
    { ...upgrading, activation: 'manual' },
    {
      start: (listener) =>
        cluster.member('n1').start({ ...listener, apply: (entries) => held.then(() => listener.apply(entries)) }),
    },
  );
  await node.run('count', null);
  let release!: () => void;
  held = new Promise((resolve) => (release = resolve));
  await expect(node.activate({ timeoutMs: 600 })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  release();
  await node.waitForRelease();
});

it('converts again after a crash between the batch of an activation and its snapshot', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const old = await open('n1');
  const { index } = await old.run('add', { id: 'a', name: 'web' });
  await old.close();
  const { disk } = nodeHost();
  const rename = (from: string, to: string) =>
    /snap/.test(to) ? Promise.reject(new Error('power cut')) : disk.rename(from, to);
  const failing = Object.assign(Object.create(disk), { rename });
  const crashing = await open('n1', { ...upgrading, log: fileLog({ dir: join(root, 'n1'), host: { disk: failing } }) });
  await expect.poll(() => crashing.status().state).toBe('halted');
  await crashing.close();
  const node = await open('n1', upgrading);
  expect([node.status().release, node.store.now().jobs.get('a')!.urgent]).toEqual([2, false]);
  expect((await node.store.asOf(node.offsetOf(index) - 1)).jobs.size).toBe(0);
});

it('waits with a release that lacks an effect until its deliveries are made', async () => {
  const { open, errors } = testCluster();
  const events = { Added: Job };
  const commands = { add: commandOn(v1.tables, events)(Job, (tx, job) => void tx.emit('Added', job)) };
  let finish!: () => void;
  const sent = new Promise<void>((resolve) => (finish = resolve));
  const previous = {
    ...v1,
    environment: 'test',
    events,
    commands,
    effects: [effects({ name: 'mails', events, on: { Added: () => sent } })],
  };
  const old = await open('n1', previous);
  await old.run('add', { id: 'a', name: 'web' });
  await old.close();
  const node = await open('n1', { ...previous, release: 2, effects: [], previous });
  await expect(node.activate({ timeoutMs: 600 })).rejects.toThrow('mails (1 due, 0 parked)');
  expect(node.status().activation?.problem).toContain('mails (1 due, 0 parked)');
  finish();
  await node.waitForRelease();
  expect(errors).toEqual([]);
});

it('needs only the active release in `previous`, even if a node closes right after an activation', async () => {
  const { open } = testCluster();
  for (const release of [1, 2, 3, 4]) {
    const node = await open('n1', {
      ...v1,
      release,
      ...(release > 1 && { previous: { ...v1, release: release - 1 } }),
    });
    await node.waitForRelease();
    expect((await node.run('count', null)).value).toBe(BigInt(release));
    await node.close();
  }
});

it('repairs a fold that a release has changed without its version', async () => {
  const { open, errors } = testCluster({ hasFolders: true });
  const tables = { names: table(Job, { primaryKey: 'id' }) };
  const withSuffix = (suffix: string) => ({
    ...v1,
    projections: [
      projection({
        name: 'names',
        version: 1,
        from: 'rows',
        sources: v1.tables,
        tables,
        on: { changes: { jobs: (tx, { after }) => void tx.names.put({ ...after!, name: after!.name + suffix }) } },
      }),
    ],
  });
  const first = await open('n1', withSuffix('.'));
  await first.run('add', { id: 'a', name: 'web' });
  await first.close();
  await (await open('n1', { ...withSuffix('!'), release: 2, previous: withSuffix('.') })).waitForRelease();
  await expect.poll(() => errors.at(-1)?.reason).toBe('ProjectionRepaired');
});

it("nodes with and without a folder agree if a projection's source table reuses a field name", async () => {
  const { open, root, errors } = testCluster();
  const releaseWith = (release: number, shape: object, fields = {}) => {
    const tables = { jobs: table(Job.extend(shape as never) as never as typeof Job, { primaryKey: 'id', fields }) };
    const add = commandOn(tables)(z.string(), (tx, id) => void tx.jobs.insert({ id, name: 'web' }));
    const projections = [groupBy({ name: 'counts', of: tables, by: 'name', measures: { n: count() } })];
    return { release, tables, commands: { add }, projections };
  };
  const field = z.number().optional();
  const releases = [
    releaseWith(1, { a: field }),
    releaseWith(2, { b: field }, { b: { aliases: ['a'] } }),
    releaseWith(3, { a: field, b: field }),
  ];
  const log = fileLog({ dir: join(root, 'n1') });
  for (const [i, release] of releases.entries()) {
    const options = { ...release, previous: releases[i - 1] };
    const nodes = [await open('n1', { ...options, log }), await open('n2', options)];
    for (const node of nodes) await node.waitForRelease().then(() => node.run('add', `${i} ${node.consensus.id}`));
    expect([(await hashesOf(...nodes)).size, errors]).toEqual([1, []]);
    for (const node of nodes.toReversed()) await node.close();
  }
});

it('a node opens even if an activation replaces its state machine during startup', async () => {
  const { open, cluster, root, skews } = testCluster();
  // n2 starts before the first activation by its clock, so it is a founder, and applies the log without asking.
  skews.set('n1', 60_000);
  await (await open('n1')).run('count', null);
  let onSnapshot!: () => void;
  const saving = new Promise<void>((resolve) => (onSnapshot = resolve));
  const { disk } = nodeHost();
  const rename = (from: string, to: string) => {
    if (/snap/.test(to)) onSnapshot();
    return disk.rename(from, to);
  };
  const log = fileLog({ dir: join(root, 'n2'), host: { disk: Object.assign(Object.create(disk), { rename }) } });
  const start: ConsensusPlan['start'] = async (listener) => {
    const apply: typeof listener.apply = (entries) => Promise.resolve(void listener.apply(entries));
    const consensus = await cluster.member('n2').start({ ...listener, apply });
    await saving;
    return consensus;
  };
  const node = await open('n2', { ...v1, log }, { start });
  skews.set('n2', 60_000);
  expect((await node.run('count', null)).value).toBe(2n);
});
