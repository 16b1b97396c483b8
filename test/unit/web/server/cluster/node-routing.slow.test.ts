import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../../src/entries/client.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode, type NodeStatus } from '../../../../../src/entries/fsm.js';
import { MemoirError, table } from '../../../../../src/entries/index.js';
import { inspector } from '../../../../../src/entries/inspector.js';
import { metrics } from '../../../../../src/entries/metrics.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { serve, sessionTables, type StoreHandler } from '../../../../../src/entries/server.js';
import { localCluster } from '../../../../../src/tools/testing/local-cluster.js';
import { readAll } from '../../../../../src/fsm/replicated-fsm.js';
import { queue, results } from '../../../../support/servers/served-bank.js';
import { eventSource, readUntil, servedNode, upgradedNode } from '../../../../support/servers/served-node.js';

const Job = z.object({ id: z.string(), secret: z.string() });
const jobs = table(Job, { primaryKey: 'id' });
const tables = { jobs, notes: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const add = (secret: string) => command(z.string(), (tx, id) => (tx.jobs.put({ id, secret }), secret), { allow: true });
const v1 = {
  tables: { jobs },
  commands: {
    add: add('one'),
    purge: command(z.null(), () => 'purged', { allow: true }),
    rank: command(z.enum(['low']), () => 1, { allow: true }),
  },
};
const v2 = {
  tables,
  commands: {
    add: add('two'),
    note: command(z.string(), (tx, id) => void tx.notes.put({ id }), { allow: true }),
    rank: command(z.enum(['low', 'high']), () => 2, { allow: true }),
  },
};
const access = { jobs: { read: true, hide: ['secret'], past: true }, notes: { read: true, past: true } };
const options = { commands: v2.commands, access };
const always = (): boolean => true;
const ada = { id: 'ada' };
const allJobs = queryOn(tables)('jobs', {});

function clientOf(handler: StoreHandler) {
  const send = (url: string, init: RequestInit) => handler(new Request(url, init));
  const headers = { authorization: 'Bearer ada' };
  const client = connect({ url: 'http://bank.test', ...v2, user: ada, headers, fetch: send });
  onTestFinished(() => client.close());
  return client;
}

/** Runs the clock until a check passes. */
const soon = (check: () => void) =>
  vi.waitFor(async () => (await vi.advanceTimersByTimeAsync(500), check()), { interval: 5, timeout: 4000 });

function useFakeTimeouts(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe('a served node', () => {
  it('runs the served commands of the active release, and answers 503 to those that need the next', async () => {
    const { post, node, handler } = servedNode(await upgradedNode(v1, v2), options);
    expect((await post({ id: '1', name: 'add', input: 'a' })).body.value).toBe('one');
    expect((await post({ id: '2', name: 'purge' })).body.reason).toBe('CommandUnknown');
    const early = [
      { name: 'note', input: 'n' },
      { name: 'rank', input: 'high' },
    ];
    for (const one of early)
      expect((await post(queue(1, [one]))).body).toMatchObject({ status: 503, reason: 'ClientTooNew', retryAfter: 1 });
    expect((await post({ id: '3', name: 'rank', input: 'none' })).status).toBe(422);
    expect(await (await eventSource(handler, undefined, '?table=notes')).text()).toContain('retry: 1000');
    await node.activate();
    expect(results(await post(queue(1, [...early, { name: 'add', input: 'b' }])))).toEqual([undefined, 2, 'two']);
    expect(await handler.readAs(ada, allJobs as never)).toEqual([{ id: 'a' }, { id: 'b' }]);
  });

  it('serves the options of previous only until the activation', async () => {
    const previous = { commands: v1.commands, access: { jobs: { read: false } } };
    const { post, node, handler } = servedNode(await upgradedNode(v1, v2), { ...options, previous });
    expect(results(await post(queue(1, [{ name: 'purge' }, { name: 'add', input: 'a' }])))).toEqual(['purged', 'one']);
    expect(await handler.readAs(ada, allJobs as never)).toEqual([]);
    await node.activate();
    expect(await handler.readAs(ada, allJobs as never)).toEqual([{ id: 'a' }]);
  });

  it('answers 503 unless it runs, and reports a halt once', async () => {
    const { post, node, internals, errors, handler } = servedNode(await upgradedNode(v2), options);
    const states = [
      { release: 0, appliedIndex: 0 },
      { state: 'starting' },
      { state: 'closed' },
      { state: 'halted', halted: 'disk full' },
    ];
    for (const state of states) {
      internals.status = () => ({ ...node.status(), ...state }) as NodeStatus;
      const { body } = await post({ id: '1', name: 'add', input: 'a' });
      expect(body).toMatchObject({ status: 503, retryAfter: 1, detail: expect.not.stringContaining('disk') });
      await expect(handler.readAs(ada, allJobs as never)).rejects.toBeInstanceOf(MemoirError);
    }
    expect(errors).toMatchObject([{ reason: 'NodeHalted', message: expect.stringContaining('disk full') }]);
  });

  it.each(['LogRefused', 'OutcomeUnknown'] as const)('answers 503 for %s, which is no error', async (code) => {
    const { post, internals, errors } = servedNode(await upgradedNode(v2), options);
    internals.propose = () => Promise.reject(new MemoirError(code, 'at 10.0.0.1'));
    const { body } = await post({ id: '1', name: 'add', input: 'a' });
    expect(body).toMatchObject({ status: 503, code, retryAfter: 1, detail: expect.not.stringContaining('10.') });
    expect(errors).toEqual([]);
  });

  it('ends HTTP streams when its state machine is replaced, and lets them resume on the new one', async () => {
    const { post, node, handler, internals, errors } = servedNode(await upgradedNode(v1, v2), options);
    await post({ id: '1', name: 'add', input: 'a' });
    const stream = (await eventSource(handler)).text();
    let between: ReturnType<typeof post> | undefined;
    internals.machines.current.retired.addEventListener(
      'abort',
      () => void (between = post({ id: '2', name: 'add', input: 'b' })),
    );
    await node.activate();
    expect((await between)?.status).toBe(503);
    const lastId = [...(await stream).matchAll(/^id: (.*)/gm)].at(-1)![1];
    await post({ id: '2', name: 'add', input: 'b' });
    expect(await readUntil(await eventSource(handler, lastId), '"b"')).toContain('"key":["b"]');
    expect(errors).toEqual([]);
  });

  it('does not advance the event id of a stream past a batch that it has not sent', async () => {
    const { post, node, handler } = servedNode(await upgradedNode(v1, v2), options);
    const unread = await eventSource(handler);
    const { position } = (await post({ id: '1', name: 'add', input: 'a' })).body;
    await node.activate();
    const offsets = [...(await unread.text()).matchAll(/^id: .*:(\d+)/gm)].map(([, offset]) => Number(offset));
    expect(Math.max(...offsets)).toBe(position.offset - 1);
  });

  it('keeps its limits, disconnect and close across machines', async () => {
    const { node, handler, post } = servedNode(await upgradedNode(v1, v2), {
      ...options,
      limits: { commandsPerSecond: 1 },
    });
    await post(
      queue(
        1,
        Array.from({ length: 20 }, () => ({ name: 'add', input: 'a' })),
      ),
    );
    await node.activate();
    expect((await post({ id: '1', name: 'add', input: 'a' })).status).toBe(429);
    const first = (await eventSource(handler)).text();
    handler.disconnect('ada');
    expect(await first).toContain('"status":401');
    const second = (await eventSource(handler)).text();
    handler.close();
    expect(await second).toContain('StoreClosed');
  });

  it('keeps a client of the new release working through an activation, and resyncs it after a restore', async () => {
    const { handler, node, post, errors } = servedNode(await upgradedNode(v1, v2), options);
    const backup = await readAll(node.store.snapshot().chunks());
    useFakeTimeouts();
    const client = clientOf(handler);
    let notes: unknown;
    client.live(queryOn(tables)('notes', {})).subscribe(({ value }) => (notes = value));
    const done: string[] = [];
    void client.run('add', 'a').then((value) => done.push(value));
    void client.run('note', 'n').then(() => done.push('note'));
    await soon(() => expect(client.status.problem).toBeDefined());
    await node.activate();
    await soon(() => expect([done.at(-1), notes]).toEqual(['note', [{ id: 'n' }]]));
    await node.restore(backup);
    await node.activate();
    await post({ id: '1', name: 'note', input: 'm' });
    await soon(() => expect(notes).toEqual([{ id: 'm' }]));
    expect(errors).toEqual([]);
  });
});

describe('the options of a node', () => {
  const withJobs = (schema: z.ZodObject, name = 'jobs') => ({
    ...v1,
    tables: { [name]: table(schema, { primaryKey: 'id' as never }) },
  });
  const wider = withJobs(Job.extend({ team: z.string().optional() }));
  const nested = (inner: z.ZodObject) => withJobs(Job.extend({ steps: z.array(inner) }));
  const members = table(z.object({ id: z.string(), job: z.string() }), { primaryKey: 'id' });
  const relations = { jobs: { members: { table: 'members', on: { id: 'job' } } } };
  const open = { jobs: { read: true } };

  it.each([
    ['a dropped field', v1, { ...withJobs(Job.omit({ secret: true })), drop: ['jobs.secret'] }, { access: open }],
    [
      'a dropped inner field',
      nested(Job),
      { ...nested(Job.omit({ secret: true })), drop: ['jobs.steps.secret'] },
      { access: open },
    ],
    ['a renamed table', v1, { ...withJobs(Job, 'tasks'), drop: ['jobs'] }, { access: { tasks: { read: true } } }],
    ['a rule on a new field', v1, wider, { access: { jobs: { read: { team: 'a' } } } }],
    ['a function that may read a new field', v1, wider, { access: { jobs: { read: always } } }],
    ['a function that may hide one', v1, wider, { access: { jobs: { read: true, hide: () => [] } } }],
    [
      'a function that may read a new table',
      v1,
      { ...v1, tables: { jobs, members } },
      { access: { jobs: { read: always } }, relations },
    ],
  ])('need the previous rules for %s', async (_, before, after, given) => {
    const node = await upgradedNode(before, after);
    expect(() => servedNode(node, given)).toThrow(/previous.* access|previous\.access/);
    expect(() => servedNode(node, { ...given, previous: { access: open, relations: {} } })).not.toThrow();
  });

  it('need no previous rules for a new field under a static rule, or a table no rule function reaches', async () => {
    const [withField, withTable] = [await upgradedNode(v1, wider), await upgradedNode(v1, v2)];
    expect(() => servedNode(withField, { access: open })).not.toThrow();
    expect(() => servedNode(withTable, { access: { jobs: { read: always } } })).not.toThrow();
  });

  it('are checked at once for both releases', async () => {
    const node = await upgradedNode(v1, v2);
    const guarded = {
      ...v2,
      commands: { add: commandOn(tables).forUser()(z.string(), () => 1, { allow: () => false }) },
    };
    const unguarded = { ...v1, commands: { add: command(z.string(), () => 1) } };
    const other = await upgradedNode(unguarded, guarded);
    expect(() => servedNode(other, { commands: guarded.commands })).toThrow('previous.commands');
    expect(() => servedNode(node, { events: { done: (_a: 0, _b: 0, _view: 0) => true } })).toThrow('previous.events');
    expect(() => servedNode(node, { access: { notes: { read: { text: 'a' } } } })).toThrow('access.notes');
    expect(() => servedNode(node, { commands: v1.commands })).toThrow('is not a command of release 2');
    expect(() => servedNode(node, { previous: { commands: v2.commands } })).toThrow('is not a command of release 1');
    expect(() => servedNode(node, { previous: { acess: {} } })).toThrow('previous.acess');
    expect(() => servedNode(node, { propose: () => undefined })).toThrow('propose');
  });
});

it('lets the inspector and the metrics read the store of a node, also after an activation', async () => {
  const node = await upgradedNode(v1, v2);
  const measured = metrics(node.store);
  expect(inspector(node.store)).toBeTypeOf('function');
  await node.activate();
  expect(measured.text()).toContain('notes');
});

it('omits a field that the previous release hid when a command is retried after the activation', async () => {
  const make = { make: command(z.string(), (tx, id) => tx.jobs.put({ id, secret: 'old' }), { allow: true }) };
  const renamed = {
    jobs: table(z.object({ id: z.string(), price: z.string() }), {
      primaryKey: 'id',
      fields: { price: { aliases: ['secret'] } },
    }),
  };
  const node = await upgradedNode({ tables: { jobs }, commands: make }, { tables: renamed, commands: make });
  const { handler } = servedNode(node, {
    commands: make,
    hideInResults: true,
    access: { jobs: { read: true, hide: ['price'] } },
    previous: { access: { jobs: access.jobs } },
  });
  const send = async () => {
    const headers = { authorization: 'Bearer ada', 'content-type': 'application/json' };
    const body = JSON.stringify({ id: 'c1', name: 'make', input: 'a' });
    return (await handler(new Request('http://bank.test/commands', { method: 'POST', headers, body }))).text();
  };
  expect(await send()).toContain('{"id":"a"}');
  await node.activate();
  expect(await send()).toContain('{"id":"a"}');
});

it('makes in-process calls wait for the node to start, and uses the user as it was at the call', async () => {
  const cluster = localCluster();
  cluster.elect(undefined);
  const commands = {
    who: command.forUser<{ id: string }>()(z.null(), (_tx, _input, { user }) => user.id, { allow: true }),
  };
  await using node = await openNode({
    tables: { ...tables, ...sessionTables() },
    commands,
    consensus: cluster.member('a'),
  });
  const handler = serve(node, { commands, access: { jobs: { read: true } }, authenticate: () => undefined });
  const user = { id: 'ada' };
  const calls = [handler.run('who', null, { user }), handler.readAs(user, allJobs)];
  user.id = 'eve';
  cluster.elect('a');
  expect(await Promise.all(calls)).toEqual(['ada', []]);
  handler.drain();
  expect(await handler.run('who', null, { user })).toBe('eve');
  handler.close();
});
