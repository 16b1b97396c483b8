import * as t from 'io-ts';
import { table } from 'memoir';
import { commandOn } from 'memoir/commands';

import { events } from './account.ts';
import { accounts, runCommand } from './bank.ts';

const Fee = t.readonly(t.strict({ no: t.Int, account: t.string, withdrawn: t.Int, cents: t.Int }));

/** The fees that the bank has earned. */
export const tables = { fees: table(Fee, { primaryKey: 'no' }) };

const command = commandOn({ ...tables, ...accounts.tables }, events).forUser<{ readonly id: string }>();
const forCustomers = { allow: true } as const;

/** What customers can do with their own accounts. */
export function commandsWith({ feePercent }: { readonly feePercent: number }) {
  return {
    open: command(
      t.Int,
      (tx, cents, { user }) => {
        runCommand(tx, user.id, { do: 'open', owner: user.id });
        runCommand(tx, user.id, { do: 'deposit', cents });
      },
      forCustomers,
    ),
    deposit: command(
      t.Int,
      (tx, cents, { user }) => void runCommand(tx, user.id, { do: 'deposit', cents }),
      forCustomers,
    ),
    withdraw: command(
      t.Int,
      (tx, withdrawn, { user }) => {
        const fee = Math.ceil((withdrawn * feePercent) / 100);
        runCommand(tx, user.id, { do: 'withdraw', cents: withdrawn + fee });
        tx.fees.insert({ no: tx.nextId('fees'), account: user.id, withdrawn, cents: fee });
      },
      forCustomers,
    ),
  };
}
