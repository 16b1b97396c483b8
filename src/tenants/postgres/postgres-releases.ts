import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import type { ReleaseRecords } from '../catalog.js';
import type { LeaseParts } from './process-lease.js';

/** Keeps each record as a value of a log that has no blocks. */
export function postgresReleases({ client, tables, fleet }: LeaseParts): ReleaseRecords {
  const log = `${fleet}/releases`;
  // Compare by length and text: PostgreSQL could apply a numeric cast to other logs' names, which are not numbers.
  const select = `select name, convert_from(value, 'UTF8') from ${tables.values}
    where log = $1 and (length(name), name) >= (length($2::text), $2::text)`;
  const insert = `insert into ${tables.values} (log, name, value) select $1, $2, $3 where ${SYNC_COMMIT}
    on conflict do nothing`;
  return {
    async load(from) {
      const rows = await client.query(select, [log, String(from)]);
      return new Map(rows.map(([name, text]) => [Number(name), text!]));
    },
    async add(number, text) {
      await client.query(insert, [log, String(number), Buffer.from(text)]);
    },
  };
}
