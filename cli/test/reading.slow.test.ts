import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, memoirIn, golden, valuesIn } from './support/memoir.js';
import { modulePath, openTasks, writeTasks } from './support/task-store.js';

async function tasks(): Promise<string> {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  return dir;
}

describe('memoir rows', () => {
  it('prints the rows of a table in columns', async () => {
    expect((await memoir('rows', await tasks(), 'tasks')).out).toBe(
      [
        'id  queue  priority  done   due                       note',
        't1  mail   7         true   1970-01-01T00:00:00.000Z',
        't2  print  3         false                            null',
        '',
      ].join('\n'),
    );
  });

  it('prints rows as JSON, of a condition, and of the past', async () => {
    const dir = await tasks();
    const t1 = { id: 't1', queue: 'mail', priority: 7, done: true, due: '1970-01-01T00:00:00.000Z' };
    expect(valuesIn(await memoir('rows', dir, 'tasks', '--json', '--where', 'priority > 5'))).toEqual([t1]);
    const past = await memoir('rows', dir, 'tasks', '--json', '--at', '2', '--limit', '1');
    expect(valuesIn(past)).toEqual([{ ...t1, done: false }]);
    expect(valuesIn(await memoir('rows', dir, 'tasks', '--json', '--at', '2026-02-28'))).toEqual([]);
  });

  it('shows the tables of projections', async () => {
    expect((await memoir('rows', await tasks(), 'perQueue')).out).toContain('print');
    expect((await memoir('rows', await tasks(), 'perQueue', '--definitions', modulePath)).out).toContain('print');
  });

  it('names the tables that exist', async () => {
    const { code, err } = await memoir('rows', await tasks(), 'task');
    expect([code, err]).toEqual([2, expect.stringMatching(/has no table task: it has .*tasks/)]);
  });

  it('cuts lines at the width of a terminal, and lets no control character through', async () => {
    const dir = await tasks();
    const store = await openTasks(dir);
    const note = '\u001b[2J\u202e';
    await store.transact((tx) => tx.tasks.put({ id: 't3', queue: '', priority: 0, done: false, due: undefined, note }));
    await store.close();
    const { out } = await memoirIn({ columns: 30 }, 'rows', dir, 'tasks');
    expect(Math.max(...out.split('\n').map((line) => line.length))).toBe(30);
    expect((await memoir('rows', dir, 'tasks')).out).toContain('\\u001b[2J\\u202e');
  });
});

it('log prints what was changed, when and by whom', async () => {
  const dir = await tasks();
  expect((await memoir('log', dir, '--last', '2', '--table', 'tasks')).out).toBe(
    '3  2026-03-01T00:00:00.000Z  actor ada\n    update tasks "t1"  done: false → true\n',
  );
  expect((await memoir('log', dir)).out).toContain('event Shipped  { task: "t2" }');
  expect(valuesIn(await memoir('log', dir, '--json', '--actor', 'ada'))).toMatchObject([{ offset: 3 }]);
  expect(valuesIn(await memoir('log', dir, '--json', '--limit', '1', '--from', '2'))).toMatchObject([
    { id: 'request-1' },
  ]);
});

it('values that are too long for a terminal are cut there, and whole elsewhere', async () => {
  const dir = await tasks();
  const store = await openTasks(dir);
  await store.transact((tx) => tx.tasks.update('t1', { note: 'x'.repeat(5000) }));
  await store.close();
  for (const args of [
    ['log', dir, '--last', '1'],
    ['history', dir, 'tasks', 't1'],
    ['diff', dir, '3'],
  ]) {
    expect((await memoirIn({ columns: 80 }, ...args)).out).toMatch(/note: \(none\) → "x{199}… \(5002 characters\)\n$/);
    expect((await memoir(...args)).out.length).toBeGreaterThan(5000);
  }
});

it('rows prints names of fields without control characters', async () => {
  const dir = join(testFolder(), 'data');
  const odd = table(t.strict({ id: t.string, 'a\n\u001b[2J': t.string }), { primaryKey: 'id' });
  const store = await openStore({ tables: { odd }, log: fileLog({ dir }) });
  await store.transact((tx) => tx.odd.insert({ id: 'x', 'a\n\u001b[2J': 'y' }));
  await store.close();
  expect((await memoir('rows', dir, 'odd')).out).toBe('id  a\\n\\u001b[2J\nx   y\n');
});

it('history prints the changes of a row, whose key may have several parts', async () => {
  const dir = await tasks();
  expect((await memoir('history', dir, 'tasks', 't1')).out.split('\n')).toHaveLength(3);
  expect(valuesIn(await memoir('history', dir, 'stock', 'paris', '17', '--json'))).toMatchObject([{ kind: 'insert' }]);
  expect((await memoir('history', dir, 'stock', 'paris', 'x')).err).toContain('part is a number');
  expect((await memoir('history', dir, 'tasks', 't9')).err).toContain('no batch from 1 to 3 changes tasks t9');
});

it('diff prints what differs between two states, in either direction', async () => {
  const dir = await tasks();
  const forwards = await memoir('diff', dir, '1', '--table', 'tasks');
  expect(forwards.out).toBe('update tasks "t1"  done: false → true\n');
  expect((await memoir('diff', dir, '3', '1', '--table', 'tasks')).out).toBe('update tasks "t1"  done: true → false\n');
  expect(valuesIn(await memoir('diff', dir, '0', '1', '--json', '--table', 'tasks'))).toHaveLength(2);
  expect((await memoir('diff', dir, '0', '9')).code).toBe(2);
});

describe('a folder that its program writes to', () => {
  it('is read at any time, and followed', async () => {
    const dir = await tasks();
    const store = await openTasks(dir);
    const stop = new AbortController();
    let seen = '';
    const onWrite = (text: string): void => {
      seen += text;
      if (seen.includes('t4')) stop.abort();
    };
    const following = memoirIn({ signal: stop.signal, onWrite }, 'log', dir, '--last', '1', '--follow');
    await expect.poll(() => seen).not.toBe('');
    for (const id of ['t3', 't4'])
      await store.transact((tx) =>
        tx.tasks.put({ id, queue: 'mail', priority: 1, done: false, due: undefined, note: undefined }),
      );
    expect((await memoir('info', dir)).out).toContain(`writer   process ${process.pid}`);
    expect((await memoir('rows', dir, 'tasks')).out).toContain('t3');
    expect((await following).code).toBe(0);
    expect(seen).toMatch(/insert tasks "t3"[^]*insert tasks "t4"/);
    await store.close();
  });
});

describe('a folder of an earlier release', () => {
  const releases = ['release-8270c26', 'release-81871ed'].flatMap((release) => [`${release}/avro`, `${release}/json`]);

  it.each(['segments', 'restored', 'killed', 'unsynced'])('%s: its rows, log and history are read', async (name) => {
    for (const release of releases) {
      const dir = golden(`${release}/${name}`);
      const rows = valuesIn(await memoir('rows', dir, 'orders', '--json'));
      expect(rows.length).toBeGreaterThan(0);
      const [oldest] = valuesIn(await memoir('log', dir, '--last', '1000000', '--json'));
      expect((await memoir('history', dir, 'parts', 'ü', '2', '--from', String(oldest!['offset']))).code).toBe(0);
    }
  });

  it('shows rows as they were written before a migration', async () => {
    const dir = golden('release-8270c26/avro/migrated');
    expect((await memoir('rows', dir, 'purchases')).out).toContain('euros');
    expect((await memoir('rows', dir, 'orders')).out).toContain('cents');
  });
});

it.each(['ledger-indexed', 'ledger-9f0e254/streams'])('reads the past of %s before its snapshots', async (name) => {
  const dir = golden(name);
  const versions = valuesIn(await memoir('history', dir, 'accounts', '3', '--json'));
  expect(versions.map(({ offset }) => offset)).toEqual(Array.from({ length: 15 }, (_, i) => 10 * i + 3));
  expect(valuesIn(await memoir('rows', dir, 'accounts', '--json', '--at', '2'))).toEqual([
    { id: 1, cents: 1 },
    { id: 2, cents: 2 },
  ]);
});
