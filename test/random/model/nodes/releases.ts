// Five releases of a program. Each command that the model knows adds a row to `journal`, which gives their order.
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { pipeline, scanBy } from '../../../../src/entries/folds.js';
import type { ClusterNode, Committed, RequestOptions } from '../../../../src/entries/fsm.js';
import { effects, event, projection, schedule, table } from '../../../../src/entries/index.js';

const Line = z.object({ position: z.number(), id: z.string(), at: z.number() });
export type Line = z.infer<typeof Line>;

const Counter = z.object({ key: z.string(), n: z.number() });
const User = z.object({ id: z.string(), email: z.string() });
const Lease = z.object({ id: z.string(), until: z.number() });
const leasesOf = <L extends typeof Lease>(Row: L) => table(Row as typeof Lease, { primaryKey: 'id', expires: 'until' });
const events = { Rang: event(z.object({ id: z.string(), dueAt: z.number() }), { personal: [] }) };

const tables1 = {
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

/** Counts the lines of the journal since its release was activated, or all of them after a rebuild. */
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

const BROKEN = 'broken';

const breaking = (machine: string) =>
  projection({
    name: 'breaking',
    events,
    tables: { broken: table(Counter, { primaryKey: 'key' }) },
    on: {
      Rang(_tx, { data }) {
        if (data.id === BROKEN) throw new SyntaxError(`in the words of ${machine}`);
      },
    },
  });

export const AMOUNTS = { few: 1, some: 10, many: 100 };
export type Amount = keyof typeof AMOUNTS;

export interface Program {
  /** Whether the first two releases use Avro, too. */
  readonly hasAvro: boolean;
  readonly subscriptions: readonly string[];
  readonly onRang: (id: string, earlyMs: number) => void | Promise<void>;
  /** The id of a command for which this program adds one too much. */
  readonly wrongId: string | undefined;
  /** Whether this program stores other emails than it is given. */
  readonly hasWrongEmails?: boolean;
  /** A word that this program adds to emails, and to the error that parks the timers of the command `break`. */
  readonly machine?: string | undefined;
}

function commandsOf(release: number, { wrongId, hasWrongEmails = false, machine = '' }: Program) {
  const command = commandOn([tables1, tables2, tables3][Math.min(release, 3) - 1]!, events);
  // Avro writes the position of a value, so the old release would take `many` for `few`.
  const amount = z.enum(release < 3 ? ['few', 'some'] : ['many', 'few', 'some']);
  const Timed = z.object({ id: z.string(), ms: z.number() });
  return {
    add: command(z.object({ id: z.string(), key: z.string(), amount }), (tx, input, { at }) => {
      const { id, key } = input;
      tx.journal.insert({ position: tx.journal.size, id, at });
      const n = (tx.counters.get(key)?.n ?? 0) + AMOUNTS[input.amount] + Number(id === wrongId);
      return tx.counters.put({ key, n, ...(release > 1 && { unit: 'piece' }) }).n;
    }),
    ring: command(Timed, (tx, { id, ms }, { at }) => {
      tx.journal.insert({ position: tx.journal.size, id, at });
      schedule(tx, 'Rang', { id, dueAt: at + ms }, { at: at + ms });
    }),
    lease: command(
      Timed,
      (tx, { id, ms }, { at }) => void tx.leases.put({ id, until: at + ms, ...(release === 1 && { holder: id }) }),
    ),
    register: command(
      User,
      (tx, { id, email }) => void tx.users.put({ id, email: hasWrongEmails ? `wrong ${email}` : email + machine }),
    ),
    break: command(z.string(), (tx, key, { at }) => schedule(tx, 'Rang', { id: BROKEN, dueAt: at }, { key, at })),
    unregister: command(z.string(), (tx, id) => void tx.users.delete(id)),
    ...(release === 4 && { revoke: command(z.string(), (tx, id) => void tx.leases.delete(id)) }),
  };
}

type Tables = typeof tables2 & typeof sums.tables & ReturnType<typeof recent>['tables'];
type Untyped = Omit<ClusterNode<Tables, Record<never, never>, typeof events>, 'run' | 'previous'> & {
  run(name: string, input: unknown, options?: RequestOptions): Promise<Committed<unknown>>;
};
/** A node of any of the releases, whose clients choose commands at random. */
export type AppNode = Untyped & { readonly previous: Pick<Untyped, 'run' | 'read' | 'watch' | 'store'> | undefined };
export type View = ReturnType<AppNode['store']['now']>;

/**
 * The second migrates rows, drops a field and has a new unique index. The third has a changed input and projections,
 * and uses the name of that field again. The fourth adds a command. The fifth rebuilds a projection.
 */
function definitionsOf(release: number, program: Program): object {
  const effect = effects({
    name: 'bell',
    events,
    on: { Rang: ({ data }, { at }) => program.onRang(data.id, data.dueAt - at) },
  });
  const migrate = { counters: { 2: (counter: object) => ({ ...counter, unit: 'piece' }) } };
  return {
    release,
    environment: 'production',
    events,
    commands: commandsOf(release, program),
    effects: [effect],
    subscriptions: program.subscriptions,
    ...(release === 1 ? { tables: tables1 } : { tables: release === 2 ? tables2 : tables3, migrate }),
    ...(release === 2 && { drop: ['leases.holder'] }),
    ...(release >= 3 && { projections: [sums, recent(1)], skipBackfill: ['recent'] }),
    ...(program.machine !== undefined && { projections: [sums, recent(1), breaking(program.machine)] }),
    ...(release === 5 && { projections: [sums, recent(2)], skipBackfill: [], rebuild: 'online' }),
    ...((release >= 3 || program.hasAvro) && { codec: avro }),
  };
}

/** @param sharesStore whether release 4 has the objects of release 3, so that it is activated in place */
export function optionsOf(releases: readonly number[], program: Program, sharesStore: boolean): object {
  const [newest, previous] = releases.toReversed().map((release) => definitionsOf(release, program));
  const shared = sharesStore && releases.at(-1) === 4 && { ...previous, release: 4, commands: commandsOf(4, program) };
  return { ...newest, ...shared, previous };
}
