import { join } from 'node:path';

import pg from 'pg';
import { onTestFinished } from 'vitest';

import type { EventSchemas, MemoirError, ReadableStore, Tables } from '../../../src/entries/index.js';
import { mirror, type MirrorOptions } from '../../../src/entries/mirror.js';
import { openSqliteFile } from './sqlite-file.js';

let count = 0;

/** An empty schema of PostgreSQL or file of SQLite, for one test. */
export function mirrorSite(place: { readonly url: string } | { readonly dir: string }) {
  const name = `site${++count}`;
  const { options, args, run } = 'url' in place ? inPostgres(place.url, name) : inSqlite(join(place.dir, name));
  const errors: MemoirError[] = [];

  function start<S extends Tables, E extends EventSchemas>(
    store: ReadableStore<S, E>,
    more: NoInfer<MirrorOptions<S, E>>,
  ) {
    const running = mirror(store, { ...options, expireEvents: true, onError: (error) => errors.push(error), ...more });
    onTestFinished(() => running.close());
    return running;
  }

  return {
    errors,
    /** For mirror-process.ts. */
    args,
    start,
    async once<S extends Tables, E extends EventSchemas>(
      store: ReadableStore<S, E>,
      more: NoInfer<MirrorOptions<S, E>>,
    ) {
      await using running = start(store, more);
      await running.sync();
    },
    /** The rows as sorted lines, with `|` between the values. */
    sql: async (text: string) => (await run(text)).map((row) => row.map(String).join('|')).toSorted(),
  };
}

export type MirrorSite = ReturnType<typeof mirrorSite>;

function inPostgres(url: string, schema: string) {
  const postgres = new pg.Pool({ connectionString: url, options: `-c search_path=${schema} -c timezone=UTC` });
  onTestFinished(() => postgres.end());
  const types = { getTypeParser: () => String } as pg.CustomTypesConfig;
  const run = async (text: string): Promise<unknown[][]> =>
    (await postgres.query({ text, rowMode: 'array', types })).rows;
  return { options: { postgres, schema }, args: [url, schema], run };
}

function inSqlite(path: string) {
  const sqlite = openSqliteFile(path);
  onTestFinished(() => sqlite.close());
  sqlite.exec('pragma journal_mode = wal');
  const run = (text: string): unknown[][] => {
    if (text.startsWith('select')) return sqlite.prepare(text).raw().all();
    sqlite.exec(text);
    return [];
  };
  return { options: { sqlite }, args: [path], run };
}
