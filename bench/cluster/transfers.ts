/** Transfers between accounts: by a store with its log in PostgreSQL, and by one prepared UPDATE on the same server. */
import assert from 'node:assert/strict';

import * as t from 'io-ts';
import pg from 'pg';

import { openStore, table } from '../../src/entries/index.js';
import { postgresLog } from '../../src/entries/log-postgres.js';
import { sql } from '../../test/support/databases/postgres-server.js';
import type { Sample } from '../harness/launch.js';
import { PASSES_MAX, warmUp } from '../harness/warm-up.js';

export interface TransferOptions {
  readonly url: string;
  /** The number of transfers in flight. */
  readonly clients: number;
  readonly rounds: number;
  /** The longest warm-up of a bank, in seconds. */
  readonly warmup: number;
  readonly seconds: number;
}

interface Bank {
  readonly title: string;
  transfer(from: number, to: number): Promise<unknown>;
  /** Returns the balances by id. */
  close(): Promise<readonly number[]>;
}

const ACCOUNTS = 10_000;

/** The default size of a pool, which can be the faster one, and a connection for each of 60 clients. */
const POOL_SIZES = [10, 60];

const tables = { accounts: table(t.strict({ id: t.number, cents: t.number }), { primaryKey: 'id' }) };

let banks = 0;

async function memoirBank(url: string, isFollowed: boolean): Promise<Bank> {
  const log = postgresLog({ connectionString: url, name: `bank-${++banks}` });
  const store = await openStore({ tables, log, mode: 'production' });
  const follower = isFollowed ? await openStore({ tables, log, mode: 'production' }) : store;
  await store.transact((tx) => {
    for (let id = 0; id < ACCOUNTS; id++) tx.accounts.insert({ id, cents: 0 });
  });
  return {
    title: isFollowed ? 'memoir, and a second store follows' : 'memoir',
    transfer: (from, to) =>
      store.transact((tx) => {
        tx.accounts.update(from, (row) => ({ ...row, cents: row.cents - 1 }));
        tx.accounts.update(to, (row) => ({ ...row, cents: row.cents + 1 }));
      }),
    async close() {
      await follower.sync();
      const balances = [...follower.now().accounts.scan()].map(({ cents }) => cents);
      await Promise.all([follower.close(), store.close()]);
      return balances;
    },
  };
}

async function sqlBank(url: string, max: number): Promise<Bank> {
  const name = `accounts_${++banks}`;
  await sql(
    url,
    `create table ${name} (id integer primary key, cents integer not null);
    insert into ${name} select id, 0 from generate_series(0, ${ACCOUNTS - 1}) id;
    analyze ${name}`,
  );
  const pool = new pg.Pool({ connectionString: url, max, idleTimeoutMillis: 0 });
  const text = `update ${name} set cents = cents + case id when $1 then -1 else 1 end where id in ($1, $2)`;
  const transfer = (from: number, to: number): Promise<unknown> =>
    pool.query({ name, text, values: [from, to] }).catch((error: pg.DatabaseError) => {
      // Two transfers between the same accounts can deadlock.
      if (error.code !== '40P01') throw error;
      return transfer(from, to);
    });
  return {
    title: `prepared \`UPDATE\`, ${max} connections`,
    transfer,
    async close() {
      await pool.end();
      return (await sql(url, `select cents from ${name} order by id`)).flat() as number[];
    },
  };
}

/** Returns the transfers per second. @param balances what the bank must have afterwards */
async function load(bank: Bank, balances: number[], clients: number, seconds: number): Promise<number> {
  const start = performance.now();
  let done = 0;
  const client = async (): Promise<void> => {
    for (; performance.now() - start < seconds * 1000; done++) {
      const from = Math.floor(Math.random() * ACCOUNTS);
      const to = (from + 1 + Math.floor(Math.random() * (ACCOUNTS - 1))) % ACCOUNTS;
      await bank.transfer(from, to);
      balances[from]!--;
      balances[to]!++;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (done * 1000) / (performance.now() - start);
}

/** Measures in interleaved rounds, and checks all balances. */
export async function measureTransfers(options: TransferOptions): Promise<readonly Sample[]> {
  const { url, clients, rounds, warmup, seconds } = options;
  const peers = await Promise.all(POOL_SIZES.map((max) => sqlBank(url, max)));
  const all = [await memoirBank(url, false), await memoirBank(url, true), ...peers];
  const runs = all.map((bank) => ({
    bank,
    balances: Array.from({ length: ACCOUNTS }, () => 0),
    rates: [] as number[],
  }));
  for (const { bank, balances } of runs)
    await warmUp(async () => ({ transfer: 1 / (await load(bank, balances, clients, warmup / PASSES_MAX)) }), warmup);
  for (let round = 0; round < rounds; round++)
    for (const { bank, balances, rates } of runs) rates.push(await load(bank, balances, clients, seconds));
  for (const { bank, balances } of runs)
    assert.deepEqual(await bank.close(), balances, `${bank.title} has other balances than its transfers give`);
  return runs.flatMap(({ bank, rates }) => {
    const order = { part: 'transfers', rows: ACCOUNTS, heap: 0, clients, bank: bank.title };
    return rates.map((perSecond, i) => ({ order, round: i + 1, figures: { perSecond } }));
  });
}
