import { join } from 'node:path';

import { FOLDER } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { collectYoung, sink } from '../harness/measure.js';
import { warmUp, type Times } from '../harness/warm-up.js';
import { openBank, openEvents, pay, QUIET_ACCOUNTS, QUIET_EVENTS, writeEvents } from './bank.js';

const { part, rows: transactions } = JSON.parse(process.argv[2]!) as Order;
const dir = join(process.env[FOLDER]!, 'bank');

/** Writes the folder that all rounds read. */
async function write(): Promise<Times> {
  await using bank = await openBank({ dir, fsync: 'never' });
  await pay(bank, transactions, 256);
  writeEvents(dir, transactions);
  return {};
}

/** The time of a read of each quiet account, in ms for one. */
async function timePerAccount(
  pastOf: (account: string) => readonly unknown[] | Promise<readonly unknown[]>,
): Promise<number> {
  collectYoung();
  const begin = performance.now();
  for (let i = 0; i < QUIET_ACCOUNTS; i++)
    if ((await pastOf(`account-${i}`)).length !== QUIET_EVENTS) throw new Error(`account-${i} lacks events`);
  return (performance.now() - begin) / QUIET_ACCOUNTS;
}

const parse = (row: unknown): unknown => JSON.parse((row as { data: string }).data);

async function read(): Promise<Times> {
  await using bank = await openBank({ dir });
  const begin = performance.now();
  const past = await bank.asOf(1 + Math.floor(Math.random() * transactions));
  sink.sum += past.accounts.first()!.cents;
  const asOf = performance.now() - begin;
  past.close();
  const select = openEvents(dir).prepare('select * from events where stream = ? order by position');
  const pass = async () => ({
    stream: await timePerAccount((id) => Array.fromAsync(bank.stream(id).read())),
    history: await timePerAccount((id) => bank.history('accounts', id)),
    sqlite: await timePerAccount((id) => Array.from(select.iterate(id), parse)),
  });
  await warmUp(pass);
  return { asOf, ...(await pass()) };
}

console.log(JSON.stringify({ figures: await (part === 'write' ? write() : read()) }));
process.exit(0);
