import type { ReadModel, Rebuilt, StoredEvent } from '../read-model.js';
import { openSqlite } from './better-sqlite3.js';

const PAGE_EVENTS = 1000;

/**
 * Builds a read model from the table `events` of a database with a write-ahead log. As the documentation of
 * better-sqlite3 recommends, it uses prepared statements and one transaction.
 */
export function rebuildWithUpserts<Event extends StoredEvent, Row>(
  path: string,
  model: ReadModel<Event>,
): Rebuilt<Row> {
  const database = openSqlite(path);
  database.exec([`drop table if exists ${model.table}`, ...model.schema].join(';'));
  const begin = performance.now();
  const types = model.types.map((type) => `'${type}'`).join();
  // Read in pages, since better-sqlite3 refuses a write while an iterator is open.
  const read = database.prepare(
    `select offset, type, data from events where offset > ? and type in (${types})
     order by offset limit ${PAGE_EVENTS}`,
  );
  const pageAfter = (offset: number) => read.all(offset) as readonly { offset: number; type: string; data: string }[];
  const upsert = database.prepare(model.upsert);
  database.exec('begin');
  for (let page = pageAfter(0); page.length > 0; page = pageAfter(page.at(-1)!.offset))
    for (const { type, data } of page)
      upsert.run(...model.valuesOf({ type, data: JSON.parse(data) as unknown } as Event));
  database.exec('commit');
  const ms = performance.now() - begin;
  const rows = database.prepare(`select * from ${model.table}`).all() as Row[];
  database.close();
  return { ms, rows };
}
