import type { BlockStore } from '../blocks/block-store.js';
import type { PostgresClient } from './postgres-client.js';
import { DATABASE_OID } from './postgres-timeline.js';

export type CopyRules = Required<Pick<BlockStore, 'isCopy' | 'declaredCopy'>>;

/** @param isCopy the option of `postgresLog` */
export async function readCopyRules(client: PostgresClient, isCopy: boolean | undefined): Promise<CopyRules> {
  return {
    isCopy: (before, after, isOtherDatabase = false) =>
      isCopy ?? (isOtherDatabase || tableIn(before) !== tableIn(after)),
    declaredCopy: isCopy === true ? (await client.query(`select ${DATABASE_OID}`))[0]![0]! : undefined,
  };
}

/** The parts of a timeline that a standby shares with its primary: see `timelineOf`. */
function tableIn(timeline: string): string {
  const [cluster, , table] = timeline.split('/');
  return `${cluster}/${table}`;
}
