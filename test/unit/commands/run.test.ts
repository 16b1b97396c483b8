import * as t from 'io-ts';
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn, Rejection, sessionTables, type RunMethod } from '../../../src/entries/commands.js';
import { createFsm, openNode } from '../../../src/entries/fsm.js';
import { createStore, openStore, recordedCommand, table, type ViewOf } from '../../../src/entries/index.js';
import { replay } from '../../../src/entries/replay.js';
import { serve } from '../../../src/entries/server.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { callCoder } from '../../../src/fsm/call-encoding.js';
import { decodeCommand, encodeCommand, markCommand } from '../../../src/fsm/command-encoding.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { fileLog } from '../../../src/storage/file/file-log.js';
import { localCluster } from '../../../src/tools/testing/local-cluster.js';
import { withCode } from '../../support/assertions/thrown-errors.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { poster } from '../../support/servers/served-bank.js';

const own = {
  jobs: table(t.strict({ id: t.string }), { primaryKey: 'id', limits: { rows: 2 } }),
  flags: table(t.strict({ id: t.string }), { primaryKey: 'id' }),
};
const tables = { ...own, ...sessionTables() };
const events = { Said: t.strict({ text: t.string }) };
const command = commandOn(own, events);
const allow = { allow: true } as const;
const commands = {
  add: command(t.string, (tx, id) => tx.jobs.insert({ id }).id, allow),
  remove: command(t.string, (tx, id) => void tx.jobs.delete(id), allow),
  flag: command(t.string, (tx, id) => void tx.flags.put({ id }), allow),
  echo: command(z.object({ text: z.string().trim(), n: z.number().default(1) }), (_tx, input) => input, allow),
  who: command.forUser()(t.null, (_tx, _input, { user, newId }) => ({ user: user.id, uuid: newId() }), allow),
  /** Fails until its input is flagged. */
  fail: command(
    z.enum(['reject', 'bug', 'promise']),
    (tx, how): string => {
      if (tx.flags.has(how)) return tx.jobs.insert({ id: how }).id;
      tx.flags.insert({ id: 'rolled back' });
      if (how === 'reject') throw new Rejection('No', 'not now', { how }, { userMessage: 'Later.' });
      if (how === 'promise') return Promise.resolve() as never;
      throw new TypeError('a bug');
    },
    allow,
  ),
  say: command(
    t.string,
    (tx, text) => {
      tx.emit('Said', { text }, { stream: 's' });
      return Array.from(tx.stream('s').read(), ({ data }) => data.text).join('');
    },
    allow,
  ),
};
const definitions = { tables, events, commands, onError: () => undefined };

const typed = () => createStore(definitions);
type View = ViewOf<ReturnType<typeof typed>>;
interface App extends RunMethod<typeof commands> {
  read<A>(query: (view: View) => A): A | Promise<A>;
  close(): unknown;
}

function shared(medium = new BlockMedium(), options: object = {}) {
  return sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', ...options });
}

const places: Record<string, (options: typeof definitions) => App | Promise<App>> = {
  memory: (options) => createStore(options),
  'a fork': (options) => createStore(options).fork(),
  'a folder': (options) => openStore({ ...options, log: fileLog({ dir: testFolder() }) }),
  'a synchronous folder': (options) => openStore({ ...options, sync: true, log: fileLog({ dir: testFolder() }) }),
  'a shared log': (options) => openStore({ ...options, retain: 'all', log: shared() }),
  'a log with many writers': (options) =>
    openStore({ ...options, retain: 'all', log: shared(undefined, { writers: 'many' }) }),
  'a node': (options) => openNode({ ...options, consensus: localCluster().member('a') }),
};

const outcomeOf = (running: Promise<{ value: unknown; repeated?: true }>) =>
  running.then(
    ({ value, repeated }) => ({ value, repeated }),
    ({ name, code, data, userMessage, repeated }: Rejection) => ({ name, code, data, userMessage, repeated }),
  );
const rejected = (code: string, more = {}) => ({ name: 'Rejection', code, ...more });
const refused = (code: string) => ({ name: 'MemoirError', code });
const NO = rejected('No', { data: { how: 'reject' }, userMessage: 'Later.' });

const CALLS: readonly (readonly [name: string, input: unknown, options: object, outcome: object])[] = [
  ['echo', { text: ' a ' }, {}, { value: { text: 'a', n: 1 } }],
  ['echo', { text: 1 }, { id: 'invalid' }, refused('RowInvalid')],
  ['toString', null, {}, refused('OptionInvalid')],
  ['add', 'a', { id: '' }, refused('OptionInvalid')],
  ['add', 'a', { user: 'ada' }, refused('OptionInvalid')],
  ['add', 'a', { timeoutMs: 0 }, refused('OptionInvalid')],
  ['add', 'a', { signal: AbortSignal.abort() }, refused('WaitAborted')],
  ['add', 'a', { id: 'first' }, { value: 'a' }],
  ['add', 'a', { id: 'first' }, { value: 'a', repeated: true }],
  ['add', 'b', { id: 'first' }, rejected('Conflict')],
  ['add', 'a', {}, rejected('UniqueViolation')],
  ['add', 'a', { id: 'twice' }, rejected('UniqueViolation')],
  ['add', 'b', {}, { value: 'b' }],
  ['add', 'c', { id: 'full' }, rejected('BatchTooLarge')],
  ['remove', 'a', {}, {}],
  ['add', 'a', { id: 'twice' }, rejected('UniqueViolation', { repeated: true })],
  ['add', 'c', { id: 'full' }, { value: 'c' }],
  ['remove', 'b', {}, {}],
  ['fail', 'reject', {}, NO],
  ['fail', 'reject', { id: 'reject' }, NO],
  ['flag', 'reject', {}, {}],
  ['fail', 'reject', { id: 'reject' }, { ...NO, repeated: true }],
  ['fail', 'bug', { id: 'bug' }, rejected('CommandFailed')],
  ['flag', 'bug', {}, {}],
  ['fail', 'bug', { id: 'bug' }, { value: 'bug' }],
];

describe.each(Object.entries(places))('run on %s', (_name, place) => {
  async function open(more: object = {}): Promise<App> {
    const app = await place({ ...definitions, ...more });
    onTestFinished(async () => void (await app.close()));
    return app;
  }

  it('gives a retry the offset and the index of its original batch', async () => {
    const app = await open();
    await app.run('flag', 'earlier');
    const first = await app.run('add', 'mine', { id: 'request' });
    await app.run('flag', 'later');
    expect(await app.run('add', 'mine', { id: 'request' })).toEqual({ ...first, repeated: true });
  });

  it('gives the same outcomes, and stores the same ids', async () => {
    const app = await open();
    for (const [name, input, options, outcome] of CALLS) {
      const got = await outcomeOf(app.run(name as never, input as never, options));
      expect(got, JSON.stringify([name, input, options])).toEqual(outcome);
    }
    const ids = await app.read((view) => [...view['memoir.commandIds'].scan()]);
    expect(ids.map(({ id }) => id)).toEqual(['bug', 'first', 'full', 'reject', 'twice']);
    expect(ids[1]).toEqual({
      user: 'memoir.node',
      id: 'first',
      digest: 49233,
      expires: expect.any(Number),
      value: 'a',
      offset: expect.any(Number),
      ...('appliedIndex' in app && { index: expect.any(Number) }),
    });
    expect(await app.read((view) => view.flags.has('rolled back'))).toBe(false);
    await expect(app.run('fail', 'reject', { id: 'first' })).rejects.toThrow('the id was used for another command');
  });

  it('remembers an id for retention.idMs', async () => {
    const app = await open({ retention: { idMs: 5_000_000 } });
    await app.run('flag', 'a', { id: 'a' });
    const { expires } = await app.read((view) => view['memoir.commandIds'].getOrThrow(['memoir.node', 'a']));
    expect((expires - Date.now()) / 1_000_000).toBeCloseTo(5, 0);
  });

  it('refuses new ids at outcomeBytesMax, also of calls that are not awaited, and forgets none', async () => {
    const app = await open({ outcomeBytesMax: 25_000 });
    const echo = (id?: string) => app.run('echo', { text: 'x'.repeat(10_000) }, id === undefined ? {} : { id });
    const settled = await Promise.allSettled(['a', 'b', 'c', 'd'].map(echo));
    const full = { status: 'rejected', reason: { name: 'MemoirError', code: 'HistoryFull', reason: 'OutcomesFull' } };
    expect(settled).toMatchObject([{ value: {} }, { value: {} }, { value: {} }, full]);
    await expect(app.run('flag', 'refused', { id: 'e' })).rejects.toMatchObject(full.reason);
    expect([(await echo('a')).repeated, (await echo()).value.n]).toEqual([true, 1]);
    expect(await app.read((view) => [view['memoir.commandIds'].size, view.flags.size])).toEqual([3, 0]);
  });

  it('runs as the user memoir.node, with new UUIDs for each call', async () => {
    const app = await open();
    const all = await Promise.all([app.run('who', null), app.run('who', null), app.run('who', null, { id: '3' })]);
    expect(new Set(all.map(({ value }) => value.user))).toEqual(new Set(['memoir.node']));
    expect(new Set(all.map(({ value }) => value.uuid)).size).toBe(3);
  });

  it('needs the session tables only for ids', async () => {
    const app = await open({ tables: own });
    await expect(app.run('add', 'a', { id: 'a' })).rejects.toThrow('needs sessionTables()');
    expect((await app.run('add', 'a')).value).toBe('a');
  });
});

it('keeps its ids when a folder moves into a cluster', async () => {
  const dir = testFolder();
  const store = await openStore({ ...definitions, log: fileLog({ dir }) });
  await store.run('add', 'a', { id: 'added' });
  await expect(store.run('fail', 'reject', { id: 'rejected' })).rejects.toThrow('not now');
  await store.run('flag', 'reject');
  await store.close();
  await using node = await openNode({ ...definitions, consensus: localCluster().member('a') });
  await node.restore(fileLog({ dir }), { keepHistory: false });
  expect(await outcomeOf(node.run('add', 'a', { id: 'added' }))).toEqual({ value: 'a', repeated: true });
  expect(await outcomeOf(node.run('fail', 'reject', { id: 'rejected' }))).toEqual({ ...NO, repeated: true });
  expect(await outcomeOf(node.run('add', 'b', { id: 'added' }))).toEqual(rejected('Conflict'));
});

it('types the names, inputs and results, and checks the options when it opens', async () => {
  const store = typed();
  expectTypeOf((await store.run('add', 'a')).value).toEqualTypeOf<string>();
  // @ts-expect-error -- the input is a string
  await expect(store.run('add', 1)).rejects.toThrow(withCode('RowInvalid'));
  await expect(store.run('fail', 'bug')).rejects.toMatchObject({ cause: new TypeError('a bug') });
  await expect(store.run('fail', 'promise')).rejects.toMatchObject(rejected('AsyncBody'));
  expectTypeOf(createStore({ tables })).not.toHaveProperty('run');
  // @ts-expect-error -- the commands need the table jobs
  createStore({ tables: { flags: own.flags }, events, commands });
  expect(() => createStore({ tables, commands: { add: () => 1 } as never })).toThrow('commandOn');
  expect(() => createStore({ ...definitions, record: 'yes' as never })).toThrow(withCode('DefinitionInvalid'));
});

it('runs on tenants, and not on a read-only or closed store', async () => {
  await using stores = await openStores({ ...definitions, logs: fileLogs({ dir: testFolder() }) });
  await stores.create('acme');
  expect((await stores.use('acme', (store) => store.run('add', 'a'))).value).toBe('a');
  const log = fileLog({ dir: testFolder() });
  const store = await openStore({ ...definitions, log });
  await store.close();
  await expect(store.run('add', 'a')).rejects.toThrow(withCode('StoreClosed'));
  await using reader = await openStore({ ...definitions, log, readOnly: true });
  expect('run' in reader).toBe(false);
});

describe('on a shared log', () => {
  it('runs an id once for two writers, and loads old events', async () => {
    const medium = new BlockMedium();
    const open = () =>
      openStore({ ...definitions, log: shared(medium, { writers: 'many' }), keep: { batches: 2 }, retain: 'all' });
    await using a = await open();
    await using b = await open();
    const both = await Promise.all([a, b].map((store) => store.run('add', 'a', { id: 'once' })));
    expect(both.filter(({ repeated }) => repeated)).toHaveLength(1);
    await a.run('remove', 'a');
    expect((await b.run('add', 'a')).value).toBe('a');
    for (const text of 'abcdefg') await a.run('say', text);
    expect((await b.run('say', 'h')).value).toBe('abcdefgh');
  });

  it('ends a call at its timeout or signal', async () => {
    const blocks = new BlockMedium().openErasable();
    await using store = await openStore({
      ...definitions,
      retain: 'all',
      log: sharedLog(() => Promise.resolve(blocks), { name: 'test' }),
    });
    const append = blocks.append.bind(blocks);
    let resume!: () => void;
    const paused = new Promise<void>((resolve) => (resume = resolve));
    blocks.append = (...given) => paused.then(() => append(...given));
    const unknown = { code: 'OutcomeUnknown', id: 'a', isRetryable: true };
    await expect(store.run('add', 'a', { id: 'a', timeoutMs: 5 })).rejects.toMatchObject(unknown);
    const withoutId = store.run('add', 'c', { timeoutMs: 5 });
    await expect(withoutId).rejects.toMatchObject({ code: 'OutcomeUnknown', isRetryable: false });
    const controller = new AbortController();
    const running = store.run('add', 'b', { signal: controller.signal });
    controller.abort();
    await expect(running).rejects.toMatchObject({ code: expect.stringMatching(/^(OutcomeUnknown|LogRefused)$/) });
    resume();
    expect(await store.run('add', 'a', { id: 'a' })).toMatchObject({ repeated: true });
  });
});

describe('with record', () => {
  it('records calls that write nothing or fail, and replays them with their user and UUIDs', async () => {
    const store = createStore({ ...definitions, record: true });
    await store.run('who', null);
    await outcomeOf(store.run('fail', 'reject'));
    await store.run('who', null, { id: 'who' });
    await store.run('who', null, { id: 'who' });
    const records = [1, 2, store.head].map((offset) => recordedCommand(store.batch(offset))!);
    expect([store.head, ...records.map(({ outcome }) => outcome.status)].join()).toBe('3,accepted,rejected,accepted');
    using onto = await store.fork({ at: 0 });
    expect(await replay(store, { onto, commands })).toMatchObject({ differences: [], counts: { replayed: 3 } });
  });

  it('replays the attempts of one id once, if the first now succeeds', async () => {
    const store = createStore({ ...definitions, record: true });
    for (let i = 0; i < 3; i++) await outcomeOf(store.run('fail', 'bug', { id: 'retried' }));
    const fail = command(t.string, (tx, text) => void tx.emit('Said', { text }, { stream: 's' }));
    using onto = await store.fork({ at: 0 });
    await replay(store, { onto, commands: { fail } });
    expect((await onto.run('say', '!')).value).toBe('bug!');
  });
});

describe('a failure of a handler', () => {
  it('is not remembered for an id of a server, and does not hold up the next command', async () => {
    const store = typed();
    const handler = serve(store, { commands, authenticate: () => ({ user: { id: 'u' } }), onError: () => undefined });
    onTestFinished(() => handler.close());
    const send = async (body: object) => (await poster(handler)(body)).body.outcomes;
    const fail = { name: 'fail', input: 'bug' };
    const queued = { client: 'client-1', commands: [{ ...fail, sequence: 1 }] };
    expect(await send(queued)).toMatchObject([{ code: 'CommandFailed' }]);
    const list = [
      { ...fail, id: 'a' },
      { name: 'flag', input: 1, id: 'b' },
      { name: 'flag', input: 'bug', id: 'c' },
    ];
    expect(await send({ commands: list })).toMatchObject([{ code: 'CommandFailed' }, { code: 'RowInvalid' }, {}]);
    expect([...store.now()['memoir.commandIds'].scan()].map(({ id }) => id)).toEqual(['c']);
    expect(await send({ commands: [list[0]] })).toMatchObject([{ value: 'bug' }]);
    expect(await send(queued)).toMatchObject([{ code: 'CommandFailed', repeated: true }]);
  });

  it.each([
    ['is remembered for an entry of 0.12', (data: Uint8Array) => data, 1],
    ['is not remembered for a current entry', (data: Uint8Array) => markCommand(data, 2), 0],
  ])('%s', (_name, mark, size) => {
    const fsm = createFsm(definitions);
    const call = callCoder().encode({ user: { id: 'u' }, retentionMs: 1000, id: 'a', digest: 1 });
    const data = mark(encodeCommand({ ...decodeCommand(fsm.encode('fail', 'bug'))!, call }));
    expect(fsm.apply({ index: 1, term: 1, data })).toMatchObject({ code: 'CommandFailed' });
    expect(fsm.store.now()['memoir.commandIds'].size).toBe(size);
  });
});
