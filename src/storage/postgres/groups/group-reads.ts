import type { ExpectedBlock } from '../../blocks/block-store.js';
import { bytesOf } from '../log-statements.js';
import { timelineOf } from '../postgres-timeline.js';
import type { LogTables } from '../postgres-tables.js';
import { byteaArray, unnest } from './array-parameters.js';
import type { GroupStatement } from './call-queue.js';

/** The maximum number of reads per statement. An idle store makes three at each tick. */
const READS_MAX = 15_000;

/** Larger values are skipped. */
const VALUE_BYTES = 4096;

/** Asks for a value; whether a block is the expected one; or whether the log has reached an index. */
export type ReadRequest = { readonly log: string } & (
  | { readonly kind: 'get'; readonly name: string }
  | { readonly kind: 'matches'; readonly index: number; readonly expected: ExpectedBlock }
  | { readonly kind: 'reaches'; readonly index: number }
);

/** False for a value that does not exist. */
export type ReadAnswer = Uint8Array | boolean;

/** Combines the periodic reads of idle stores. The usual results (no value, a match, no new block) return no rows. */
export function groupReads({ blocks, values }: LogTables): GroupStatement<ReadRequest, ReadAnswer> {
  // With `limit`, each subquery stays a lookup by the primary key. A join could be planned as a scan.
  const text = `select 'get', place, case when length(value) <= ${VALUE_BYTES} then encode(value, 'base64') end
      from ${unnest('$1::text[]', '$2::text[]')} with ordinality r (log, name, place),
        lateral (select value from ${values} where log = r.log and name = r.name limit 1) found
    union all select 'matches', place, null
      from ${unnest('$3::text[]', '$4::bigint[]', '$5::bytea[]')} with ordinality r (log, index, prefix, place)
      where prefix is distinct from
        (select substring(block for length(prefix)) from ${blocks} where log = r.log and index = r.index)
    union all select 'reaches', place, null
      from ${unnest('$6::text[]', '$7::bigint[]')} with ordinality r (log, index, place),
      lateral (select from ${blocks} where log = r.log and index >= r.index order by index limit 1) found
    union all select 'timeline', 0, ${timelineOf('$8')}`;
  return {
    // The statement for a single read takes less time to plan.
    skipsSingle: true,
    shareOf: () => 1 / READS_MAX,
    async run(query, requests) {
      const get = requests.filter((request) => request.kind === 'get');
      const matches = requests.filter((request) => request.kind === 'matches');
      const reaches = requests.filter((request) => request.kind === 'reaches');
      const rows = await query(text, [
        get.map(({ log }) => log),
        get.map(({ name }) => name),
        matches.map(({ log }) => log),
        matches.map(({ index }) => index),
        byteaArray(matches.map(({ expected }) => expected.prefix)),
        reaches.map(({ log }) => log),
        reaches.map(({ index }) => index),
        blocks,
      ]);
      const byKind: Partial<Record<string, readonly ReadRequest[]>> = { get, matches, reaches };
      const found = new Map(rows.map(([kind, place, value]) => [byKind[kind!]?.[Number(place) - 1] ?? kind, value]));
      const timeline = found.get('timeline');
      return requests.map((request) => {
        const value = found.get(request);
        if (request.kind === 'reaches') return value !== undefined;
        if (request.kind === 'get') return value === null ? undefined : value !== undefined && bytesOf(value);
        return value === undefined && (request.expected.timeline ?? timeline) === timeline;
      });
    },
  };
}
