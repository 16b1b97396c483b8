/**
 * A bank after years: an account of its first day is read after two million transactions of others, and a restart.
 *
 * `node examples/bank/years.ts [transactions]` runs it. With two million, it takes a few minutes and 300 MB of disk.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { events } from './account.ts';
import { accounts, runCommand, statement } from './bank.ts';

/** The transactions of each customer, and the number of customers who are served at once. */
const VISITS = 20;
const COUNTERS = 250;

/** Opens the bank in a folder, which retains all its events. */
function openBank(dir: string) {
  const log = fileLog({ dir });
  return openStore({ tables: {}, events, projections: [accounts], log });
}

/** Runs the demo; `say` receives each line of output. */
export async function runYears(transactions: number, say: (line: string) => void): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'bank-'));
  try {
    await serveCustomers(dir, transactions);
    const opening = performance.now();
    await using bank = await openBank(dir);
    say(`opened ${bank.head} batches in ${Math.round(performance.now() - opening)} ms`);
    const deciding = performance.now();
    await bank.transact((tx) => runCommand(tx, 'ada', { do: 'withdraw', cents: 200 }));
    say(`decided on the account of the first day in ${Math.round(performance.now() - deciding)} ms`);
    for (const line of await statement(bank, 'ada')) say(`ada: ${line}`);
  } finally {
    rmSync(dir, { recursive: true });
  }
}

async function serveCustomers(dir: string, transactions: number): Promise<void> {
  await using bank = await openBank(dir);
  await bank.transact((tx) => runCommand(tx, 'ada', { do: 'open', owner: 'Ada' }));
  await bank.transact((tx) => runCommand(tx, 'ada', { do: 'deposit', cents: 500 }));
  let customers = 0;
  const counter = async (): Promise<void> => {
    while (customers < transactions / VISITS) {
      const id = `customer-${++customers}`;
      await bank.transact((tx) => runCommand(tx, id, { do: 'open', owner: id }));
      for (let visit = 1; visit < VISITS; visit++)
        await bank.transact((tx) => runCommand(tx, id, { do: 'deposit', cents: 100 * visit }));
    }
  };
  await Promise.all(Array.from({ length: COUNTERS }, counter));
}

if (process.argv[1]?.endsWith('bank/years.ts') === true)
  await runYears(Number(process.argv[2] ?? 2_000_000), (line) => console.log(line));
