import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createFsm, type Answer, type Entry, type StateMachine } from '../../../src/entries/fsm.js';
import { decideOn, decider, table, type FactOf } from '../../../src/entries/index.js';
import { concat } from '../async/async-iterables.js';

// Accounts as event streams, in a state machine.

export const tables = { accounts: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) };
export const events = { Paid: t.strict({ note: t.string, cents: t.number }) };

export const account = decider({
  initialState: () => 0,
  evolve: (sum: number, { data }: FactOf<typeof events>) => sum + data.cents,
  decide: (cents: number, sum): FactOf<typeof events> => {
    if (sum + cents < 0) throw new Rejection('Overdrawn', `the account has ${sum} cents`);
    return { type: 'Paid', data: { note: 'paid', cents } };
  },
});

const command = commandOn(tables, events);
const Account = t.strict({ id: t.string });

export const commands = {
  pay: command(t.strict({ id: t.string, cents: t.number }), (tx, { id, cents }) => {
    const { state } = decideOn(tx, id, account, cents);
    return tx.accounts.put({ id, cents: state }).cents;
  }),
  /** As text, so that the order of fields counts. */
  statement: command(Account, (tx, { id }) => {
    try {
      return JSON.stringify([...tx.stream(id).read()]);
    } catch (error) {
      return String(error);
    }
  }),
  last: command(Account, (tx, { id }) => [...tx.stream(id).read({ reverse: true, limit: 1 })][0]?.data.cents),
  floor: command(Account, (tx, { id }) => tx.stream(id).floor),
  truncate: command(t.strict({ id: t.string, before: t.number }), (tx, { id, before }) =>
    tx.stream(id).truncate(before),
  ),
  close: command(Account, (tx, { id }) => tx.stream(id).delete()),
};

export const payingMachine = (options = {}) => createFsm({ tables, events, commands, lineage: 'bank', ...options });

/** A machine with any tables and commands. */
interface AnyFsm extends Pick<StateMachine, 'appliedIndex' | 'snapshot' | 'restore' | 'stateHash'> {
  apply(entry: Entry): Answer<unknown>;
  encode(name: never, input: never, options: { at: number }): Uint8Array;
  setupEntries(options: { at: number }): Iterable<Uint8Array>;
}

/** Applies the next entry on each node, and returns their answers. */
export function applyOn(nodes: readonly AnyFsm[], data: Uint8Array) {
  const index = nodes[0]!.appliedIndex + 1;
  return nodes.map((node) => node.apply({ index, term: 1, data }));
}

/** Proposes a command on the first node. */
export const propose = (nodes: readonly AnyFsm[], name: string, input: unknown) =>
  applyOn(nodes, nodes[0]!.encode(name as never, input as never, { at: 1000 }));

/** Proposes the setup entries of the first node, and returns their number. */
export function setUp(nodes: readonly AnyFsm[]): number {
  let count = 0;
  for (const data of nodes[0]!.setupEntries({ at: 1000 })) {
    for (const answer of applyOn(nodes, data))
      if (answer.status !== 'accepted') throw new Error(JSON.stringify(answer));
    count++;
  }
  return count;
}

export const snapshotOf = (node: AnyFsm) => concat(node.snapshot().persist());

/** Restores a node from another, and returns it. */
export async function restoredFrom<F extends AnyFsm>(source: AnyFsm, node: F): Promise<F> {
  await node.restore(await snapshotOf(source));
  return node;
}
