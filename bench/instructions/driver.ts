// Runs one kind of small transaction on a store in memory. Its arguments are the kind, how often to run it to warm
// up, and how often to run it while Callgrind counts.
import { execFileSync } from 'node:child_process';

import * as t from 'io-ts';
import { createStore, decideOn, decider, projection, table } from 'memoir';
import * as z from 'zod';

import type { Kind } from './kinds.js';

const ROWS = 1000;
const names = Array.from({ length: ROWS }, (_, i) => `user-${i}`);
const idOf = (i: number): number => (i * 7919) % ROWS;

/** The real clock would make the counts differ between runs. */
const clock = (): number => 1;

interface Task {
  id: number;
  title: string;
  owner: string;
  isDone: boolean;
  edits: number;
}

const ZodTask = z.object({
  id: z.int(),
  title: z.string().max(80),
  owner: z.string(),
  isDone: z.boolean(),
  edits: z.int(),
});
const IoTask = t.strict({ id: t.number, title: t.string, owner: t.string, isDone: t.boolean, edits: t.number });
const taskOf = (id: number): Task => ({
  id,
  title: 'a title of a task',
  owner: names[id % 100]!,
  isDone: false,
  edits: 0,
});

function withTasks(library: 'zod' | 'io-ts') {
  const options = { primaryKey: 'id', indexes: { byOwner: ['owner'] } } as const;
  const tasks = library === 'zod' ? table(ZodTask, options) : (table(IoTask, options) as never);
  const store = createStore({ tables: { tasks }, clock });
  store.transact((tx) => names.forEach((_, id) => tx.tasks.insert(taskOf(id))));
  return store;
}

function updates(library: 'zod' | 'io-ts') {
  const store = withTasks(library);
  return (i: number) => store.transact((tx) => void tx.tasks.update(idOf(i), { edits: i + 1 }));
}

const Paid = z.object({ user: z.string(), cents: z.int() });
const events = { Paid };
interface Payment {
  readonly type: 'Paid';
  readonly data: z.infer<typeof Paid>;
}
const paymentOf = (i: number) => ({ user: names[idOf(i)]!, cents: 1 + (i % 97) });

/** Each function creates its store, and returns the function that commits the transaction with a number. */
const STARTS: Record<Kind, () => (i: number) => unknown> = {
  insert() {
    const store = withTasks('zod');
    return (i) => store.transact((tx) => void tx.tasks.insert(taskOf(ROWS + i)));
  },
  update: () => updates('zod'),
  'update with io-ts': () => updates('io-ts'),
  decider() {
    const store = createStore({ events, clock });
    const account = decider({
      initialState: () => ({ cents: 0 }),
      evolve: (state, { data }: Payment) => ({ cents: state.cents + data.cents }),
      decide: (data: Payment['data']): Payment => ({ type: 'Paid', data }),
    });
    return (i) => store.transact((tx) => void decideOn(tx, names[idOf(i)]!, account, paymentOf(i)));
  },
  fold() {
    const totals = projection({
      name: 'totals',
      events,
      tables: { totals: table(Paid, { primaryKey: 'user' }) },
      on: {
        Paid: (tx, { data: { user, cents } }) =>
          void tx.totals.put({ user, cents: cents + (tx.totals.get(user)?.cents ?? 0) }),
      },
    });
    const store = createStore({ events, projections: [totals], clock });
    return (i) => store.transact((tx) => void tx.emit('Paid', paymentOf(i)));
  },
};

const commit = STARTS[process.argv[2] as Kind]();
const [warmUp, counted] = process.argv.slice(3).map(Number) as [number, number];

function commitAll(from: number, to: number): void {
  for (let i = from; i < to; i++) commit(i);
}

commitAll(0, warmUp);
// See "Callgrind Monitor Commands" in Valgrind's manual.
execFileSync('vgdb', [`--pid=${process.pid}`, 'instrumentation', 'on'], { stdio: 'ignore' });
commitAll(warmUp, warmUp + counted);
process.exit(0);
