import { readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { type Consensus, type ConsensusListener, type ConsensusPlan } from '../../../../src/entries/fsm.js';
import { effects, schedule, table, type View } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { hashesOf, idsOf, testCluster, v1, v2 } from '../../../support/state-machines/nodes.js';

/** A plan whose node has some methods replaced. */
function altered(plan: ConsensusPlan, change: (real: Consensus, listener: ConsensusListener) => Partial<Consensus>) {
  return {
    start: async (listener: ConsensusListener) => {
      const real = await plan.start(listener);
      return { ...real, ...change(real, listener) };
    },
  };
}

describe('commands', () => {
  it('run on any node, and return results and rejections', async () => {
    const { openThree, errors } = testCluster();
    const [n1, n2, n3] = await openThree();
    expect((await n2.run('count', null)).value).toBe(1n);
    const added = await n3.run('add', { id: 'a', name: 'web' });
    expect(added).toEqual({ value: 'a', index: n3.appliedIndex, offset: n3.store.head });
    const rejection = await n2.run('remove', 'b').catch((error: unknown) => error);
    expect(rejection).toBeInstanceOf(Rejection);
    expect(rejection).toMatchObject({ code: 'Missing', data: { id: 'b' } });
    await expect(n2.run('add', { id: 'a', name: 'x' })).rejects.toMatchObject({ code: 'UniqueViolation' });
    await expect(n2.run('add', { id: 1 })).rejects.toMatchObject({ code: 'RowInvalid' });
    await expect(n2.run('memoir.settings', {})).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect((await hashesOf(n1, n2, n3)).size).toBe(1);
    expect(new Set([n1, n2, n3].map(({ store }) => store.lineage)).size).toBe(1);
    await expect.poll(() => n3.status()).toMatchObject({ state: 'running', leader: 'n1', release: 1 });
    expect(errors).toEqual([]);
  });

  it.each(['before', 'after', 'in the next term'])('run once if the leader is lost %s appending', async (when) => {
    const { cluster, open } = testCluster();
    let isArmed = false;
    const plan = altered(cluster.member('n1'), (real) => ({
      async propose(data) {
        if (!isArmed || !Buffer.from(data).includes('"group"')) return real.propose(data);
        isArmed = false;
        if (when === 'after') await real.propose(data);
        cluster.elect('n3');
        if (when === 'in the next term') cluster.append(data);
        throw new Error('leadership lost');
      },
    }));
    const [, n2] = [await open('n1', v1, plan), await open('n2'), await open('n3')];
    await n2.run('count', null);
    isArmed = true;
    expect((await n2.run('count', null)).value).toBe(2n);
    expect(isArmed).toBe(false);
    expect((await n2.run('count', null)).value).toBe(3n);
  });

  it('report on timeout whether they may have run', async () => {
    const { cluster, open } = testCluster();
    let hangs = false;
    const plan = altered(cluster.member('n1'), (real) => ({
      propose: (data) => (hangs ? new Promise(() => {}) : real.propose(data)),
    }));
    const node = await open('n1', v1, plan);
    await node.run('count', null);
    hangs = true;
    const unknown = { code: 'OutcomeUnknown', isRetryable: false };
    await expect(node.run('count', null, { timeoutMs: 600 })).rejects.toMatchObject(unknown);
    cluster.elect(undefined);
    const refusal = { code: 'LogRefused', reason: 'NoLeader', isRetryable: true };
    await expect(node.run('count', null, { timeoutMs: 600 })).rejects.toMatchObject(refusal);
    await expect(node.read(() => 1, { timeoutMs: 600 })).rejects.toMatchObject(refusal);
  });

  it('whose input cannot be decoded again halt no node', async () => {
    let checks = 0;
    const Once = t.refinement(t.string, () => checks++ === 0);
    const commands = { ...v1.commands, odd: commandOn(v1.tables)(Once, () => {}) };
    const node = await testCluster().open('n1', { ...v1, commands });
    await node.waitForRelease();
    checks = 0;
    await expect(node.run('odd', 'x')).rejects.toThrow('it is "x": expected');
    expect((await node.run('count', null)).value).toBe(1n);
  });

  it('can read any event stream, and those in `streamsAsState` also after deleteHistory', async () => {
    const events = { Paid: z.object({ cents: z.number() }) };
    const pay = commandOn(v1.tables, events)(z.string(), (tx, stream) => {
      const before = [...tx.stream(stream).read()].length;
      tx.emit('Paid', { cents: 1 }, { stream });
      return before;
    });
    const node = await testCluster().open('n1', { ...v1, events, streamsAsState: ['account-'], commands: { pay } });
    for (const before of [0, 1]) expect((await node.run('pay', 'other-1')).value).toBe(before);
    await node.deleteHistory((await node.run('pay', 'account-1')).index);
    expect((await node.run('pay', 'account-1')).value).toBe(1);
    await expect(node.run('pay', 'other-1')).rejects.toMatchObject({ code: 'OffsetCompacted' });
  });

  it('are seen by a read on a node that lags', async () => {
    const { cluster, open } = testCluster();
    let held = Promise.resolve();
    const n1 = await open('n1');
    const n2 = await open('n2', v1, {
      start: (listener) =>
        cluster.member('n2').start({ ...listener, apply: (entries) => held.then(() => listener.apply(entries)) }),
    });
    await n2.run('count', null);
    let release!: () => void;
    held = new Promise((resolve) => (release = resolve));
    await n1.run('add', { id: 'a', name: 'web' });
    expect(n2.store.now().jobs.size).toBe(0);
    setTimeout(release, 150);
    expect(await idsOf(n2)).toEqual(['a']);
  });
});

describe('the leader', () => {
  const tables = {
    locks: table(z.object({ name: z.string(), until: z.number() }), { primaryKey: 'name', expires: 'until' }),
  };
  const events = { Overdue: z.object({ job: z.string() }) };
  const command = commandOn(tables, events);
  const commands = {
    lock: command(z.number(), (tx, ms, { at }) => void tx.locks.insert({ name: 'deploy', until: at + ms })),
    start: command(z.string(), (tx, job) => schedule(tx, 'Overdue', { job }, { at: tx.at + 20 })),
  };

  it('deletes expired rows in an idle cluster', async () => {
    const [, n2] = await testCluster().openThree({ tables, events, commands });
    await n2.run('lock', 100);
    await expect.poll(() => (n2.store.now() as unknown as View<typeof tables>).locks.size).toBe(0);
  });

  it('fires timers, and a successor that has only a snapshot runs their effects', async () => {
    const { cluster, open } = testCluster();
    const handled: string[] = [];
    const options = (id: string) => {
      const Overdue = (): Promise<void> | void => (id === 'n1' ? new Promise(() => {}) : void handled.push(id));
      const timeouts = effects({ name: 'timeouts', events, on: { Overdue } });
      return { tables, events, commands, environment: 'test', effects: [timeouts] };
    };
    const n1 = await open('n1', options('n1'));
    await n1.run('start', 'web');
    await expect.poll(() => n1.effects.due().length).toBe(1);
    await n1.consensus.compact(n1.appliedIndex);
    const n2 = await open('n2', options('n2'));
    await n1.run('lock', 1e6);
    expect(handled).toEqual([]);
    cluster.elect('n2');
    await expect.poll(() => n1.effects.due().length + n2.effects.due().length).toBe(0);
    expect(handled).toEqual(['n2']);
  });

  it('runs no effects under another environment than the recorded one, until that is confirmed', async () => {
    const { open, errors } = testCluster({ hasFolders: true });
    const handled: string[] = [];
    const openIn = (environment: string) => {
      const on = { Overdue: () => void handled.push(environment) };
      return open('n1', { tables, events, commands, environment, effects: [effects({ name: 'mails', events, on })] });
    };
    const original = await openIn('production');
    await original.run('lock', 1e6);
    await original.close();
    const clone = await openIn('staging');
    await clone.run('start', 'web');
    await expect.poll(() => clone.effects.due().length).toBe(1);
    await expect(clone.effects.idle()).rejects.toThrow('belongs to the environment "production"');
    expect([handled, errors[0]?.reason]).toEqual([[], 'EnvironmentDiffers']);
    await clone.confirmEnvironment();
    await clone.effects.resume('mails', { from: 'earliest' });
    await clone.effects.idle();
    expect(handled).toEqual(['staging']);
  });

  it('applies its own limits to the commands of all nodes', async () => {
    const { open } = testCluster();
    await open('n1', { ...v1, limits: { rows: 1 } });
    const n2 = await open('n2');
    await n2.run('add', { id: 'a', name: 'web' });
    await expect(n2.run('add', { id: 'b', name: 'web' })).rejects.toMatchObject({ code: 'BatchTooLarge' });
  });

  it('timestamps commands with its own clock, even if the calling node has a wrong clock', async () => {
    const { openThree, skews } = testCluster();
    skews.set('n2', 1e10);
    const [, n2] = await openThree();
    expect((await n2.run('time', null)).value).toBeLessThanOrEqual(Date.now());
  });

  it.each([1e10, -1e10])('steps down before it timestamps an entry if its clock jumps by %d ms', async (skew) => {
    const { openThree, skews, cluster, errors } = testCluster();
    const [n1, n2] = await openThree();
    await n2.run('count', null);
    await expect.poll(() => n1.status().members.filter(({ isReachable }) => isReachable).length).toBe(3);
    skews.set('n1', skew);
    const before = Date.now();
    const { value } = await n1.run('time', null);
    expect(value).toBeGreaterThanOrEqual(before);
    expect(value).toBeLessThanOrEqual(Date.now());
    expect(cluster.leader).toBe('n2');
    expect(errors).toMatchObject([{ node: 'n1', code: 'ClockSkewed' }]);
  });

  it('hands over when it closes, and lets its commands end', async () => {
    const { openThree, cluster } = testCluster();
    const [n1, n2] = await openThree();
    await n1.run('count', null);
    const running = n1.run('count', null);
    await n1.close();
    expect([(await running).value, (await n2.run('count', null)).value, cluster.leader]).toEqual([2n, 3n, 'n2']);
    await expect(n1.run('count', null)).rejects.toMatchObject({ code: 'StoreClosed' });
  });
});

it.each(['was removed', 'gets no entries', 'has no leader'])(
  'a node that %s is stale, and says so once',
  async (why) => {
    const { cluster, open, errors } = testCluster();
    let held = Promise.resolve();
    let release = (): void => {};
    const options = { ...v1, staleAfterMs: 600 };
    const n1 = await open('n1');
    const n2 = await open('n2', options, {
      start: (listener) =>
        cluster.member('n2').start({ ...listener, apply: (entries) => held.then(() => listener.apply(entries)) }),
    });
    await n2.waitForRelease();
    if (why === 'was removed') cluster.remove('n2');
    else if (why === 'has no leader') cluster.elect(undefined);
    else {
      held = new Promise((resolve) => (release = resolve));
      await n1.run('count', null);
    }
    await expect.poll(() => errors).toMatchObject([{ node: 'n2', reason: 'NodeStale' }]);
    expect(n2.status().state).toBe('stale');
    release();
    cluster.elect('n1');
    await expect.poll(() => n2.status().state).toBe(why === 'was removed' ? 'stale' : 'running');
    expect(errors).toHaveLength(1);
  },
);

it('concurrent reads, and commands that wait for startup, share a few read barriers', async () => {
  const { cluster, open } = testCluster();
  let barriers = 0;
  const plan = altered(cluster.member('n1'), (real) => ({ readBarrier: () => (barriers++, real.readBarrier()) }));
  const node = await open('n1', v1, plan);
  await Promise.all(Array.from({ length: 100 }, () => node.run('count', null)));
  await Promise.all(Array.from({ length: 100 }, () => node.read(() => 1)));
  expect(barriers).toBeLessThan(5);
});

it('a halted leader says why, steps down, and takes no snapshot', async () => {
  const { open, errors, cluster } = testCluster();
  let listener!: ConsensusListener;
  const n1 = await open('n1', v1, { start: (given) => cluster.member('n1').start((listener = given)) });
  const n2 = await open('n2');
  await n2.run('count', null);
  await listener.apply([{ index: 1000, term: 1, data: Uint8Array.of(6, 0, 0, 0, 0, 0) }]);
  await expect.poll(() => cluster.leader).toBe('n2');
  expect(n1.status()).toMatchObject({ state: 'halted', halted: expect.stringContaining('another checksum') });
  for (const call of [n1.run('count', null), n1.read(() => 1), n1.waitFor(1e6), listener.snapshot()])
    await expect(call).rejects.toMatchObject({ code: 'LogRefused', reason: 'NodeHalted' });
  expect(errors).toMatchObject([{ node: 'n1', reason: 'NodeHalted' }]);
  expect((await n2.run('count', null)).value).toBe(2n);
});

it('keeps the streams of a node open and silent if the data do not fit its release', async () => {
  const { open, errors } = testCluster({ hasFolders: true });
  const [n1, old] = [await open('n1'), await open('n2')];
  for (const id of ['a', 'b']) await old.run('add', { id, name: 'same' });
  await old.close();
  const n2 = await open('n2', { ...v2, environment: 'test' });
  const seen: unknown[] = [];
  const observer = { next: (item: unknown) => seen.push(item), error: (error: unknown) => seen.push(error) };
  for (const options of [{}, { name: 'copy', initial: true }, { initial: true }])
    n2.store.changes(options as never).subscribe(observer);
  const { index } = await n1.run('count', null);
  await expect.poll(() => n2.status().state).toBe('stale');
  await expect(n2.waitFor(index)).rejects.toMatchObject({ reason: 'ReleaseDiffers' });
  expect(() => n2.store.now().jobs.size).toThrow('byName');
  expect([seen, errors]).toMatchObject([[], [{ node: 'n2', reason: 'ReleaseDiffers' }]]);
});

it('refuses a migration step that could give each node other rows', async () => {
  const { open, errors } = testCluster({ hasFolders: true });
  const old = await open('n1');
  await old.run('add', { id: 'a', name: 'web' });
  await old.close();
  const migrate = { jobs: { 2: (job: object) => ({ ...job, urgent: Math.random() < 0.5 }) } };
  const node = await open('n1', { ...v2, migrate });
  await expect(idsOf(node)).rejects.toThrow('Math.random');
  expect(errors).toMatchObject([{ reason: 'ReleaseDiffers' }]);
});

it('halts and steps down if a program closes its store', async () => {
  const [n1, n2] = await testCluster().openThree();
  await n2.run('count', null);
  await (n1.store as unknown as AsyncDisposable)[Symbol.asyncDispose]();
  expect(n1.status()).toMatchObject({ state: 'halted', halted: expect.stringContaining('its store was closed') });
  expect((await n2.run('count', null)).value).toBe(2n);
});

it('joins with a folder of another lineage whose batches a crash has lost', async () => {
  const other = testCluster({ hasFolders: true });
  const founder = await other.open('n1');
  await founder.run('count', null);
  await founder.close();
  const dir = join(other.root, 'n1');
  const file = join(dir, 'log-0000000000000001.avro');
  for (const name of readdirSync(dir).filter((one) => /^(?:clean|snap)/.test(one))) rmSync(join(dir, name));
  // In an Avro file, the header and each block end with the same marker.
  const bytes = readFileSync(file);
  truncateSync(file, bytes.indexOf(bytes.subarray(-16)) + 16);
  const { open } = testCluster({ hasFolders: true });
  await (await open('n1')).run('add', { id: 'a', name: 'web' });
  expect(await idsOf(await open('n2', { ...v1, log: fileLog({ dir }) }))).toEqual(['a']);
});
