import { deepStrictEqual } from 'node:assert';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, projection, readAt, table, timeline, type View } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { FOLDER } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import type { Times } from '../harness/warm-up.js';

const { part, rows: transactions } = JSON.parse(process.argv[2]!) as Order;
const original = join(process.env[FOLDER]!, 'year');

const ACCOUNTS = 1000;
const IN_FLIGHT = 256;
const START = Date.UTC(2026, 0);
const END = Date.UTC(2027, 0);
const MONTH_ENDS = Array.from({ length: 12 }, (_, month) => new Date(Date.UTC(2026, month + 1)));

/** The time of a transaction, counted from 0. They are spread evenly over the year. */
const timeOf = (n: number): number => START + Math.floor(((n + 0.5) * (END - START)) / transactions);

const Amount = t.strict({ account: t.number, cents: t.number });
const events = { Posted: Amount };

const balances = (version: number) =>
  projection({
    name: 'balances',
    version,
    events,
    tables: { balances: table(Amount, { primaryKey: 'account' }) },
    on: {
      Posted(tx, { data: { account, cents } }) {
        tx.balances.put({ account, cents: (tx.balances.get(account)?.cents ?? 0) + version * cents });
      },
    },
  });

function open(dir: string, version: number) {
  const log = fileLog({ dir, fsync: 'never' });
  const clock = () => END + 1;
  return openStore({
    events,
    projections: [balances(version)],
    log,
    clock,
  });
}

type Ledger = Awaited<ReturnType<typeof open>>;

/** Writes a year with version 1, and then deploys version 2, so that the whole year precedes the boundary. */
async function write(): Promise<Times> {
  await using ledger = await open(original, 1);
  let next = 0;
  const client = async (): Promise<void> => {
    for (let n = next++; n < transactions; n = next++)
      await ledger.transact((tx) => tx.emit('Posted', { account: n % ACCOUNTS, cents: 1 }), { at: timeOf(n) });
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, client));
  await ledger.rebuild(balances(2));
  await ledger.saveSnapshot();
  return {};
}

function totalOf(db: View<ReturnType<typeof balances>['tables']>): number {
  return [...db.balances.scan()].reduce((sum, { cents }) => sum + cents, 0);
}

/** Does the work of this part, and returns the totals that it has read. */
async function run(ledger: Ledger): Promise<readonly number[]> {
  const totals: number[] = [];
  if (part === 'build') await ledger.rebuild(balances(3));
  else if (part === 'readAt') for (const end of MONTH_ENDS) totals.push(await readAt(ledger, end, totalOf));
  else {
    const points = timeline(ledger, totalOf, { from: MONTH_ENDS[0]!, to: MONTH_ENDS[11]!, every: '1mo' });
    await points.forEach(({ value }) => void totals.push(value));
  }
  return totals;
}

/** Works on a copy, because a build writes. */
async function measure(): Promise<Times> {
  const dir = `${original}-copy`;
  rmSync(dir, { recursive: true, force: true });
  cpSync(original, dir, { recursive: true });
  await using ledger = await open(dir, 2);
  const begin = performance.now();
  const totals = await run(ledger);
  const ms = performance.now() - begin;
  const times = Array.from({ length: transactions }, (_, n) => timeOf(n));
  const expected = MONTH_ENDS.map((end) => 2 * times.filter((at) => at <= end.getTime()).length);
  if (part !== 'build') deepStrictEqual(totals, expected);
  return { ms };
}

console.log(JSON.stringify({ figures: await (part === 'write' ? write() : measure()) }));
process.exit(0);
