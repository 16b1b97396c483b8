import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { openSqlite, SCHEMA } from '../../peers/adapters/better-sqlite3.js';
import type { Row } from '../../peers/rows.js';
import type { Fsync, Peer } from '../peer.js';

/** SQLite with a write-ahead log. With several writers, the writes of one turn of the event loop share a commit. */
export function sqlitePeer(dir: string, fsync: Fsync, writers: number): Peer {
  const database = openSqlite(join(dir, 'data.db'));
  const synchronous = fsync === 'always' ? 'FULL' : 'OFF';
  for (const setting of ['journal_mode=WAL', `synchronous=${synchronous}`, 'cache_size=-1000000'])
    database.pragma(setting);
  if (database.prepare("select 1 from sqlite_master where name = 'tasks'").get() === undefined) database.exec(SCHEMA);
  const begin = database.prepare('begin');
  const insert = database.prepare('insert into tasks values(?, ?, ?, ?, ?, ?, ?)');
  const commit = database.prepare('commit');

  let sharedCommit: Promise<void> | undefined;
  async function commitAfterTurn(): Promise<void> {
    begin.run();
    await setImmediate();
    commit.run();
    sharedCommit = undefined;
  }

  return {
    commit({ id, namespace, name, status, priority, createdAt, tags }) {
      if (writers > 1) sharedCommit ??= commitAfterTurn();
      // A single statement is atomic, so it needs no savepoint.
      insert.run(id, namespace, name, status, priority, createdAt, JSON.stringify(tags));
      return sharedCommit;
    },
    scan(each) {
      const rows = database.prepare('select * from tasks order by id').iterate();
      for (const row of rows as Iterable<Row & { readonly tags: unknown }>)
        each({ ...row, tags: JSON.parse(String(row.tags)) as readonly string[] });
    },
    close: () => void database.close(),
  };
}
