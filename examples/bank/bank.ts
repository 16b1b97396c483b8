import * as t from 'io-ts';
import {
  createStore,
  decideOn,
  projection,
  table,
  type Fold,
  type ReadableStore,
  type Tables,
  type Transaction,
} from 'memoir';

import { account, events, type Account, type Command, type Happened } from './account.ts';

/** The current state of an account, for queries. */
const Summary = t.readonly(t.strict({ id: t.string, owner: t.string, cents: t.Int, isOpen: t.boolean }));

const tables = {
  accounts: table(Summary, { primaryKey: 'id', indexes: { byOwner: ['owner', 'id'], byCents: ['cents'] } }),
};

/** A projection of each account's state, updated in the transaction that emits its events. */
export const accounts = projection({
  name: 'accounts',
  events,
  tables,
  on: {
    Opened: update,
    Deposited: update,
    Withdrawn: update,
    TransferredOut: update,
    TransferredIn: update,
    Closed: update,
  },
});

type Event = Happened & { readonly stream: string | undefined };

function update(tx: Fold<typeof tables, Readonly<Record<never, never>>>, event: Event): void {
  const id = event.stream!.slice('account-'.length);
  const row = tx.accounts.get(id);
  const state = account.evolve(row === undefined ? account.initialState() : stateOf(row), event);
  const { owner, cents } = { owner: row?.owner ?? '', cents: 0, ...state };
  tx.accounts.put({ id, owner, cents, isOpen: state.status === 'open' });
}

/** Creates an empty bank. It stores only events, and a projection of them. */
export function createBank() {
  return createStore({ tables: {}, events, projections: [accounts] });
}
export type Bank = ReturnType<typeof createBank>;

type Tx = Transaction<typeof accounts.tables, typeof events>;

/** The name of an account's stream. */
export const streamOf = (id: string): string => `account-${id}`;

/** Runs a command on an account. Its state is folded from its stream, however old the events are. */
export function runCommand(tx: Tx, id: string, command: Command): Account {
  return decideOn(tx, streamOf(id), account, command).state;
}

/** Transfers money between two accounts, atomically. */
export function transfer(tx: Tx, from: string, to: string, cents: number): string {
  const name = `transfer-${tx.nextId('transfers')}`;
  runCommand(tx, from, { do: 'send', transfer: name, to, cents });
  runCommand(tx, to, { do: 'receive', transfer: name, from, cents });
  return name;
}

function stateOf({ owner, cents, isOpen }: t.TypeOf<typeof Summary>): Account {
  return isOpen ? { status: 'open', owner, cents } : { status: 'closed' };
}

/** All movements of an account, oldest first, with the balance and the batch of each. */
export function statement(
  bank: Pick<ReadableStore<Tables, typeof events>, 'stream'>,
  id: string,
): Promise<readonly string[]> {
  let cents = 0;
  return Array.fromAsync(bank.stream(streamOf(id)).read(), (event) => {
    const sum: number = 'cents' in event.data ? event.data.cents : 0;
    cents += event.type === 'Deposited' || event.type === 'TransferredIn' ? sum : -sum;
    return `batch ${event.offset} ${event.type} ${sum} → ${cents}`;
  });
}
