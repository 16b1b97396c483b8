// A release with rows that expire, streams and folds.
import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import type { ClusterNode } from '../../../src/entries/fsm.js';
import { projection, table } from '../../../src/entries/index.js';
import { released } from './deploys.js';
import { testCluster } from './nodes.js';

const Amount = z.object({ id: z.string(), cents: z.number() });
const amounts = () => table(Amount, { primaryKey: 'id' });
const tables = {
  accounts: amounts(),
  holds: table(z.object({ id: z.string(), until: z.number() }), { primaryKey: 'id', expires: 'until' }),
};
const events = { Paid: Amount };
const derived = { totals: amounts(), peaks: amounts(), copies: amounts() };
const command = commandOn({ ...tables, ...derived }, events);

/** The sum of each account's payments, times `version`. @param onFold is called for each payment */
export const totals = (version = 1, onFold = (_cents: number): void => {}) =>
  projection({
    name: 'totals',
    version,
    events,
    tables: { totals: derived.totals },
    on: {
      Paid(tx, { data: { id, cents } }) {
        onFold(cents);
        tx.totals.put({ id, cents: (tx.totals.get(id)?.cents ?? 0) + version * cents });
      },
    },
  });

/** The highest value that each row of another projection has ever had. */
export const peaks = (source: 'totals' | 'copies' = 'totals') =>
  projection({
    name: 'peaks',
    from: 'log',
    sources: { [source]: derived[source] },
    tables: { peaks: derived.peaks },
    on: {
      changes: {
        [source](tx, { after }) {
          if (after !== undefined && after.cents > (tx.peaks.get(after.id)?.cents ?? 0)) tx.peaks.put(after);
        },
      },
    },
  });

/** From rows: the accounts, times `version`. */
export const copies = (version = 1) =>
  projection({
    name: 'copies',
    version,
    from: 'rows',
    sources: { accounts: tables.accounts },
    tables: { copies: derived.copies },
    on: {
      changes: {
        accounts: (tx, { key, after }) =>
          void (after ? tx.copies.put({ id: key, cents: version * after.cents }) : tx.copies.delete(key)),
      },
    },
  });

const commands = {
  set: command(Amount, (tx, account) => void tx.accounts.put(account), { allow: true }),
  pay: command(Amount, (tx, payment) => void tx.emit('Paid', payment, { stream: `account-${payment.id}` }), {
    allow: true,
  }),
  total: command(z.string(), (tx, id) => tx.totals.get(id)?.cents, { allow: true }),
};

export const ledger = { tables, events, commands, streamsAsState: ['account-'], projections: [totals()] };

export type LedgerNode = ClusterNode<typeof tables & typeof derived, typeof commands, typeof events>;

export const ada = (cents: number) => ({ id: 'ada', cents });

/** Three nodes with folders. */
export async function ledgerCluster(first: object = {}) {
  const test = testCluster({ hasFolders: true });
  const nodes = new Map<string, LedgerNode>();
  let options: object = { ...ledger, ...first };
  const all = () => [...nodes.values()];
  const leader = () => all().find((node) => node.status().leader === node.consensus.id)!;
  async function stop(id: string): Promise<void> {
    await nodes.get(id)?.close();
    nodes.delete(id);
  }
  async function restart(id: string, own: object = {}, consensus = test.cluster.member(id)): Promise<LedgerNode> {
    await stop(id);
    nodes.set(id, (await test.open(id, { ...options, ...own }, consensus)) as unknown as LedgerNode);
    return nodes.get(id)!;
  }
  for (const id of ['n1', 'n2', 'n3']) await restart(id);
  await Promise.all(all().map((node) => node.waitForRelease()));
  return {
    ...test,
    all,
    leader,
    stop,
    restart,
    follower: () => all().find((node) => node !== leader())!,
    /** Restarts the nodes one by one with the next release. */
    async deploy(changes: object): Promise<void> {
      options = { ...ledger, ...changes };
      for (const id of Array.from(nodes.keys())) await restart(id);
      await Promise.all(all().map(released));
    },
    /** The number of different states among the nodes. */
    async states(): Promise<number> {
      return new Set(await Promise.all(all().map((node) => node.read(() => node.stateHash())))).size;
    },
  };
}
