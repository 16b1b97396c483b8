/**
 * A bank whose accounts are streams of events. A pure function decides, from past events, which commands are allowed.
 *
 * `node examples/bank/main.ts` runs it.
 */
import { MemoirError } from 'memoir';

import { createBank, runCommand, statement, streamOf, transfer, type Bank } from './bank.ts';

/** Runs the demo; `say` receives each line of output. */
export async function runDemo(say: (line: string) => void): Promise<Bank> {
  const bank = createBank();
  const attempt = (what: string, action: () => unknown): void => {
    try {
      action();
      say(`${what}: done`);
    } catch (error) {
      say(`${what}: rejected, ${(error as Error).message}`);
    }
  };

  bank.live((db) => [...db.accounts.scan()].map(({ id, cents }) => `${id} ${cents}`).join(', ')).subscribe(say);
  bank.transact((tx) => runCommand(tx, 'ada', { do: 'open', owner: 'Ada' }));
  bank.transact((tx) => runCommand(tx, 'bob', { do: 'open', owner: 'Bob' }));
  bank.transact((tx) => runCommand(tx, 'ada', { do: 'deposit', cents: 500 }), { id: 'request 1' });
  // A client that got no answer repeats the transaction. The money is paid in only once.
  bank.transact((tx) => runCommand(tx, 'ada', { do: 'deposit', cents: 500 }), { id: 'request 1' });

  attempt('200 from ada to bob', () => bank.transact((tx) => transfer(tx, 'ada', 'bob', 200)));
  attempt('900 from ada to bob', () => bank.transact((tx) => transfer(tx, 'ada', 'bob', 900)));
  // The second half fails, so the first is rolled back, too.
  attempt('100 from ada to eve', () => bank.transact((tx) => transfer(tx, 'ada', 'eve', 100)));
  attempt('close bob', () => bank.transact((tx) => runCommand(tx, 'bob', { do: 'close' })));

  // A decision outside the transaction depends on what was read, so the transaction must fail if that has changed.
  const head = bank.stream(streamOf('bob')).head;
  const approved = Promise.resolve(true);
  bank.transact((tx) => runCommand(tx, 'bob', { do: 'withdraw', cents: 150 }));
  if (await approved) {
    const expect = { stream: streamOf('bob'), is: head };
    try {
      bank.transact((tx) => runCommand(tx, 'bob', { do: 'withdraw', cents: 50 }), { expect });
    } catch (error) {
      if (error instanceof MemoirError) say(`approved too late: ${error.code} on ${String(error.stream)}`);
    }
  }
  for (const line of await statement(bank, 'bob')) say(`bob: ${line}`);
  return bank;
}

if (typeof process !== 'undefined' && process.argv[1]?.endsWith('bank/main.ts') === true)
  await runDemo((line) => console.log(line));
