import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { topN } from '../../../../../src/entries/folds.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { createStore, openStore, projection, table, type Transaction } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { replay } from '../../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { authenticate, poster, queue, results } from '../../../../support/servers/served-bank.js';
import { singleNode, upgradedNode } from '../../../../support/servers/served-node.js';

const Doc = z.object({ id: z.string(), owner: z.string(), text: z.string(), reports: z.number() });
const Share = z.object({ doc: z.string(), user: z.string() });
const docs = table(Doc, { primaryKey: 'id', indexes: { byReports: ['reports'] } });
const tables = {
  docs,
  shares: table(Share, { primaryKey: ['doc', 'user'] }),
  titles: table(z.object({ id: z.string(), text: z.string() }), { primaryKey: 'id' }),
  quotes: table(z.object({ id: z.string(), doc: Doc }), { primaryKey: 'id' }),
};
const definitions = { tables: { ...tables, ...sessionTables() } };
const relations = { docs: { shares: { table: 'shares', on: { id: 'doc' } } } };
const access = {
  docs: { read: ({ id }: { id: string }) => ({ $or: [{ owner: id }, { $has: { shares: { user: id } } }] }) },
  titles: { read: true },
  quotes: { read: true },
};

// The caller is always ada.
const own = { id: 'own', owner: 'ada', text: 'notes', reports: 0 };
const diary = { id: 'diary', owner: 'bob', text: 'private', reports: 0 };
const shared = { id: 'shared', owner: 'bob', text: 'plan', reports: 0 };
const gift = { id: 'gift', owner: 'bob', text: 'for you', reports: 0 };

type Tx = Transaction<typeof tables>;
type Body = (tx: Tx) => unknown;

function seed(tx: Tx): void {
  for (const doc of [own, diary, shared]) tx.docs.insert(doc);
  tx.shares.insert({ doc: 'shared', user: 'ada' });
}

function remove(tx: Tx, id: string) {
  const doc = tx.docs.get(id);
  tx.docs.delete(id);
  return doc;
}

const CASES: Record<string, readonly [Body, unknown]> = {
  'withholds a row that was read': [(tx) => tx.docs.get('diary'), null],
  'withholds a row that was updated': [(tx) => tx.docs.update('diary', { reports: 1 }), null],
  'withholds a row that was deleted': [(tx) => remove(tx, 'diary'), null],
  'withholds a row that was replaced': [(tx) => (tx.docs.delete('diary'), tx.docs.insert(diary)), null],
  'withholds a selection': [() => ({ id: 'diary', owner: 'bob', text: 'private', ok: true }), null],
  'withholds nested rows': [(tx) => ({ all: [...tx.docs.scan()] }), { all: [null, own, shared] }],
  'withholds a row within a readable one': [() => ({ ...own, next: diary }), { ...own, next: null }],
  'withholds a row of a table without a rule': [(tx) => [...tx.shares.scan()], [null]],
  'withholds a row whose key a readable table has too': [
    (tx) => [tx.titles.insert({ id: 'diary', text: 'private' }), diary],
    [{ id: 'diary', text: 'private' }, null],
  ],
  'sends a readable row that was deleted': [(tx) => remove(tx, 'own'), own],
  'sends a row that was given away': [(tx) => tx.docs.update('own', { owner: 'bob' }), { ...own, owner: 'bob' }],
  'sends a row that was taken over': [(tx) => tx.docs.update('diary', { owner: 'ada' }), { ...diary, owner: 'ada' }],
  'sends a row that became shared': [(tx) => (tx.shares.insert({ doc: 'diary', user: 'ada' }), diary), diary],
  'sends a row that was shared before': [(tx) => (tx.shares.delete(['shared', 'ada']), shared), shared],
  'sends a row that was inserted': [(tx) => tx.docs.insert(gift), gift],
  'sends the copy that a readable row stores': [
    (tx) => tx.quotes.insert({ id: 'q', doc: diary }),
    { id: 'q', doc: diary },
  ],
  'sends a key': [() => ({ id: 'diary', ok: true }), { id: 'diary', ok: true }],
  'sends one value that a row has by chance': [() => ({ id: 'diary', reports: 0 }), { id: 'diary', reports: 0 }],
  'sends other values under a key': [() => ({ id: 'diary', text: 'thanks' }), { id: 'diary', text: 'thanks' }],
  'sends an object that is stored nowhere': [() => gift, gift],
};

const bodies: Record<string, Body> = {
  ...Object.fromEntries(Object.entries(CASES).map(([name, [body]]) => [name, body])),
  seed,
  report: (tx) => tx.docs.update('diary', (doc) => ({ ...doc, reports: doc.reports + 1 })),
  count: (tx) => tx.docs.get('diary')!.reports,
  edit: (tx) => tx.docs.update('own', (doc) => ({ ...doc, reports: doc.reports + 1 })),
  give: (tx) => tx.docs.insert(gift),
  remove: (tx) => remove(tx, 'diary'),
  reuse: (tx) => void tx.docs.insert({ ...own, id: 'diary' }),
  share: (tx) => (tx.shares.insert({ doc: 'diary', user: 'ada' }), diary),
  overwrite(tx) {
    const values = { owner: 'eve', text: 'changed', reports: 9 };
    throw new Rejection('Taken', 'taken', { docs: [tx.docs.update('diary', values), tx.docs.update('own', values)] });
  },
  reject(tx) {
    throw new Rejection('Taken', 'taken', { docs: [tx.docs.update('diary', { owner: 'ada' }), own] });
  },
};
const commands = { act: commandOn(tables)(z.string(), (tx, name) => bodies[name]!(tx), { allow: true }) };

function served(target: object, options: object = {}) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const handler = serve(target as never, { commands, access, relations, authenticate, onError, ...options } as never);
  onTestFinished(() => handler.close());
  const post = poster(handler);
  const send = async (input: string, id = input) => (await post({ id, name: 'act', input })).body;
  return { post, send, errors };
}

async function seeded(target: object, options?: object) {
  const server = served(target, options);
  await server.send('seed');
  return server;
}

/** @param delayMs how long the served machine lags behind the one that answers */
function machine(delayMs?: number) {
  const [leader, follower] = [createFsm({ ...definitions, commands }), createFsm({ ...definitions, commands })];
  for (const [i, data] of [...leader.setupEntries()].entries())
    for (const fsm of [leader, follower]) fsm.apply({ index: i + 1, term: 1, data });
  function propose(data: Uint8Array) {
    const entry = { index: leader.appliedIndex + 1, term: 1, data };
    if (delayMs === undefined) follower.apply(entry);
    else setTimeout(() => follower.apply(entry), delayMs);
    return Promise.resolve(leader.apply(entry));
  }
  return seeded(follower, { propose });
}

const deployments = {
  'a store': () => seeded(createStore(definitions)),
  'a store without history': () => seeded(createStore({ ...definitions, keep: { batches: 0 } })),
  async tenants() {
    const stores = await openStores({ ...definitions, logs: fileLogs({ dir: testFolder() }) });
    onTestFinished(() => stores.close());
    return seeded(stores, { storeOf: () => 'acme', createStore: true });
  },
  'a state machine': () => machine(),
  'a state machine that lags': () => machine(30),
  'a leader': async () => seeded(await singleNode({ tables, commands })),
  'a follower': async () => seeded((await upgradedNode({ tables, commands }, { tables, commands })).node),
};

describe.each(Object.entries(deployments))('a served command on %s', (title, start) => {
  it.each(Object.keys(CASES))('%s', async (name) => {
    const { send, errors } = await start();
    expect([(await send(name)).value, errors]).toEqual([CASES[name]![1], []]);
  });

  it('commits once although its row is withheld', async () => {
    const { send } = await start();
    expect(await send('report')).toMatchObject({ status: 'accepted', value: null });
    expect(await send('report')).toMatchObject({ repeated: true, value: null });
    expect((await send('count')).value).toBe(1);
  });

  it('withholds a row from the data of a rejection, also in a repetition', async () => {
    const { send } = await start();
    for (const _ of [1, 2]) expect(await send('reject')).toMatchObject({ code: 'Taken', data: { docs: [null, own] } });
  });

  it('withholds a row whose values a rejected command has all changed', async () => {
    const { send } = await start();
    expect((await send('overwrite')).data.docs).toMatchObject([null, { id: 'own', text: 'changed' }]);
  });

  it('does not repeat a deleted row, even if the caller has reused its key', async () => {
    const { send } = await start();
    for (const between of ['edit', 'reuse']) {
      await send('remove');
      await send(between);
      expect(await send('remove')).toMatchObject({ repeated: true, value: null });
    }
  });

  it('repeats a readable row that has changed since', async () => {
    const { send } = await start();
    for (const id of ['first', 'second']) await send('edit', id);
    expect(await send('edit', 'first')).toMatchObject({ repeated: true, value: { ...own, reports: 1 } });
  });

  it('repeats an inserted row as long as the state before it is kept', async () => {
    const { send } = await start();
    for (const name of ['give', 'edit']) await send(name);
    expect(await send('give')).toMatchObject({ repeated: true, value: title.includes('without') ? null : gift });
  });

  it('judges each command of a queue by its own states', async () => {
    const { post } = await start();
    const sent = ['give', 'report', 'share'].map((input) => ({ name: 'act', input }));
    expect(results(await post(queue(1, sent)))).toEqual([gift, null, diary]);
  });
});

it('repeats an inserted row after a restart, when the states have to be loaded', async () => {
  const dir = testFolder();
  for (const _ of [1, 2]) {
    await using store = await openStore({ ...definitions, log: fileLog({ dir }) });
    expect((await (await seeded(store)).send('give')).value).toEqual(gift);
    await store.saveSnapshot();
  }
});

it('keeps no history after the answer', async () => {
  const store = createStore({ ...definitions, keep: { batches: 0 } });
  await (await seeded(store)).send('give');
  expect(store.holders()).toEqual([]);
});

it('sends an object that the caller has sent, even if it equals a forbidden row', async () => {
  const echo = commandOn(tables)(z.array(Doc), (tx, [doc]) => [{ ...doc, ok: true }, tx.docs.get('diary')], {
    allow: true,
  });
  const { post } = await seeded(createStore(definitions), { commands: { ...commands, echo } });
  const send = async (doc: typeof diary) => (await post({ id: doc.text, name: 'echo', input: [doc] })).body.value;
  expect(await send(diary)).toEqual([{ ...diary, ok: true }, diary]);
  expect(await send({ ...diary, text: 'a guess' })).toEqual([{ ...diary, text: 'a guess', ok: true }, null]);
});

it('withholds a row that has only one value beside its key and its hidden fields', async () => {
  const { send } = await seeded(createStore(definitions), {
    access: { docs: { read: false, hide: ['owner', 'reports'] } },
  });
  expect((await send('withholds a row that was read')).value).toBeNull();
});

it('answers if the input has an object that cannot be converted to a string in place of a key', async () => {
  const read = commandOn(tables)(z.unknown(), (tx) => tx.docs.get('own'), { allow: true });
  const { post } = await seeded(createStore(definitions), { commands: { ...commands, read } });
  expect((await post({ id: 'a', name: 'read', input: { id: { toString: 1 } } })).body.value).toEqual(own);
});

it('sends every row with hideInResults: false', async () => {
  const { send } = await seeded(createStore(definitions), { hideInResults: false });
  expect([(await send('report')).value, (await send('reject')).data.docs[0].text]).toEqual([
    { ...diary, reports: 1 },
    'private',
  ]);
});

it('answers without the row if its rule fails', async () => {
  const { send } = await seeded(createStore(definitions), { access: { docs: { read: () => JSON.parse('') } } });
  expect(await send('edit')).toMatchObject({ status: 'accepted', value: null });
});

it('gives a replay the same outcome', async () => {
  const store = createStore(definitions);
  await (await seeded(store, { record: true })).send('report');
  expect(await replay(store, { commands, onto: await store.fork({ at: 1 }) })).toMatchObject({ verdict: 'same' });
});

describe('with projections', () => {
  const copies = projection({
    name: 'copies',
    sources: { docs, shares: tables.shares },
    tables: { reported: table(Doc, { primaryKey: 'id' }), readers: table(Share, { primaryKey: ['doc', 'user'] }) },
    on: {
      changes: {
        docs: (tx, { after }) => void (after !== undefined && after.reports > 0 && tx.reported.put(after)),
        shares: (tx, { after }) => void tx.readers.put(after!),
      },
    },
  });
  const top = topN({ name: 'top', of: { docs }, index: 'byReports', n: 1 });
  const start = (options: object) => seeded(createStore({ ...definitions, projections: [copies, top] }), options);

  it('withholds a row of which the command has inserted a copy', async () => {
    expect((await (await start({})).send('report')).value).toBeNull();
  });

  it('sends a row that the command has made readable through a projection', async () => {
    const { send } = await start({
      access: { docs: { read: { $has: { readers: { user: 'ada' } } } } },
      relations: { docs: { readers: { table: 'readers', on: { id: 'doc' } } } },
    });
    expect([(await send('report')).value, (await send('share')).value]).toEqual([null, diary]);
  });

  it('sends only the rows that a readable topN nests', async () => {
    const { send } = await start({ access: { top: { read: true } } });
    expect((await send('withholds nested rows')).value).toEqual({ all: [diary, null, null] });
  });
});
