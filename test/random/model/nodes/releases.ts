// Five releases of a program. Each command that the model knows adds a row to `journal`, which gives their order.
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn, Rejection, sessionTables } from '../../../../src/entries/commands.js';
import { pipeline, scanBy } from '../../../../src/entries/folds.js';
import type { ClusterNode, Committed, NodeRunOptions } from '../../../../src/entries/fsm.js';
import {
  effects,
  event,
  projection,
  schedule,
  table,
  upgrade,
  type Transaction,
} from '../../../../src/entries/index.js';

/** `index` is that of the handler, or 0 for a transaction. `run` differs each time that a handler runs. */
const Line = z.object({ position: z.number(), id: z.string(), at: z.number(), index: z.number(), run: z.number() });
export type Line = z.infer<typeof Line>;

const Counter = z.object({ key: z.string(), n: z.number() });
const User = z.object({ id: z.string(), email: z.string() });
const Lease = z.object({ id: z.string(), until: z.number() });
const leasesOf = <L extends typeof Lease>(Row: L) => table(Row as typeof Lease, { primaryKey: 'id', expires: 'until' });
const events = { Rang: event(z.object({ id: z.string(), dueAt: z.number() }), { personal: [] }) };

const tables1 = {
  ...sessionTables(),
  journal: table(Line, { primaryKey: 'position' }),
  counters: table(Counter, { primaryKey: 'key' }),
  users: table(User, { primaryKey: 'id' }),
  leases: leasesOf(Lease.extend({ holder: z.string() })),
};

const tables2 = {
  ...tables1,
  counters: table(Counter.extend({ unit: z.string() }), { primaryKey: 'key' }),
  users: table(User, { primaryKey: 'id', indexes: { byEmail: { on: ['email'], unique: true } } }),
  leases: leasesOf(Lease),
};

const tables3 = { ...tables2, leases: leasesOf(Lease.extend({ holder: z.number().optional() })) };

const positions = table(z.object({ id: z.string(), position: z.number() }), { primaryKey: 'id' });
const tables4 = { ...tables3, positions };

/** The commands of its release continue this work, so the table lacks a line if an older release has written later. */
const listPositions = upgrade({
  name: 'list the positions',
  from: { journal: tables1.journal },
  to: { positions },
  portions: { of: 'journal', rows: 40 },
  run(_old, tx, lines) {
    for (const { id, position } of lines) tx.positions.put({ id, position });
  },
});

const sums = projection({
  name: 'sums',
  sources: { counters: tables2.counters },
  tables: { sums: table(Counter, { primaryKey: 'key' }) },
  from: 'rows',
  on: {
    changes: {
      counters(tx, { before, after }) {
        tx.sums.put({ key: 'all', n: (tx.sums.get('all')?.n ?? 0) + (after?.n ?? 0) - (before?.n ?? 0) });
      },
    },
  },
});

/** Counts the lines of the journal since its release has first led, or all of them after a rebuild. */
const recent = (version: number) =>
  pipeline({
    name: 'recent',
    version,
    sources: { journal: tables1.journal },
    tables: { recent: table(Counter.extend({ first: z.number() }), { primaryKey: 'key' }) },
    pipe: ({ changes, saved }) =>
      changes.pipe(
        scanBy(
          saved.recent,
          () => 'all',
          (row, { key }) => ({ key: 'all', first: row?.first ?? key, n: (row?.n ?? 0) + 1 }),
        ),
      ),
  });

export const AMOUNTS = { few: 1, some: 10, many: 100 };
export type Amount = keyof typeof AMOUNTS;

export interface Program {
  /** Whether the first two releases use Avro, too. */
  readonly hasAvro: boolean;
  readonly rebuild: 'blocking' | 'online';
  readonly subscriptions: readonly string[];
  readonly onRang: (id: string, earlyMs: number) => void | Promise<void>;
  /** Makes the handlers impure. */
  readonly countRun: () => number;
}

type Writing = Transaction<typeof tables4, typeof events>;

interface Addition {
  readonly id: string;
  readonly key: string;
  readonly amount: Amount;
}

function addLine(tx: Writing, release: number, line: Pick<Line, 'id' | 'index' | 'run'>): void {
  const { id, position } = tx.journal.insert({ position: tx.journal.size, at: tx.at, ...line });
  if (release >= 4) tx.positions.insert({ id, position });
}

/** Returns the new value of the counter. */
export function add(tx: Writing, release: number, { id, key, amount }: Addition, index = 0, run = 0): number {
  addLine(tx, release, { id, index, run });
  const n = (tx.counters.get(key)?.n ?? 0) + AMOUNTS[amount];
  return tx.counters.put({ key, n, ...(release > 1 && { unit: 'piece' }) } as never).n;
}

const tablesOf = (release: number) => [tables1, tables2, tables3, tables4][Math.min(release, 4) - 1] as typeof tables4;

function commandsOf(release: number, { countRun }: Program) {
  const command = commandOn(tablesOf(release), events);
  // Avro writes the position of a value, so the old release would take `many` for `few`.
  const amount = z.enum(release < 3 ? ['few', 'some'] : ['many', 'few', 'some']);
  const Timed = z.object({ id: z.string(), ms: z.number() });
  return {
    add: command(z.object({ id: z.string(), key: z.string(), amount }), (tx, input, { index }) =>
      add(tx, release, input, index, countRun()),
    ),
    ring: command(Timed, (tx, { id, ms }, { at, index }) => {
      addLine(tx, release, { id, index, run: countRun() });
      schedule(tx, 'Rang', { id, dueAt: at + ms }, { at: at + ms });
    }),
    lease: command(
      Timed,
      (tx, { id, ms }, { at }) => void tx.leases.put({ id, until: at + ms, ...(release === 1 && { holder: id }) }),
    ),
    peek: command(z.object({ key: z.string() }), (tx, { key }) => {
      throw new Rejection('Peeked', 'this command appends nothing', { value: tx.counters.get(key)?.n ?? 0 });
    }),
    secret: command(z.boolean(), (_tx, isAccepted) => {
      const secret = `secret result ${countRun()}.`;
      if (!isAccepted) throw new Rejection('Secret', 'this rejection has data', { secret });
      return { secret };
    }),
    register: command(User, (tx, user) => void tx.users.put(user)),
    unregister: command(z.string(), (tx, id) => void tx.users.delete(id)),
  };
}

type Tables = typeof tables4 & typeof sums.tables & ReturnType<typeof recent>['tables'];
/** A node of any of the releases, whose clients choose commands at random. */
export type AppNode = Omit<ClusterNode<Tables, Record<never, never>, typeof events>, 'run'> & {
  run(name: string, input: unknown, options?: NodeRunOptions): Promise<Committed<unknown>>;
};
export type View = ReturnType<AppNode['store']['now']>;

/**
 * The second migrates rows, drops a field and has a new unique index. The third has a changed input and projections,
 * and uses the name of that field again. The fourth has a data upgrade. The fifth rebuilds a projection.
 */
export function definitionsOf(release: number, program: Program): object {
  const effect = effects({
    name: 'bell',
    events,
    on: { Rang: ({ data }, { at }) => program.onRang(data.id, data.dueAt - at) },
  });
  const migrate = { counters: { 2: (counter: object) => ({ ...counter, unit: 'piece' }) } };
  return {
    release,
    environment: 'production',
    tables: tablesOf(release),
    events,
    commands: commandsOf(release, program),
    effects: [effect],
    subscriptions: program.subscriptions,
    ...(release >= 2 && { migrate }),
    ...(release === 2 && { drop: ['leases.holder'] }),
    ...(release >= 3 && { projections: [sums, recent(1)], skipBackfill: ['recent'] }),
    ...(release >= 4 && { upgrades: [listPositions] }),
    ...(release === 5 && { projections: [sums, recent(2)], skipBackfill: [], rebuild: program.rebuild }),
    ...((release >= 3 || program.hasAvro) && { codec: avro }),
  };
}
