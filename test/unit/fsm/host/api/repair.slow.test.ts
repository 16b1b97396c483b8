import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { effects, handleMessages, readAt, schedule } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { readCheckpoint } from '../../../../../src/store/facade.js';
import {
  divergingCluster,
  events,
  namesOf,
  programWith,
  REFUSED,
  until,
  untilListed,
} from '../../../../support/state-machines/diverging-nodes.js';
import { atSwitch, onRequest } from '../../../../support/state-machines/erasing-nodes.js';
import { hashesOf, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';
import { whenWritten } from '../../../../support/state-machines/written-folder.js';

const SETTINGS = ['one', 'two', 'three'];
const nameAt = (node: TestNode, offset: number) => readAt(node.store, offset, (db) => db.jobs.get('b')?.name);
const refusal = (text: string) => ({ code: 'LogRefused', message: expect.stringContaining(text) });

/** Three nodes, each with another name for the job `b`. n1 leads. */
async function disputed(shared: object = {}) {
  const made = await divergingCluster(SETTINGS, { onDivergence: 'stop', ...shared });
  const { offset } = await made.nodes[0].run('name', 'b');
  await untilListed(made.nodes, 'disputed', 'disputed', 'disputed');
  return { ...made, offset };
}

async function expectRepaired(nodes: readonly TestNode[], offset: number, name: string): Promise<void> {
  await untilListed(nodes, ...nodes.map(() => 'agrees'));
  for (const node of nodes) {
    expect([(await namesOf(node))[1], await nameAt(node, offset)]).toEqual([name, name]);
    expect([node.status().dispute, node.store.retainedFrom]).toEqual([undefined, 1]);
  }
}

/** Checks that every node has kept its state, and takes commands. */
async function expectUnchanged(nodes: readonly TestNode[]): Promise<void> {
  for (const [i, node] of nodes.entries()) {
    await node.run('count', null);
    expect(await namesOf(node)).toEqual(['first', SETTINGS[i]]);
  }
}

describe('a repair', () => {
  it.each([0, 2])('gives all members the state and the history of node %i, also after restarts', async (chosen) => {
    const { nodes, offset, start } = await disputed();
    await nodes[chosen]!.repair();
    await expectRepaired(nodes, offset, SETTINGS[chosen]!);
    for (const node of nodes) await node.close();
    const restarted = [await start('n1'), await start('n2'), await start('n3')];
    await expectRepaired(restarted, offset, SETTINGS[chosen]!);
    expect((await hashesOf(...restarted)).size).toBe(1);
  });

  it('pauses commands, timers and effects, which then continue', async () => {
    const { open } = testCluster({ hasFolders: true });
    const tick = commandOn(v1.tables, events)(z.null(), (tx) =>
      schedule(tx, 'Named', { name: 'tick' }, { key: 'tick', at: tx.at, repeat: 20 }),
    );
    const nodes: TestNode[] = [];
    const counts: unknown[] = [];
    for (const [i, setting] of SETTINGS.entries()) {
      const Named = async () => void counts.push((await nodes[i]!.run('count', null)).value);
      const program = programWith(setting);
      const added = {
        commands: { ...program.commands, tick },
        effects: [effects({ name: 'count', events, on: { Named } })],
      };
      nodes.push(await open(`n${i + 1}`, { ...program, ...added, onDivergence: 'stop' }));
    }
    await untilListed(nodes, 'agrees', 'agrees', 'agrees');
    await nodes[0]!.run('add', { id: 'a', name: 'first' });
    const { offset } = await nodes[0]!.run('name', 'b');
    await nodes[0]!.run('tick', null);
    await untilListed(nodes, 'disputed', 'disputed', 'disputed');
    const paused: Promise<unknown>[] = [];
    atSwitch(nodes[1]!, (restore) => {
      paused.push(nodes[2]!.run('add', { id: 'c', name: 'paused' }));
      return restore();
    });
    await nodes[1]!.repair();
    await Promise.all(paused);
    const before = counts.length;
    await until(() => expect(counts.length).toBeGreaterThan(before + 3));
    expect(new Set(counts).size, 'no acknowledged command is lost').toBe(counts.length);
    await expectRepaired(nodes, offset, 'two');
    expect(await namesOf(nodes[0]!)).toEqual(['first', 'two', 'paused']);
  });

  it('reloads the copies of subscribers, continues those of events, and ends other streams', async () => {
    const { nodes } = await disputed({ subscriptions: ['copy', 'broker'] });
    const copy = new Map<unknown, unknown>();
    const published: unknown[] = [];
    for (const { store } of nodes) {
      const rows = store.changes({ name: 'copy', tables: ['jobs'], initial: true }).subscribe((message) => {
        if (message.marker === 'reset') copy.clear();
        for (const { key, after } of message.changes) copy.set(key, after?.name);
        message.ack();
      });
      const named = store.changes({ name: 'broker', from: 'now', events: ['Named'] as never }).subscribe((message) => {
        published.push(...message.events.map(({ data }) => data));
        message.ack();
      });
      onTestFinished(() => [rows, named].forEach((one) => one.unsubscribe()));
    }
    const ended = new Promise((error) => nodes[0].store.changes({ events: ['Named'] as never }).subscribe({ error }));
    await until(() => expect(copy.get('b')).toBe('one'));
    await nodes[1].repair();
    await until(() => expect(copy.get('b')).toBe('two'));
    await nodes[0].run('announce', null);
    await until(() => expect(published).toContainEqual({ name: 'two' }));
    expect(await ended).toMatchObject({ code: 'LineageChanged' });
  });

  it.each([{}, { name: 'local' }, { name: 'broker' }, { initial: true, tables: ['jobs'] }])(
    'tells a subscription with `after` and %o how to continue without skipping an event',
    async (options) => {
      const { nodes, cluster } = await disputed({ subscriptions: ['broker'] });
      const offsets: number[] = [];
      const names: unknown[] = [];
      let saved: string | undefined;
      /** Resolves with the error that ends the subscription. */
      const subscribe = (node: TestNode, start: object) =>
        new Promise<Error>((error) => {
          const given = { from: 'now', ...options, ...start, events: ['Named'], after: () => saved };
          node.store.changes(given as { name: string }).subscribe({
            next(message) {
              if (message.events.length > 0) offsets.push(message.offset);
              names.push(...message.events.map(({ data }) => (data as { name: string }).name));
              saved = message.position;
              message.ack();
            },
            error,
          });
        });
      const announce = async () => (await nodes[2].run('announce', null)).offset;
      // The cluster's subscription runs on the leader.
      cluster.elect('n2');
      const [other, chosen] = nodes;
      const reader = options.name === 'broker' ? chosen : other;
      const ended = subscribe(reader, {});
      await until(() => expect(saved).toBeDefined());
      const announced = [await announce()];
      await until(() => expect(offsets).toEqual(announced));
      await chosen.repair();
      announced.push(await announce());
      const { message } = await ended;
      expect(await subscribe(reader, {}), 'after a restart').toMatchObject({ reason: 'EventsLost', message });

      const from = Number(/To skip no events .* `from: (\d+)`/.exec(message)?.[1]);
      expect(message).toContain(`from the chosen node can it begin at ${readCheckpoint(saved!).offset + 1} instead`);
      saved = undefined;
      void subscribe(reader, { from });
      announced.push(await announce());
      await until(() => expect(offsets).toEqual([announced[0], ...announced]));
      expect(names).toEqual([reader === chosen ? 'two' : 'one', 'two', expect.any(String), expect.any(String)]);
    },
  );

  it('lets the node report the advice if `handleMessages` retries a subscription without a name', async () => {
    const errors: unknown[] = [];
    const node = await testCluster({ hasFolders: true }).open('n1', {
      ...programWith('one'),
      onError: (error: unknown) => errors.push(error),
    });
    const { offset } = await node.run('announce', null);
    let saved: string | undefined;
    const subscription = node.store
      .changes({ events: ['Named'] as never, after: () => saved, from: offset })
      .pipe(handleMessages((message) => void (saved = message.position)))
      .subscribe();
    onTestFinished(() => subscription.unsubscribe());
    await until(() => expect(saved).toBeDefined());
    await node.repair();
    const warning = { reason: 'SubscriptionStuck', message: expect.stringContaining('To skip no events') };
    await until(() => expect(errors).toContainEqual(expect.objectContaining(warning)));
    expect(node.store.stats().subscriptions).toHaveLength(1);
  });

  it('makes the backup of another member replace its files', async () => {
    const { nodes, root } = await disputed();
    const update = () => fileLog({ dir: join(root, 'n1') }).updateBackup(join(root, 'backup'));
    await whenWritten(nodes[0], join(root, 'n1'));
    await update();
    await nodes[1].repair();
    expect(await update()).toMatchObject({ isReplaced: true, floor: 1 });
  });

  it('reaches a member that waits with its disputed state, but refuses to choose it', async () => {
    const { nodes, start, offset } = await disputed();
    await nodes[2].close();
    await nodes[0].run('count', null);
    await nodes[0].consensus.compact(nodes[0].appliedIndex);
    const n3 = await start('n3');
    await until(() => expect(nodes[1].status().members[2]).toHaveProperty('waitingFor'));
    await expect(n3.repair()).rejects.toMatchObject(refusal('lacks commands'));
    await nodes[1].repair();
    await expectRepaired([nodes[0], nodes[1], n3], offset, 'two');
  });

  it('replaces a diverged member, but refuses to choose it', async () => {
    const { nodes } = await divergingCluster(['right', 'right', 'wrong']);
    const { offset } = await nodes[0].run('name', 'b');
    await expect(nodes[2].repair()).rejects.toMatchObject({ code: 'LogRefused' });
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');
    await expect(nodes[2].repair()).rejects.toMatchObject(REFUSED);
    await nodes[1].repair();
    await expectRepaired(nodes, offset, 'right');
  });
});

describe('a repair that fails', () => {
  it('changes nothing if the leader changes while the history is copied, and can be repeated', async () => {
    const { nodes, cluster, offset } = await disputed();
    let isFirst = true;
    onRequest(nodes[2], ({ kind }) => {
      if (kind === 'read-history' && isFirst) cluster.elect('n1');
      isFirst &&= kind !== 'read-history';
    });
    await expect(nodes[1].repair()).rejects.toMatchObject(refusal('nothing was repaired'));
    await expectUnchanged(nodes);
    await nodes[1].repair();
    await expectRepaired(nodes, offset, 'two');
  });

  it('ends the pause when it is aborted, and when the switch fails', async () => {
    const { nodes } = await disputed();
    const aborting = new AbortController();
    onRequest(nodes[2], ({ kind }) => kind === 'read-history' && aborting.abort());
    await expect(nodes[0].repair({ signal: aborting.signal })).rejects.toMatchObject({ code: 'WaitAborted' });
    await expectUnchanged(nodes);
    atSwitch(nodes[0], () => Promise.reject(new Error('the disk is full')));
    await expect(nodes[0].repair()).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await expectUnchanged(nodes);
  });

  it('names a member that is down, and leaves the leader in office', async () => {
    const { nodes, cluster } = await disputed();
    await nodes[2].close();
    await until(() => expect(nodes[1].status().members[2]!.isReachable).toBe(false));
    await expect(nodes[1].repair()).rejects.toMatchObject(refusal('start or remove n3'));
    expect(cluster.leader).toBe('n1');
  });

  it('says why the node has not become the leader', async () => {
    const { nodes, leadership } = await disputed();
    leadership.isStuck = true;
    await expect(nodes[1].repair({ timeoutMs: 600 })).rejects.toMatchObject(refusal('leader: no successor'));
    await expectUnchanged(nodes);
  });

  it('needs a folder', async () => {
    const node = await testCluster().open('n1');
    await expect(node.repair()).rejects.toMatchObject({ code: 'OptionInvalid', path: 'log' });
  });
});
