import type { ReleaseRecords } from '../catalog.js';
import type { LeaseParts } from './process-lease.js';

/** Keeps each release as a value of a log that has no blocks. */
export function postgresReleases({ client, tables, fleet }: LeaseParts): ReleaseRecords {
  const log = `${fleet}/releases`;
  const select = `select name, convert_from(value, 'UTF8') from ${tables.values} where log = $1`;
  const insert = `insert into ${tables.values} (log, name, value) values ($1, $2, $3) on conflict do nothing`;
  return {
    load: async () => new Map((await client.query(select, [log])).map(([name, text]) => [Number(name), text!])),
    async add(number, text) {
      await client.query(insert, [log, String(number), Buffer.from(text)]);
    },
  };
}
