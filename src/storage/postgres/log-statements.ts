import { MemoirError } from '../../platform/errors.js';
import type { BlockRange, BlockTransaction, ExpectedBlock, Slice } from '../blocks/block-store.js';
import type { Query } from './postgres-client.js';
import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import { LOCK_MS, type LogTables } from './postgres-tables.js';
import { DATABASE_OID, timelineOf } from './postgres-timeline.js';

/** Where a log is, and how its appends are announced. */
export interface LogPlace extends LogTables {
  readonly name: string;
  readonly channel: string;
  /** Marks the notifications of one block store. */
  readonly sender: string;
}

export interface BlockPage {
  readonly blocks: readonly Uint8Array[];
  /** Whether a limit has ended the page, so that more blocks may follow. */
  readonly isFull: boolean;
}

/** A page is full once it reaches this many blocks, or this many bytes. */
const PAGE_BLOCKS = 1000;
const PAGE_BYTES = 2 ** 20;

/** Blocks that one statement replaces or removes. */
export const BLOCKS_AT_ONCE = 1000;

const COLUMNS = {
  blocks: { key: 'index', keyType: 'bigint', bytes: 'block' },
  values: { key: 'name', keyType: 'text', bytes: 'value' },
};

/** An always-true SQL condition that sets `lock_timeout` for the rest of the transaction as a side effect. */
export function lockTimeout(ms: number): string {
  return `set_config('lock_timeout', '${ms}', true) is not null`;
}

/** An always-true SQL condition that sets up the transaction of a single writing statement. */
export function writeSettings(lockMs: number): string {
  return `${SYNC_COMMIT} and (select ${lockTimeout(lockMs)})`;
}

/** The SQL of a log. Bytes are read as base64, which does not depend on `bytea_output` and is shorter than hex. */
export class LogStatements implements BlockTransaction {
  readonly #query: Query;
  readonly #place: LogPlace;
  readonly #lockMs: number;

  /** @param lockMs how long a write waits for a row that is locked */
  constructor(query: Query, place: LogPlace, lockMs = LOCK_MS) {
    this.#lockMs = lockMs;
    this.#query = query;
    this.#place = place;
  }

  /** To append block 1, the caller must hold the log's advisory lock, because there is no previous row to lock. */
  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    if (await this.#insert(index, block, previous)) return undefined;
    const { blocks, name } = this.#place;
    const [row] = await this.#query(
      `select index, case when index = $2 then encode(block, 'base64') end
        from ${blocks} where log = $1 and index >= $2 order by index limit 1`,
      [name, index],
    );
    if (row !== undefined && Number(row[0]) === index) return bytesOf(row[1]!);
    if (row !== undefined) throw compactedError(index);
    if (previous === undefined)
      throw new MemoirError('LogRefused', `PostgreSQL has no block ${index - 1} for block ${index} to follow`);
    throw new MemoirError('LineageChanged', `PostgreSQL has lost block ${index - 1}, or is on another timeline`);
  }

  /**
   * Inserts a block while locking the previous one, so that compaction cannot free this index meanwhile. The row lock
   * also makes a retried append write WAL, so its commit waits for the standbys as the first attempt's did.
   */
  async #insert(index: number, block: Uint8Array, previous: ExpectedBlock | undefined): Promise<boolean> {
    const { blocks, name, channel, sender } = this.#place;
    const isNext =
      index === 1
        ? `not exists (select from ${blocks} where log = $1)`
        : `exists (select from ${blocks} where log = $1 and index = $2::bigint - 1
            and substring(block for length($6::bytea)) = $6 for key share)
          and ($7::text is null or $7 = ${timelineOf('$8')})`;
    const expected = index === 1 ? [] : [previous?.prefix ?? new Uint8Array(), previous?.timeline, blocks];
    // Restore the full lock timeout at the end: commits that notify queue for a lock (`PreCommit_Notify` in async.c).
    const rows = await this.#query(
      `with added as (
        insert into ${blocks} (log, index, block) select $1::text, $2::bigint, $3::bytea
        where ${writeSettings(this.#lockMs)} and ${isNext}
        on conflict do nothing returning 1)
      select pg_notify($4, $5), ${lockTimeout(LOCK_MS)} from added`,
      [name, index, block, channel, sender, ...expected],
    );
    return rows.length > 0;
  }

  async matches(index: number, { prefix, timeline }: ExpectedBlock): Promise<boolean> {
    const { blocks, name } = this.#place;
    const [[present, isSame]] = (await this.#query(
      `select ${timelineOf('$4')}, exists (select from ${blocks}
        where log = $1 and index = $2 and substring(block for length($3::bytea)) = $3)`,
      [name, index, prefix, blocks],
    )) as [[string, string]];
    return isSame === 't' && (timeline ?? present) === present;
  }

  async databaseId(): Promise<string> {
    const [row] = await this.#query(`select ${DATABASE_OID}`, []);
    return row![0]!;
  }

  async timeline(): Promise<string> {
    const [row] = await this.#query(`select ${timelineOf('$1')}`, [this.#place.blocks]);
    return row![0]!;
  }

  async range(): Promise<BlockRange> {
    const { blocks, name } = this.#place;
    // `pg_current_wal_lsn()` is there to make the query fail on a standby, whose data may be stale.
    const [[first, last]] = (await this.#query(
      `select min(index), max(index), pg_current_wal_lsn() from ${blocks} where log = $1`,
      [name],
    )) as [[string | null, string | null]];
    return { first: Number(first ?? 1), last: Number(last ?? 0) };
  }

  /** Some blocks from an index on; none if the log ends before it. @throws (rejects) `OffsetCompacted` */
  async page(from: number, to = Infinity): Promise<BlockPage> {
    const { blocks: table, name } = this.#place;
    const limit = Math.min(PAGE_BLOCKS, to - from + 1);
    // `length` does not load a block.
    const rows = await this.#query(
      `select index, encode(block, 'base64') from (
        select index, block, sum(length(block)) over (order by index) - length(block) as before
        from (select index, block from ${table} where log = $1 and index >= $2 order by index limit $3) next) sized
      where before < ${PAGE_BYTES} order by index`,
      [name, from, limit],
    );
    if (rows.length > 0 && Number(rows[0]![0]) !== from) throw compactedError(from);
    const gap = rows.findIndex(([index], i) => Number(index) !== from + i);
    if (gap >= 0) throw new MemoirError('Damaged', `block ${from + gap} of the log ${name} was deleted from ${table}`);
    const blocks = rows.map(([, block]) => bytesOf(block!));
    return {
      blocks,
      isFull: rows.length === limit || blocks.reduce((sum, { length }) => sum + length, 0) >= PAGE_BYTES,
    };
  }

  /**
   * `substring` fetches and decompresses a long value only up to the end of the slice (`detoast_attr_slice` in
   * src/backend/access/common/detoast.c).
   */
  async slices(
    table: keyof typeof COLUMNS,
    slices: readonly Slice<unknown>[],
  ): Promise<readonly (Uint8Array | undefined)[]> {
    const { key, keyType, bytes } = COLUMNS[table];
    // As a subquery, each slice is a lookup by the primary key. A join could be planned as a scan of the log.
    const rows = await this.#query(
      `select (select encode(substring(${bytes} from slice.at + 1 for slice.length), 'base64')
          from ${this.#place[table]} where log = $1 and ${key} = slice.key)
        from unnest($2::${keyType}[], $3::int[], $4::int[]) with ordinality slice (key, at, length, place)
        order by place`,
      [
        this.#place.name,
        slices.map((slice) => slice.key),
        slices.map(({ at }) => at),
        slices.map(({ length }) => length),
      ],
    );
    return rows.map(([slice]) => (slice === null ? undefined : bytesOf(slice!)));
  }

  /** Removes the blocks before an index. The last block stays. */
  async remove(before: number): Promise<void> {
    const { blocks, name } = this.#place;
    await this.#query(
      `delete from ${blocks} where log = $1 and index < least($2, (select max(index) from ${blocks} where log = $1))`,
      [name, before],
    );
  }

  async replace(replacements: ReadonlyMap<number, string>): Promise<void> {
    const { blocks, values, name } = this.#place;
    const all = [...replacements];
    for (let from = 0; from < all.length; from += BLOCKS_AT_ONCE) {
      const some = all.slice(from, from + BLOCKS_AT_ONCE);
      await this.#query(
        `with staged as (delete from ${values} where log = $1 and name = any ($3) returning name, value)
        update ${blocks} b set block = staged.value
        from staged join unnest($2::bigint[], $3::text[]) given (index, name) on given.name = staged.name
        where b.log = $1 and b.index = any ($2) and b.index = given.index`,
        [name, some.map(([index]) => index), some.map(([, value]) => value)],
      );
    }
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    await this.#query(
      `insert into ${this.#place.values} (log, name, value) select $1::text, $2::text, $3::bytea
        where ${writeSettings(this.#lockMs)}
        on conflict (log, name) do update set value = excluded.value`,
      [this.#place.name, name, value],
    );
  }

  /** An `update` that has waited for another one checks its condition again: see "Read Committed" in the manual. */
  async putIf(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    const { values, name: log } = this.#place;
    const insert = `insert into ${values} (log, name, value) select $1::text, $2::text, $3::bytea
      where ${writeSettings(this.#lockMs)} on conflict do nothing returning 1`;
    const update = `update ${values} set value = $3
      where ${writeSettings(this.#lockMs)} and log = $1 and name = $2 and value = $4 returning 1`;
    if (expected === undefined) return (await this.#query(insert, [log, name, value])).length > 0;
    return (await this.#query(update, [log, name, value, expected])).length > 0;
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const text = `select encode(value, 'base64') from ${this.#place.values} where log = $1 and name = $2`;
    const [row] = await this.#query(text, [this.#place.name, name]);
    return row && bytesOf(row[0]!);
  }

  async list(prefix: string): Promise<readonly string[]> {
    // '~' is above all characters of names.
    const text = `select name from ${this.#place.values} where log = $1 and name >= $2 and name < $3 order by name`;
    return (await this.#query(text, [this.#place.name, prefix, `${prefix}~`])).map(([name]) => name!);
  }

  async delete(name: string): Promise<void> {
    const text = `delete from ${this.#place.values} where ${writeSettings(this.#lockMs)} and log = $1 and name = $2`;
    await this.#query(text, [this.#place.name, name]);
  }
}

/** Decodes to a plain `Uint8Array`: a small `Buffer` shares its memory with others, and its methods differ. */
export function bytesOf(base64: string): Uint8Array {
  return new Uint8Array(Buffer.from(base64, 'base64'));
}

function compactedError(index: number): MemoirError {
  return new MemoirError('OffsetCompacted', `block ${index} was removed from PostgreSQL`);
}
