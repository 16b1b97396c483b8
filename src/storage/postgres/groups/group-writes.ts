// Rows are found by subqueries, which are lookups by the primary key. A join could be planned as a scan.
import type { ExpectedBlock } from '../../blocks/block-store.js';
import { lockTimeout, writeSettings, type LogPlace } from '../log-statements.js';
import { timelineOf } from '../postgres-timeline.js';
import { LOCK_MS, type LogTables } from '../postgres-tables.js';
import { byteaArray, unnest } from './array-parameters.js';
import type { GroupStatement } from './call-queue.js';

/** Larger blocks and values have statements of their own. */
export const GROUPED_BLOCK_BYTES = 2 ** 17;
export const GROUPED_VALUE_BYTES = 128;

/** A statement is full once it reaches this many blocks, or this many bytes. */
const APPENDS_MAX = 500;
const APPEND_BYTES = 2 ** 20;

const PUTS_MAX = 5000;

/** The wait for a row that another transaction is inserting, in ms. Such a row cannot be skipped. */
const INSERT_LOCK_MS = 100;

export interface AppendRequest {
  readonly place: LogPlace;
  /** At least 2. */
  readonly index: number;
  readonly block: Uint8Array;
  readonly previous: ExpectedBlock | undefined;
}

/** The result of `BlockStore.append`. */
export interface AppendAnswer {
  readonly found: Uint8Array | undefined;
}

const APPENDED: AppendAnswer = { found: undefined };

/**
 * Appends with the checks of `LogStatements.append`. Every append, including an erasure's, first locks the previous
 * block. `for update` conflicts with every row lock ("Row-Level Locks" in the manual), and `skip locked` leaves out the
 * rows that cannot be locked at once ("The Locking Clause" of SELECT). So a group waits for no other append, and cannot
 * deadlock with one.
 */
export function groupAppends({ blocks }: LogTables): GroupStatement<AppendRequest, AppendAnswer> {
  // Check for an existing block first: `on conflict` would wait for an erasure that is replacing that block.
  const text = `with added as (
      insert into ${blocks} (log, index, block) select log, index, block
      from unnest($1::text[], $2::bigint[], $3::bytea[], $4::bytea[], $5::text[])
        a (log, index, block, prefix, timeline)
      where ${writeSettings(INSERT_LOCK_MS)} and (timeline is null or timeline = (select ${timelineOf('$6')}))
        and (select true from ${blocks} where log = a.log and index = a.index) is null
        and prefix = (select substring(block for length(prefix)) from ${blocks}
          where log = a.log and index = a.index - 1 for update skip locked)
      on conflict do nothing returning array_position($1, log) as place)
    select array_to_string(array_agg(place), ','), count(pg_notify(($7::text[])[place], ($8::text[])[place])),
      ${lockTimeout(LOCK_MS)} from added`;
  return {
    splitFrom: 40,
    shareOf: ({ block }) => Math.max(1 / APPENDS_MAX, block.length / APPEND_BYTES),
    async run(query, requests) {
      const sent = firstOfEach(requests, ({ place }) => place.name);
      const [row] = await query(text, [
        sent.map(({ place }) => place.name),
        sent.map(({ index }) => index),
        byteaArray(sent.map(({ block }) => block)),
        byteaArray(sent.map(({ previous }) => previous?.prefix ?? new Uint8Array())),
        sent.map(({ previous }) => previous?.timeline),
        blocks,
        sent.map(({ place }) => place.channel),
        sent.map(({ place }) => place.sender),
      ]);
      const added = new Set(row![0]?.split(',').map((place) => sent[Number(place) - 1]));
      return requests.map((request) => (added.has(request) ? APPENDED : undefined));
    },
  };
}

export interface PutRequest {
  readonly log: string;
  readonly name: string;
  readonly value: Uint8Array;
}

/** Stores small values, such as heartbeats. It skips locked rows, and all processes insert in the same order. */
export function groupPuts({ values }: LogTables): GroupStatement<PutRequest, true> {
  const present = `from ${values} where log = p.log and name = p.name`;
  const text = `with given as (
      select *, coalesce((select true ${present} for update skip locked), (select false ${present}), true) as is_free
      from ${unnest('$1::text[]', '$2::text[]', '$3::bytea[]')} with ordinality p (log, name, value, place)
      where ${writeSettings(INSERT_LOCK_MS)}),
    stored as (
      insert into ${values} (log, name, value) select log, name, value from given where is_free
      order by log collate "C", name collate "C" on conflict (log, name) do update set value = excluded.value)
    select place from given where not is_free`;
  return {
    shareOf: () => 1 / PUTS_MAX,
    async run(query, requests) {
      const sent = firstOfEach(requests, ({ log, name }) => `${name} ${log}`);
      const skipped = await query(text, [
        sent.map(({ log }) => log),
        sent.map(({ name }) => name),
        byteaArray(sent.map(({ value }) => value)),
      ]);
      const stored = new Set(sent);
      for (const [place] of skipped) stored.delete(sent[Number(place) - 1]!);
      return requests.map((request) => stored.has(request) || undefined);
    },
  };
}

/** Keeps the first request per key. Two stores may write to one log, but a statement can write a row only once. */
function firstOfEach<R>(requests: readonly R[], keyOf: (request: R) => string): readonly R[] {
  const keys = new Set<string>();
  return requests.filter((request) => keys.size < keys.add(keyOf(request)).size);
}
