import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { mirror } from '../../../../src/entries/mirror.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { openSqliteFile } from '../../../support/mirror/sqlite-file.js';

const tables = { users: table(t.strict({ email: t.string, name: t.string }), { primaryKey: 'email' }) };
const emailOf = (number: number): string => `user${number}@example.org`;

async function mirrored(journalMode: string) {
  const dir = testFolder();
  const connect = () => {
    const connection = openSqliteFile(join(dir, 'reports.db'));
    onTestFinished(() => connection.close());
    return connection;
  };
  const sqlite = connect();
  sqlite.exec(`pragma journal_mode = ${journalMode}`);
  const store = createStore({ tables });
  const start = () => {
    const copy = mirror(store, { sqlite, tables: ['users'], onError() {} });
    onTestFinished(() => copy.close());
    return copy;
  };
  const copy = start();
  store.transact((tx) => {
    for (let i = 0; i < 300; i++) tx.users.insert({ email: emailOf(i), name: 'x'.repeat(i) });
  });
  await copy.sync();
  /** Another process reads the files: closing one in this process would release the POSIX locks of SQLite. */
  const filesWith = (text: string) =>
    spawnSync('grep', ['-lF', text, ...readdirSync(dir)], { cwd: dir, encoding: 'utf8' }).stdout;
  const erase = (key: string) => store.erase({ table: 'users', key });
  return { sqlite, store, copy, start, connect, filesWith, erase };
}

describe('an erasure in a SQLite mirror', () => {
  it.each(['delete', 'persist', 'wal'])('leaves the key in no file, with the journal mode %s', async (mode) => {
    const { sqlite, copy, filesWith, erase } = await mirrored(mode);
    sqlite.exec('analyze');
    const [[sample]] = sqlite.prepare('select sample from sqlite_stat4').raw().all() as [[Buffer]];
    for (const email of [/user\d+@example.org/.exec(String(sample))![0], emailOf(150)]) {
      expect(filesWith(email)).not.toBe('');
      await erase(email);
      await copy.sync();
      expect(filesWith(email)).toBe('');
    }
  });

  it('rejects `sync` during a long read, and is completed by the next mirror, once', async () => {
    const { store, copy, start, connect, filesWith, erase } = await mirrored('wal');
    const reader = connect();
    reader.exec('begin; select count(*) from users');
    await erase(emailOf(7));
    const message = expect.stringContaining('erased values stay');
    await expect(copy.sync()).rejects.toMatchObject({ reason: 'MirrorFailed', message });
    await copy.close();
    reader.exec('commit');
    expect(filesWith(emailOf(7))).not.toBe('');
    await using next = start();
    await next.sync();
    expect(filesWith(emailOf(7))).toBe('');

    reader.exec('begin; select count(*) from users');
    store.transact((tx) => tx.users.delete(emailOf(8)));
    await next.sync();
    await start().sync();
  });
});
