/**
 * An incident, from the alarm to the correction: a release has charged a fee of 10 % instead of 1 %.
 *
 * `node examples/bank/incident.ts` runs it.
 */
import type { Int } from 'io-ts';
import { createStore, recordedCommand, type ViewOf } from 'memoir';
import { replay } from 'memoir/replay';
import { serve, sessionTables } from 'memoir/server';

import { events } from './account.ts';
import { accounts, runCommand } from './bank.ts';
import { commandsWith, tables } from './counter.ts';

const right = commandsWith({ feePercent: 1 });
const wrong = commandsWith({ feePercent: 10 });

const createBank = () => createStore({ tables: { ...tables, ...sessionTables() }, events, projections: [accounts] });
type Bank = ReturnType<typeof createBank>;

/** Runs the demo; `say` receives each line of output. */
export async function runIncident(say: (line: string) => void): Promise<void> {
  using bank = createBank();
  await visit(bank, right, ['ada', 'open', 10_000], ['bob', 'open', 10_000], ['ada', 'withdraw', 1000]);
  await visit(bank, wrong, ['ada', 'withdraw', 2000], ['bob', 'deposit', 500], ['bob', 'withdraw', 3000]);
  say(`alarm: ${summary(bank.now())}`);

  // 1. Find the moment.
  const bad = bank.firstWhere(hasWrongFee)!;
  const { user } = recordedCommand(bank.batch(bad.offset))!;
  say(`the first wrong fee is in batch ${bad.offset}, a command of ${user.id}`);

  // 2. Go on from just before it, with the same commands and the right fee.
  using fork = await bank.fork({ at: bad.offset - 1 });
  const report = await replay(bank, { onto: fork, commands: right, listMax: Infinity });
  say(`${report.counts.different} of ${report.counts.replayed} commands differ with the right fee`);
  // A withdrawal that succeeds only in the replay was never paid out.
  if (report.differences.some(({ outcome }) => outcome !== undefined)) throw new Error('a person has to decide');

  // The bank stays open meanwhile.
  await visit(bank, right, ['ada', 'withdraw', 500]);

  // 3. Events are never changed, so the accounts get refunds.
  for (const change of report.rows) {
    if (change.table !== 'accounts' || change.kind !== 'update') continue;
    const cents = change.after.cents - change.before.cents;
    fork.transact((tx) => runCommand(tx, change.key, { do: 'deposit', cents }));
    say(`${change.key} gets ${cents} back`);
  }

  // 4. One transaction corrects the rows of the fees, and emits the refunds. They make up for the events with wrong
  // fees, which the projection of the accounts has folded.
  const meta = { reason: 'wrong fees' };
  const { offset } = await bank.merge(fork, { events: true, ignoreWarnings: ['projection'], meta });
  say(`corrected in batch ${offset}: ${summary(bank.now())}`);
}

function hasWrongFee(db: ViewOf<Bank>): boolean {
  return [...db.fees.scan()].some(({ cents, withdrawn }) => cents > Math.ceil(withdrawn / 100));
}

function summary(db: ViewOf<Bank>): string {
  const fees = Array.from(db.fees.scan(), ({ cents }) => cents);
  const balances = Array.from(db.accounts.scan(), ({ id, cents }) => `${id} ${cents}`);
  return `fees ${fees.join(', ')}; ${balances.join(', ')}`;
}

type Visit = readonly [customer: string, command: keyof typeof right, cents: number];

/** Runs the commands of customers in a release that records them. */
async function visit(bank: Bank, commands: typeof right, ...visits: readonly Visit[]): Promise<void> {
  const handler = serve(bank, { commands, record: true, authenticate: () => undefined });
  for (const [id, name, cents] of visits) await handler.run(name, cents as Int, { user: { id } });
  handler.close();
}

if (process.argv[1]?.endsWith('bank/incident.ts') === true) await runIncident((line) => console.log(line));
