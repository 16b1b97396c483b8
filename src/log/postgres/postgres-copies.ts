import type { BlockStore } from '../blocks/block-store.js';
import type { PostgresClient } from './postgres-client.js';

export type CopyRules = Required<Pick<BlockStore, 'isCopy' | 'declaredCopy'>>;

/** @param isCopy the option of `postgresLog` */
export async function readCopyRules(client: PostgresClient, isCopy: boolean | undefined): Promise<CopyRules> {
  return {
    isCopy: (before, after) => isCopy ?? tableIn(before) !== tableIn(after),
    declaredCopy: isCopy === true ? await databaseId(client) : undefined,
  };
}

/** The parts of a timeline that a standby shares with its primary: see `timelineOf`. */
function tableIn(timeline: string): string {
  const [cluster, , table] = timeline.split('/');
  return `${cluster}/${table}`;
}

/** Unlike the timeline, it differs between a database and its template. */
async function databaseId(client: PostgresClient): Promise<string> {
  const [row] = await client.query('select oid from pg_database where datname = current_database()');
  return row![0]!;
}
