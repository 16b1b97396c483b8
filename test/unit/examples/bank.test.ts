import { describe, expect, it } from 'vitest';

import { account, Rejection } from '../../../examples/bank/account.js';
import { createBank, runCommand, transfer } from '../../../examples/bank/bank.js';
import { runIncident } from '../../../examples/bank/incident.js';
import { runDemo } from '../../../examples/bank/main.js';
import { runYears } from '../../../examples/bank/years.js';
import { specificationOf } from '../../../src/entries/testing.js';

describe('an account', () => {
  const given = specificationOf(account);
  const opened = { type: 'Opened', data: { owner: 'Ada' } } as const;
  const deposited = (cents: number) => ({ type: 'Deposited', data: { cents } }) as const;

  it('accepts or rejects each command depending on its state', () => {
    given([]).when({ do: 'open', owner: 'Ada' }).then(opened);
    given([opened]).when({ do: 'open', owner: 'Ada' }).thenThrows('already exists');
    given([opened]).when({ do: 'deposit', cents: 5 }).then(deposited(5)).thenState({
      status: 'open',
      owner: 'Ada',
      cents: 5,
    });
    given([opened, deposited(5)])
      .when({ do: 'withdraw', cents: 6 })
      .thenThrows('the balance is 5');
    given([opened])
      .when({ do: 'deposit', cents: 0 })
      .thenThrows((error) => error instanceof Rejection);
    given([]).when({ do: 'deposit', cents: 5 }).thenThrows('does not exist');
    given([opened, deposited(5)])
      .when({ do: 'close' })
      .thenThrows('must be 0, but is 5');
    given([opened]).when({ do: 'close' }).then({ type: 'Closed', data: {} });
  });
});

describe('a bank', () => {
  it('has the same sum of balances after any transfers, and no negative balance', () => {
    const bank = createBank();
    const ids = ['a', 'b', 'c'];
    for (const id of ids) {
      bank.transact((tx) => {
        runCommand(tx, id, { do: 'open', owner: id });
        runCommand(tx, id, { do: 'deposit', cents: 100 });
      });
    }
    let rejected = 0;
    for (let i = 0; i < 60; i++) {
      const [from, to] = [ids[i % 3]!, ids[(i * 7) % 3]!];
      try {
        bank.transact((tx) => transfer(tx, from, to, (i * 37) % 90));
      } catch (error) {
        if (!(error instanceof Rejection)) throw error;
        rejected++;
      }
      const rows = [...bank.now().accounts.scan()];
      expect(rows.reduce((sum, { cents }) => sum + cents, 0)).toBe(300);
      expect(rows.every(({ cents }) => cents >= 0)).toBe(true);
    }
    expect(rejected).toBeGreaterThan(0);
    for (const { id, cents } of bank.now().accounts.scan()) {
      const stream = bank.stream(`account-${id}`);
      const state = [...stream.read()].reduce(account.evolve, account.initialState());
      expect(state).toMatchObject({ status: 'open', cents });
    }
    bank.check();
  });

  it('accepts a withdrawal from its oldest account after many transactions and a restart', async () => {
    const lines: string[] = [];
    await runYears(3000, (line) => lines.push(line));
    expect(lines.slice(-3)).toEqual([
      'ada: batch 1 Opened 0 → 0',
      'ada: batch 2 Deposited 500 → 500',
      'ada: batch 3003 Withdrawn 200 → 300',
    ]);
  });

  it('corrects wrong fees, and keeps what customers have done since', async () => {
    const lines: string[] = [];
    await runIncident((line) => lines.push(line));
    expect(lines).toEqual([
      'alarm: fees 10, 200, 300; ada 6790, bob 7200',
      'the first wrong fee is in batch 4, a command of ada',
      '2 of 3 commands differ with the right fee',
      'ada gets 180 back',
      'bob gets 270 back',
      'corrected in batch 8: fees 10, 20, 30, 5; ada 6465, bob 7470',
    ]);
  });

  it('prints this output in the demo', async () => {
    const lines: string[] = [];
    await runDemo((line) => lines.push(line));
    expect(lines).toEqual([
      '',
      'ada 0',
      'ada 0, bob 0',
      'ada 500, bob 0',
      'ada 300, bob 200',
      '200 from ada to bob: done',
      '900 from ada to bob: rejected, the balance is 300, less than 900',
      '100 from ada to eve: rejected, the account is closed or does not exist',
      'close bob: rejected, the balance must be 0, but is 200',
      'ada 300, bob 50',
      'approved too late: Conflict on account-bob',
      'bob: batch 2 Opened 0 → 0',
      'bob: batch 4 TransferredIn 200 → 200',
      'bob: batch 5 Withdrawn 150 → 50',
    ]);
  });
});
