import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import type { JobRecords } from '../fleet/fleet-types.js';
import type { LeaseParts } from './process-lease.js';

/** Keeps the progress of each job as a value of a log that has no blocks. */
export function postgresJobs({ client, tables, fleet }: LeaseParts): JobRecords {
  const log = `${fleet}/jobs`;
  const select = `select convert_from(value, 'UTF8') from ${tables.values} where log = $1 and name = $2`;
  const upsert = `insert into ${tables.values} (log, name, value) select $1, $2, $3 where ${SYNC_COMMIT}
    on conflict (log, name) do update set value = excluded.value`;
  return {
    load: async (job) => (await client.query(select, [log, job]))[0]?.[0] ?? undefined,
    async save(job, text) {
      await client.query(upsert, [log, job, Buffer.from(text)]);
    },
  };
}
