import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../../src/entries/client.js';
import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { MemoirError, table, upgrade } from '../../../../../src/entries/index.js';
import { inspector } from '../../../../../src/entries/inspector.js';
import { metrics } from '../../../../../src/entries/metrics.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { serve, type StoreHandler } from '../../../../../src/entries/server.js';
import { readAll } from '../../../../../src/fsm/replicated-fsm.js';
import { queue, results } from '../../../../support/servers/served-bank.js';
import {
  eventSource,
  readUntil,
  servedNode,
  singleNode,
  upgradedNode,
  withSessions,
} from '../../../../support/servers/served-node.js';
import { idsOf, testCluster } from '../../../../support/state-machines/nodes.js';

const Job = z.object({ id: z.string(), secret: z.string().optional() });
const jobs = table(Job, { primaryKey: 'id' });
const tables = { jobs, notes: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const command = commandOn(tables).forUser();
const open = { allow: true } as const;
const add = (secret: string) =>
  command(z.string(), (tx, id) => (tx.jobs.put({ id, secret }), secret), { ...open, canUndo: () => true });
const v1 = {
  tables: { jobs },
  commands: {
    add: add('one'),
    purge: command(z.null(), () => 'purged', open),
    rank: command(z.enum(['low']), () => 1, open),
    wipe: command(z.null(), () => 'wiped'),
  },
};
const v2 = {
  tables,
  commands: {
    add: add('two'),
    note: command(z.string(), (tx, id) => void tx.notes.put({ id }), open),
    rank: command(z.enum(['low', 'high']), () => 2, open),
    wipe: command(z.null(), () => 'wiped', { allow: () => false }),
    who: command(z.null(), (_tx, _input, { user }) => user, open),
  },
};
const access = { jobs: { read: true, hide: ['secret'], past: true }, notes: { read: true, past: true } };
const options = { commands: v2.commands, access };
const ada = { id: 'ada' };
const allJobs = queryOn(tables)('jobs', {});

function clientOf(handler: StoreHandler) {
  const send = (url: string, init: RequestInit) => handler(new Request(url, init));
  const headers = { authorization: 'Bearer ada' };
  const client = connect({ url: 'http://bank.test', ...v2, user: ada, headers, fetch: send });
  onTestFinished(() => client.close());
  return client;
}

async function servedCluster() {
  const setup = testCluster({ hasFolders: true });
  const nodes = await setup.openThree(withSessions(v2));
  for (const node of nodes) await node.waitForRelease();
  return { ...setup, nodes, leader: servedNode(nodes[0], options), follower: servedNode(nodes[2], options) };
}

describe('a served node', () => {
  it('answers 503 unless it runs, and reports a halt once', async () => {
    const { post, internals, errors, handler } = servedNode(await singleNode(v2), options);
    const halt = new MemoirError('LogRefused', 'disk full', { reason: 'NodeHalted' });
    for (const state of ['starting', 'stale', 'closed', 'halted'] as const) {
      internals.condition = () => ({ state, halt: state === 'halted' ? halt : undefined, isReadable: true });
      const { body } = await post({ id: '1', name: 'add', input: 'a' });
      expect(body).toMatchObject({ status: 503, retryAfter: 1, detail: expect.not.stringContaining('disk') });
      await expect(handler.readAs(ada, allJobs as never)).rejects.toBeInstanceOf(MemoirError);
    }
    expect(errors).toEqual([halt]);
  });

  it.each(['LogRefused', 'OutcomeUnknown'] as const)('answers 503 for %s, which is no error', async (code) => {
    const { post, internals, errors } = servedNode(await singleNode(v2), options);
    internals.runCall = () => Promise.reject(new MemoirError(code, 'at 10.0.0.1'));
    const { body } = await post({ id: '1', name: 'add', input: 'a' });
    expect(body).toMatchObject({ status: 503, code, retryAfter: 1, detail: expect.not.stringContaining('10.') });
    expect(errors).toEqual([]);
  });

  it('checks its options', async () => {
    const node = await singleNode(v1);
    expect(() => servedNode(node, { commands: v2.commands })).toThrow('commands.note');
    for (const name of ['previous', 'propose']) expect(() => servedNode(node, { [name]: {} })).toThrow(name);
    expect(() => servedNode(node, { record: true })).toThrow('Move it from serve to openNode');
    const { post, errors } = servedNode(node, { commands: { wipe: v2.commands.wipe } });
    expect((await post({ id: '1', name: 'wipe' })).status).toBe(500);
    expect(errors).toMatchObject([{ message: expect.stringContaining('wipe lacks `allow`') }]);
  });

  it('gives the same user to a handler through every node', async () => {
    const { leader, follower } = await servedCluster();
    const user = { id: 7, since: new Date(5), quota: 2n, roles: ['a'], key: Uint8Array.of(1), team: undefined };
    for (const { handler } of [leader, follower]) {
      const who = (given: object) => handler.run('who', null as never, { user: given as typeof ada });
      expect(await who(user)).toEqual(user);
      await expect(who({ ...ada, roles: new Set() })).rejects.toThrow('the user must be plain data');
    }
  });

  it('runs a queue in order through a follower, and answers its repetition through another node', async () => {
    const { leader, follower } = await servedCluster();
    const sent = queue(1, [{ name: 'add', input: 'a' }, { name: 'wipe' }, { name: 'rank', input: 0 }, { name: 'who' }]);
    for (const { post } of [follower, leader])
      expect(results(await post(sent))).toEqual(['two', 'NotAllowed', 'RowInvalid', ada]);
  });

  it('resyncs a client after a restore', async () => {
    const { nodes, follower } = await servedCluster();
    const backup = await readAll(nodes[0].store.snapshot().chunks());
    const client = clientOf(follower.handler);
    let notes: unknown;
    client.live(queryOn(tables)('notes', {})).subscribe(({ value }) => (notes = value));
    await client.run('note', 'n');
    await nodes[0].restore(backup);
    await follower.post({ id: '1', name: 'note', input: 'm' });
    await expect.poll(() => notes, { timeout: 10_000 }).toEqual([{ id: 'm' }]);
    expect(follower.errors).toEqual([]);
  });

  it('makes in-process calls wait for the node to start, and uses the user as it was at the call', async () => {
    const { cluster, open: openNode } = testCluster();
    cluster.elect(undefined);
    const handler = serve(await openNode('a', withSessions(v2)), {
      ...options,
      authenticate: () => undefined,
    } as never);
    const user = { id: 'ada' };
    const calls = [handler.run('who', null as never, { user }), handler.readAs(user, allJobs)];
    user.id = 'eve';
    cluster.elect('a');
    expect(await Promise.all(calls)).toEqual([ada, []]);
    handler.drain();
    expect(await handler.run('who', null as never, { user })).toEqual(user);
    handler.close();
  });

  it('lets the inspector and the metrics read its store', async () => {
    const { store } = await singleNode(v2);
    expect(inspector(store)).toBeTypeOf('function');
    expect(metrics(store).text()).toContain('notes');
  });
});

describe('undo by a client', () => {
  it('works through a follower, and across a change of leader', async () => {
    const { nodes, follower, cluster } = await servedCluster();
    const client = clientOf(follower.handler);
    for (const id of ['a', 'b', 'c']) await client.run('add', id);
    await client.undo();
    expect(await idsOf(nodes[0])).toEqual(['a', 'b']);
    cluster.elect('n2');
    await client.undo();
    expect(await idsOf(nodes[0])).toEqual(['a']);
    cluster.elect('n1');
    await client.redo();
    expect([await idsOf(nodes[1]), follower.errors]).toEqual([['a', 'b'], []]);
  });

  it('takes one step for each id, also for calls that overlap, and none from the stack of another user', async () => {
    const { nodes, leader, follower } = await servedCluster();
    for (const id of ['a', 'b', 'c', 'd']) await follower.post({ id, name: 'add', input: id });
    const undo = (id: string) => ({ id, name: 'memoir.undo' });
    const answers = await Promise.all([follower.post(undo('1')), leader.post(undo('1')), follower.post(undo('2'))]);
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200]);
    await follower.post(undo('3'), { authorization: 'Bearer eve' });
    expect(await idsOf(nodes[1])).toEqual(['a', 'b']);
  });
});

describe('an upgraded node under a leader of the previous release', () => {
  it('runs its served commands there, and holds those that need the new release', async () => {
    const { node, finishDeploy } = await upgradedNode(v1, v2);
    const { post, handler, errors } = servedNode(node, options);
    const held = [{ name: 'note', input: 'n' }, { name: 'rank', input: 'high' }, { name: 'wipe' }];
    const answers = Promise.all(held.map((one) => post({ id: one.name, ...one })));
    expect((await post({ id: '1', name: 'add', input: 'a' })).body.value).toBe('one');
    expect((await post({ id: '2', name: 'purge' })).body.reason).toBe('CommandUnknown');
    expect((await post({ id: '3', name: 'rank', input: 'none' })).status).toBe(422);
    const stream = await eventSource(handler);
    await finishDeploy();
    expect((await answers).map(({ body }) => body.value ?? body.code)).toEqual([undefined, 2, 'NotAllowed']);
    await post({ id: '4', name: 'add', input: 'b' });
    expect(await readUntil(stream, '"b"')).toContain('"key":["b"]');
    expect([await handler.readAs(ada, allJobs as never), errors]).toEqual([[{ id: 'a' }, { id: 'b' }], []]);
  });

  it('answers 503 while the data lack an upgrade', async () => {
    const upgrades = [upgrade({ name: 'notes', from: { jobs }, to: tables, run: () => undefined })];
    const { open: openNode } = testCluster();
    await (await openNode('n1', withSessions(v1))).run('add', 'a');
    const { handler } = servedNode(await openNode('n2', { ...withSessions(v2), upgrades }), options);
    await expect(handler.readAs(ada, allJobs as never)).rejects.toMatchObject({ code: 'LogRefused' });
  });

  const Priced = z.object({ id: z.string(), price: z.string().optional() });
  const renamed = { jobs: table(Priced, { primaryKey: 'id', fields: { price: { aliases: ['secret'] } } }) };
  const step = ({ id, secret }: z.infer<typeof Job>) => ({ id, price: secret });
  const hidingPrice = { jobs: { read: true, hide: ['price'] } };
  const commands = {
    make: command(z.string(), (tx, id) => [tx.jobs.put({ id, secret: 'old' })], open),
    clear: command(z.string(), (tx, id) => void tx.jobs.put({ id }), open),
    refuse: command(
      z.string(),
      (tx, id) => {
        throw new Rejection('Taken', 'the id is taken', tx.jobs.get(id));
      },
      open,
    ),
  };
  const converted = {
    tables: { jobs: table(Priced, { primaryKey: 'id', version: 2 }) },
    migrate: { jobs: { 2: step } },
  };
  const onlyIds = { jobs: tables.notes };

  it.each<[string, object, object]>([
    ['renames it', { tables: renamed }, hidingPrice],
    ['converts it', converted, hidingPrice],
    ['drops it', { tables: onlyIds, drop: ['jobs.secret'] }, { jobs: { read: true } }],
    ['drops its table', { tables: { notes: tables.notes }, drop: ['jobs'] }, {}],
  ])('hides a field in results if its release %s, also in later repetitions', async (_, changes, rules) => {
    const first = { tables: { jobs }, commands };
    const { node, finishDeploy } = await upgradedNode(first, { ...first, ...changes });
    const { post } = servedNode(node, { commands, access: rules });
    const send = async (name: string) => (await post({ id: name, name, input: 'a' })).body;
    const answers = async () => [(await send('make')).value, (await send('refuse')).data];
    expect(await answers()).toEqual([[{ id: 'a' }], { id: 'a' }]);
    await finishDeploy();
    expect(await answers()).toEqual([[{ id: 'a' }], { id: 'a' }]);
  });

  it.each([{ tables: renamed }, converted])('keeps commands from removing a renamed hidden field', async (changes) => {
    const first = { tables: { jobs }, commands };
    const { node, old } = await upgradedNode(first, { ...first, ...changes });
    await old.run('make', 'a');
    const { post } = servedNode(node, { commands, access: hidingPrice });
    expect((await post({ id: '1', name: 'clear', input: 'a' })).body.code).toBe('HiddenFieldRemoved');
  });
});
