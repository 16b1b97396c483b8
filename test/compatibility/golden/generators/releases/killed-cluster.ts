/** The program of the folders `killed-cluster-…`, and the record of what its clients were told. */
import * as t from 'io-ts';
import { projection, schedule, table } from 'memoir';
import { commandOn, Rejection, sessionTables } from 'memoir/commands';

/** Raft's log records the addresses, so they are fixed. Other tests take their ports from 10,000 upwards. */
export const ADDRESSES = { a: '127.0.0.1:9741', b: '127.0.0.1:9742', c: '127.0.0.1:9743' } as const;
export type MemberId = keyof typeof ADDRESSES;
export const MEMBERS = Object.keys(ADDRESSES) as readonly MemberId[];

const Named = t.strict({ id: t.string });
const Counted = t.strict({ id: t.string, count: t.number });
const events = { Added: Named, Undone: Named, Due: Named };
// A job counts how often its command has run, so a repetition shows.
const Job = t.strict({ id: t.string, runs: t.number, number: t.number, at: t.number });
const tables = { ...sessionTables(), jobs: table(Job, { primaryKey: 'id' }) };
const command = commandOn(tables, events);

const fired = projection({
  name: 'fired',
  events,
  tables: { fired: table(Counted, { primaryKey: 'id' }) },
  on: { Due: (tx, { data: { id } }) => void tx.fired.put({ id, count: (tx.fired.get(id)?.count ?? 0) + 1 }) },
});

export const firstRelease = {
  release: 1,
  tables,
  events,
  projections: [fired],
  subscriptions: ['broker'],
  commands: {
    add: command(t.string, (tx, id) => {
      tx.emit('Added', { id });
      return tx.jobs.put({ id, runs: (tx.jobs.get(id)?.runs ?? 0) + 1, number: tx.nextId('jobs'), at: tx.at });
    }),
    remind: command(t.strict({ id: t.string, afterMs: t.number }), (tx, { id, afterMs }) => {
      schedule(tx, 'Due', { id }, { at: tx.at + afterMs, key: id });
    }),
    expectAbsent: command(t.string, (tx, id) => {
      if (tx.jobs.has(id)) throw new Rejection('Taken', `${id} exists`);
    }),
  },
} as const;

/** The release that was active at the kill. It adds an index. For 0.13, it also had `previous: firstRelease`. */
export const secondRelease = {
  ...firstRelease,
  release: 2,
  tables: { ...tables, jobs: table(Job, { primaryKey: 'id', indexes: { byNumber: ['number'] } }) },
} as const;

/** The answer to an `add`. */
export interface Acknowledged {
  readonly value: t.TypeOf<typeof Job>;
  readonly index: number;
  readonly offset: number;
  /** The `id` of the call, if it had one. */
  readonly callId?: string;
}

/** The file `recorded.json`. */
export interface Recorded {
  readonly lineage: string;
  readonly clusterId: string;
  readonly leader: MemberId;
  readonly acknowledged: readonly Acknowledged[];
  /** The jobs whose `add` was sent, but not answered before the kill. */
  readonly unanswered: readonly string[];
  /** The job whose `add` was acknowledged, and then reverted by the write set with this offset. */
  readonly undone: { readonly id: string; readonly offset: number };
  /** The id of a call of `expectAbsent`, which was rejected while the undone job existed. */
  readonly rejectedCallId: string;
  /** The keys of timers that had fired, that became due only after the kill, and that wait for a century. */
  readonly timers: Readonly<Record<'fired' | 'dueAfterKill' | 'waiting', readonly string[]>>;
  /** The last batch that the subscription `broker` has acknowledged. */
  readonly brokerOffset: number;
}
