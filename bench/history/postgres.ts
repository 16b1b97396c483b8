import pg from 'pg';
import { postgresLog } from 'memoir/log/postgres';

import { sink, type Measured } from '../harness/measure.js';
import { eventsOf, openBankOn, pay, type Bank, type BankOptions } from './bank.js';
import { commitInTurns, timed, timePerAccount } from './stored.js';

// The parts that measure a log in PostgreSQL, beside a table of its events on the same server.

/** The variable of the environment with the URL of the server. */
export const POSTGRES = 'MEMOIR_BENCH_POSTGRES';

const IN_FLIGHT = 64;
const ROWS_PER_INSERT = 10_000;

interface PostgresOrder {
  /** The number of transactions. */
  readonly rows: number;
  readonly times: number;
}

const connect = (): pg.Pool => new pg.Pool({ connectionString: process.env[POSTGRES]! });

function openBank(name: string, options?: BankOptions): Promise<Bank> {
  return openBankOn(postgresLog({ connectionString: process.env[POSTGRES]!, name }), options);
}

/** Writes the log and the table that the other parts read. */
export async function postgresWrite({ rows }: PostgresOrder): Promise<Measured> {
  const name = `bank-${rows}`;
  await using bank = await openBank(name);
  await pay(bank, rows, rows, IN_FLIGHT);
  const pool = connect();
  const table = `events_${rows}`;
  await pool.query(
    `create table ${table} ("offset" bigint primary key, at bigint, stream text, position int, type text, data jsonb)`,
  );
  const waiting = [];
  for (const event of eventsOf(rows)) {
    if (waiting.push(event) < ROWS_PER_INSERT && event.offset < rows) continue;
    const events = JSON.stringify(waiting.splice(0));
    await pool.query(`insert into ${table} select * from json_populate_recordset(null::${table}, $1)`, [events]);
  }
  await pool.query(`create unique index on ${table} (stream, position)`);
  await pool.query('vacuum analyze');
  const sizes = await pool.query<Record<string, number>>(
    `select (select sum(pg_column_size(block)) from memoir_blocks where log = $1)::float8 as log,
      coalesce(sum(pg_column_size(value)) filter (where name like 'parts/index/%'), 0)::float8 as indexes,
      pg_total_relation_size('${table}')::float8 as plain from memoir_values where log = $1`,
    [name],
  );
  return { figures: sizes.rows[0]! };
}

/** Opens the store, and reads one old state and one stream: the first, so that nothing is cached or compiled. */
export async function postgresOpening({ rows }: PostgresOrder): Promise<Measured> {
  const begin = performance.now();
  await using bank = await openBank(`bank-${rows}`);
  bank.read((db) => db.accounts.first());
  const open = performance.now() - begin;
  const offset = 1 + Math.floor(Math.random() * rows);
  const asOf = await timed(async () => (sink.sum += (await bank.asOfAsync(offset)).accounts.first()!.cents));
  return { figures: { open, asOf, stream: await timed(() => lengthOfStream(bank, 'account-7')) } };
}

async function lengthOfStream(bank: Bank, account: string): Promise<number> {
  return [...(await bank.streamAsync(account)).read()].length;
}

export async function postgresReads({ rows, times }: PostgresOrder): Promise<Measured> {
  const pool = connect();
  const text = `select * from events_${rows} where stream = $1 order by position`;
  const series = { stream: [] as number[], again: [] as number[], history: [] as number[], plain: [] as number[] };
  // The first round fills the server's cache, and compiles the code.
  for (let round = -1; round < times; round++) {
    // A new store with a small window, so that the events come from the database.
    await using bank = await openBank(`bank-${rows}`, { keep: { batches: 10 }, retain: 'all' });
    await bank.historyAsync('accounts', 'nobody');
    series.stream[round] = await timePerAccount((id) => lengthOfStream(bank, id));
    series.again[round] = await timePerAccount((id) => lengthOfStream(bank, id));
    series.history[round] = await timePerAccount(async (id) => (await bank.historyAsync('accounts', id)).length);
    series.plain[round] = await timePerAccount(async (id) => (await pool.query(text, [id])).rows.length);
  }
  return { figures: {}, series };
}

/** Commits in turns: with the index and checkpoints, and with a `keep` that leaves them out. */
export async function postgresCommits({ rows, times }: PostgresOrder): Promise<Measured> {
  await using retaining = await openBank('retaining');
  await using bounded = await openBank('bounded', { keep: { batches: 100_000 } });
  return await commitInTurns({ retaining, bounded }, rows, times);
}
