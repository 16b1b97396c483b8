import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../../src/entries/client.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import { MemoirError, table } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import type { StoreHandler } from '../../../../../src/entries/server.js';
import { queue, results } from '../../../../support/servers/served-bank.js';
import { eventSource, readUntil, servedNode } from '../../../../support/servers/served-node.js';

const Job = z.object({ id: z.string(), secret: z.string() });
const jobs = table(Job, { primaryKey: 'id' });
const tables = { jobs, notes: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const add = (secret: string) => command(z.string(), (tx, id) => (tx.jobs.put({ id, secret }), secret));
const v1 = {
  tables: { jobs },
  commands: { add: add('one'), purge: command(z.null(), () => 'purged'), rank: command(z.enum(['low']), () => 1) },
};
const v2 = {
  tables,
  commands: {
    add: add('two'),
    note: command(z.string(), (tx, id) => void tx.notes.put({ id })),
    rank: command(z.enum(['low', 'high']), () => 2),
  },
};
const access = { jobs: { read: true, hide: ['secret'] }, notes: { read: true } };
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
  it('runs the listed commands of the active release, and holds back what only the next one reads', async () => {
    const { post, replace, handler } = servedNode([v1, v2], options);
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
    await replace();
    expect(results(await post(queue(1, [...early, { name: 'add', input: 'b' }])))).toEqual([undefined, 2, 'two']);
    expect(await handler.readAs(ada, allJobs as never)).toEqual([{ id: 'a' }, { id: 'b' }]);
  });

  it('serves the options of previous only until the activation', async () => {
    const previous = { commands: v1.commands, access: { jobs: { read: false } } };
    const { post, replace, handler } = servedNode([v1, v2], { ...options, previous });
    expect(results(await post(queue(1, [{ name: 'purge' }, { name: 'add', input: 'a' }])))).toEqual(['purged', 'one']);
    expect(await handler.readAs(ada, allJobs as never)).toEqual([]);
    await replace();
    expect(await handler.readAs(ada, allJobs as never)).toEqual([{ id: 'a' }]);
  });

  it('answers 503 unless it runs, and reports a halt once', async () => {
    const { post, status, errors, handler } = servedNode([v2], options);
    const states = [
      { release: 0 },
      { release: 1, state: 'starting' },
      { state: 'closed' },
      { state: 'halted', halted: 'disk full' },
    ];
    for (const state of states) {
      Object.assign(status, state);
      const { body } = await post({ id: '1', name: 'add', input: 'a' });
      expect(body).toMatchObject({ status: 503, retryAfter: 1, detail: expect.not.stringContaining('disk') });
      await expect(handler.readAs(ada, allJobs as never)).rejects.toBeInstanceOf(MemoirError);
    }
    expect(errors).toMatchObject([{ reason: 'NodeHalted', message: expect.stringContaining('disk full') }]);
  });

  it.each(['LogRefused', 'OutcomeUnknown'] as const)('answers 503 for %s, which is no error', async (code) => {
    const { post, internals, errors } = servedNode([v2], options);
    internals.propose = () => Promise.reject(new MemoirError(code, 'at 10.0.0.1'));
    const { body } = await post({ id: '1', name: 'add', input: 'a' });
    expect(body).toMatchObject({ status: 503, code, retryAfter: 1, detail: expect.not.stringContaining('10.') });
    expect(errors).toEqual([]);
  });

  it('ends streams with their machine, and resumes them on the next', async () => {
    const { post, replace, handler, internals, errors } = servedNode([v1, v2], options);
    const { lineage } = internals.machines.current.fsm.store;
    await post({ id: '1', name: 'add', input: 'a' });
    const stream = (await eventSource(handler)).text();
    const whenClosed = async () => expect((await post({ id: '2', name: 'add', input: 'b' })).status).toBe(503);
    await replace({ whenClosed });
    const lastId = [...(await stream).matchAll(/^id: (.*)/gm)].at(-1)![1];
    expect([lastId, internals.machines.current.fsm.store.retainedFrom]).toEqual([`${lineage}:2`, 3]);
    await post({ id: '2', name: 'add', input: 'b' });
    expect(await readUntil(await eventSource(handler, lastId), '"b"')).toContain(`id: ${lineage}:3`);
    expect(errors).toEqual([]);
  });

  it('lets no stream pass a batch that it has yet to send', async () => {
    const { post, replace, handler, internals } = servedNode([v2], options);
    const { lineage } = internals.machines.current.fsm.store;
    const unread = await eventSource(handler);
    await post({ id: '1', name: 'add', input: 'a' });
    await replace({ isEmpty: true });
    const text = await unread.text();
    expect(text.includes(`id: ${lineage}:1`)).toBe(text.includes('"a"'));
  });

  it('keeps its limits, disconnect and close across machines', async () => {
    const { replace, handler, post } = servedNode([v2], { ...options, limits: { commandsPerSecond: 1 } });
    await post(
      queue(
        1,
        Array.from({ length: 20 }, () => ({ name: 'add', input: 'a' })),
      ),
    );
    await replace();
    expect((await post({ id: '1', name: 'add', input: 'a' })).status).toBe(429);
    const first = (await eventSource(handler)).text();
    handler.disconnect('ada');
    expect(await first).toContain('"status":401');
    const second = (await eventSource(handler)).text();
    handler.close();
    expect(await second).toContain('StoreClosed');
  });

  it('takes a new client through an activation, and lets it start over under a new lineage', async () => {
    useFakeTimeouts();
    const { handler, replace, post, errors } = servedNode([v1, v2], options);
    const client = clientOf(handler);
    let notes: unknown;
    client.live(queryOn(tables)('notes', {})).subscribe(({ value }) => (notes = value));
    const done: string[] = [];
    void client.run('add', 'a').then((value) => done.push(value));
    void client.run('note', 'n').then(() => done.push('note'));
    await soon(() => expect(client.status.problem).toBeDefined());
    await replace();
    await soon(() => expect([done.at(-1), notes]).toEqual(['note', [{ id: 'n' }]]));
    await replace({ isEmpty: true });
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
    ['a dropped field', v1, withJobs(Job.omit({ secret: true })), { access: open }],
    ['a dropped inner field', nested(Job), nested(Job.omit({ secret: true })), { access: open }],
    ['a renamed table', v1, withJobs(Job, 'tasks'), { access: { tasks: { read: true } } }],
    ['a rule on a new field', v1, wider, { access: { jobs: { read: { team: 'a' } } } }],
    ['a function that may read a new field', v1, wider, { access: { jobs: { read: always } } }],
    ['a function that may hide one', v1, wider, { access: { jobs: { read: true, hide: () => [] } } }],
    [
      'a function that may read a new table',
      v1,
      { ...v1, tables: { jobs, members } },
      { access: { jobs: { read: always } }, relations },
    ],
  ])('need the previous rules for %s', (_, before, after, given) => {
    expect(() => servedNode([before, after], given)).toThrow(/previous.* access|previous\.access/);
    expect(() => servedNode([before, after], { ...given, previous: { access: open, relations: {} } })).not.toThrow();
  });

  it('need none for a new field under a fixed rule, or a new table that a function cannot reach', () => {
    expect(() => servedNode([v1, wider], { access: open })).not.toThrow();
    expect(() => servedNode([v1, v2], { access: { jobs: { read: always } } })).not.toThrow();
  });

  it('are checked at once for both releases', () => {
    const guarded = {
      ...v2,
      commands: { add: commandOn(tables).forUser()(z.string(), () => 1, { allow: () => false }) },
    };
    expect(() => servedNode([v1, guarded], { commands: guarded.commands })).toThrow('previous.commands');
    expect(() => servedNode([v1, v2], { events: { done: (_a: 0, _b: 0, _view: 0) => true } })).toThrow(
      'previous.events',
    );
    expect(() => servedNode([v1, v2], { access: { notes: { read: { text: 'a' } } } })).toThrow('access.notes');
    expect(() => servedNode([v1, v2], { commands: v1.commands })).toThrow('is not a command of release 2');
    expect(() => servedNode([v1, v2], { previous: { commands: v2.commands } })).toThrow(
      'is not a command of release 1',
    );
    expect(() => servedNode([v1, v2], { previous: { acess: {} } })).toThrow('previous.acess');
    expect(() => servedNode([v2], { propose: () => undefined })).toThrow('propose');
  });
});
