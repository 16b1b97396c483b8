import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { replay } from '../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { decodeCommand } from '../../../../src/fsm/command-encoding.js';
import { deskCommands, deskTables, servedDesk } from '../../../support/servers/synced-desk.js';

const IDLE_MS = 10_000;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true }));
afterEach(() => void vi.useRealTimers());

/** @param rename replaces the name of a confirmation on its way */
function desk(options: object = {}, rename = 'memoir.confirm') {
  const { store, handler, clientOf } = servedDesk(options);
  const errors: unknown[] = [];
  const confirmations: { init: RequestInit; answer: Promise<Response> }[] = [];
  const fetch = (url: string, init: RequestInit) => {
    const body = init.body as string;
    const answer = handler(new Request(url, { ...init, body: body.replace('memoir.confirm', rename) }));
    if (body.includes('memoir.confirm')) confirmations.push({ init, answer });
    return answer;
  };
  const client = clientOf('ada', { fetch, onError: (error: unknown) => errors.push(error) });
  /** Lets time pass, and returns the statuses of all confirmations. */
  const wait = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return Promise.all(confirmations.map(async ({ answer }) => (await answer).status));
  };
  return { store, client, errors, confirmations, wait, outcomes: () => store.now()['memoir.outcomes'].size };
}

it('an idle client confirms its results and rejections once, and then goes on', async () => {
  const { client, wait, outcomes } = desk();
  await Promise.allSettled([client.run('vote', 't1'), client.run('vote', 'missing')]);
  expect(outcomes()).toBe(2);
  expect([await wait(IDLE_MS), outcomes(), client.status.waiting]).toEqual([[200], 0, []]);
  expect(await wait(2 * IDLE_MS)).toEqual([200]);
  expect(await client.run('vote', 't1')).toBe(2);
});

it('a client leaves a refusal on the server while it keeps the command', async () => {
  const { store, clientOf } = servedDesk();
  const client = clientOf('ada', { keepRefused: true });
  await expect(client.run('vote', 'missing')).rejects.toMatchObject({ code: 'RowNotFound' });
  await vi.advanceTimersByTimeAsync(2 * IDLE_MS);
  expect(client.status.refused).toMatchObject([{ name: 'vote', input: 'missing', error: { code: 'RowNotFound' } }]);
  expect(store.now()['memoir.outcomes'].size).toBe(1);
  await client.dismiss(client.status.refused[0]!.id);
  expect(client.status.refused).toEqual([]);
  await client.close();
  await expect.poll(() => store.now()['memoir.outcomes'].size).toBe(0);
});

it('a client sends no confirmation if its next command has confirmed all outcomes', async () => {
  const { client, wait, outcomes } = desk();
  await client.run('vote', 't1');
  await client.run('move', { id: 't1', team: 'blue' });
  expect([await wait(IDLE_MS), outcomes()]).toEqual([[], 0]);
});

it.each(['close', 'pagehide'])('a client confirms at %s, in a request that outlives the page', async (event) => {
  const window = new EventTarget();
  vi.stubGlobal('addEventListener', window.addEventListener.bind(window));
  onTestFinished(() => void vi.unstubAllGlobals());
  const { client, wait, outcomes, confirmations } = desk();
  await client.run('vote', 't1');
  if (event === 'close') await client.close();
  else window.dispatchEvent(new Event(event));
  expect([await wait(0), outcomes(), confirmations[0]!.init.keepalive]).toEqual([[200], 0, true]);
});

it('a client does not confirm past a command without an outcome', async () => {
  const { client, wait } = desk();
  await client.run('vote', 't1');
  await Promise.allSettled([client.run('vote', 't1'), client.close()]);
  expect(await wait(IDLE_MS)).toEqual([]);
});

it('a disconnected client confirms only after it has reconnected', async () => {
  const { client, wait } = desk();
  await client.run('vote', 't1');
  client.disconnect();
  expect(await wait(IDLE_MS)).toEqual([]);
  client.reconnect();
  expect(await wait(IDLE_MS)).toEqual([200]);
});

it('a server that does not know confirmations causes no error, and runs the next command', async () => {
  const { client, wait, errors, outcomes } = desk({}, 'unknown');
  await client.run('vote', 't1');
  expect([await wait(3 * IDLE_MS), client.status.problem, errors]).toEqual([[409], undefined, []]);
  expect([await client.run('vote', 't1'), outcomes()]).toEqual([2, 1]);
});

it('a replay does not count a confirmation as a command', async () => {
  const { client, wait, store } = desk({ record: true });
  await client.run('vote', 't1');
  expect(await wait(IDLE_MS)).toEqual([200]);
  using onto = await store.fork({ at: 1 });
  expect(await replay(store, { onto, commands: deskCommands })).toMatchObject({ merged: [], warnings: [] });
});

it('a state machine confirms by an entry that nodes of every release can apply', async () => {
  const fsm = createFsm({ tables: { ...deskTables, ...sessionTables() }, commands: deskCommands });
  const names: unknown[] = [];
  const propose = (data: Uint8Array) => {
    names.push(decodeCommand(data)?.name);
    return fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  };
  const user = { id: 'ada' };
  const handler = serve(fsm, { commands: deskCommands, propose, authenticate: () => ({ user }) });
  onTestFinished(() => handler.close());
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://desk.test', tables: deskTables, commands: deskCommands, user, fetch });
  await expect(client.run('vote', 'missing')).rejects.toMatchObject({ code: 'RowNotFound' });
  await client.close();
  await expect.poll(() => fsm.store.now()['memoir.outcomes'].size).toBe(0);
  expect(names).toEqual(['vote', 'memoir.older-events']);
});

it('a state machine refuses a command that was given up, and runs those around it', async () => {
  const fsm = createFsm({ tables: { ...deskTables, ...sessionTables() }, commands: deskCommands });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  const user = { id: 'ada' };
  const limits = { bodyBytes: 2000 };
  const handler = serve(fsm, { commands: deskCommands, propose, authenticate: () => ({ user }), limits });
  onTestFinished(() => handler.close());
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  using client = connect({ url: 'http://desk.test', tables: deskTables, commands: deskCommands, user, fetch });
  const outcomes = await Promise.allSettled(['a', 'x'.repeat(5000), 'b'].map((id) => client.run('vote', id)));
  expect(outcomes).toMatchObject(['RowNotFound', 'BatchTooLarge', 'RowNotFound'].map((code) => ({ reason: { code } })));
});
