/**
 * A task server, without the network. Definitions list the states of a task and the moves between them, and each
 * instance of a task follows its definition. The example shows how to structure a program that uses memoir:
 *
 * - commands are functions of a transaction, which is rolled back if they throw
 * - queries are functions of a view, and work on present and past states, as live queries, and inside a transaction
 * - history, audit and notifications need no code of their own, because they come from the log
 *
 * `node examples/task-server.ts` runs the demo at the end.
 */
import * as t from 'io-ts';
import { createStore, date, type RowOf, type Store, table, type Transaction, type View } from 'memoir';
import { mergeMap, type Observable } from 'rxjs';

/** A kind of task. `moves` lists the possible next states of each state; a final state has none. */
const Definition = t.readonly(
  t.strict({ name: t.string, initial: t.string, moves: t.readonly(t.record(t.string, t.readonlyArray(t.string))) }),
);

/** A task, with its state and the time since when it has that state. */
const Instance = t.readonly(
  t.strict({
    id: t.string,
    definition: t.string,
    title: t.string,
    assignee: t.union([t.string, t.null]),
    state: t.string,
    since: date,
  }),
);

export const tables = {
  definitions: table(Definition, { primaryKey: 'name' }),
  instances: table(Instance, {
    primaryKey: 'id',
    indexes: {
      // Serves all prefixes: tasks of a definition, those in a state, and these in the order in which they entered it.
      byState: ['definition', 'state', 'since'],
      byAssignee: { on: ['assignee'], sparse: 'null' },
    },
  }),
};

export type Definition = RowOf<typeof tables.definitions>;
export type Instance = RowOf<typeof tables.instances>;
export type TaskStore = Store<typeof tables>;
type Db = View<typeof tables>;
type Tx = Transaction<typeof tables>;

/** Creates an empty store. Tests pass a clock, to get the same history every time. */
export function createTaskStore(clock?: () => number): TaskStore {
  return createStore({ tables, ...(clock && { clock }) });
}

/** Thrown for a move that the definition does not allow. The message lists the allowed ones. */
export class IllegalMove extends Error {
  override readonly name = 'IllegalMove';
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly legal: readonly string[];

  constructor(id: string, from: string, to: string, legal: readonly string[]) {
    const moves = legal.length === 0 ? 'none, as the state is final' : legal.join(', ');
    super(`${id} cannot move from ${from} to ${to}; allowed: ${moves}`);
    this.id = id;
    this.from = from;
    this.to = to;
    this.legal = legal;
  }
}

/** Thrown for a definition whose states are inconsistent, or do not fit existing instances. */
export class BadDefinition extends Error {
  override readonly name = 'BadDefinition';
}

// Commands: functions of a transaction.

/** Adds or replaces a definition. Every state must be defined, and no instance may be in a removed state. */
export function define(tx: Tx, definition: Definition): void {
  const { name, initial, moves } = definition;
  for (const state of [initial, ...Object.values(moves).flat()]) {
    if (!Object.hasOwn(moves, state)) throw new BadDefinition(`the state ${state} of ${name} must be a key of moves`);
  }
  for (const state of Object.keys(tx.definitions.get(name)?.moves ?? {})) {
    const instance = tx.instances.first('byState', { prefix: [name, state] });
    if (instance !== undefined && !Object.hasOwn(moves, state))
      throw new BadDefinition(`${name} must keep the state ${state}, which ${instance.id} has`);
  }
  tx.definitions.put(definition);
}

/** Creates an instance in its initial state. The number in its id comes from a sequence without gaps. */
export function start(tx: Tx, definition: string, title: string): Instance {
  const { initial } = tx.definitions.getOrThrow(definition);
  const id = `${definition}-${tx.nextId(definition)}`;
  return tx.instances.insert({ id, definition, title, assignee: null, state: initial, since: new Date(tx.at) });
}

/** Moves an instance to another state. @throws `IllegalMove` */
export function move(tx: Tx, id: string, to: string): Instance {
  const { state } = tx.instances.getOrThrow(id);
  const legal = movesOf(id)(tx);
  if (!legal.includes(to)) throw new IllegalMove(id, state, to, legal);
  return tx.instances.update(id, { state: to, since: new Date(tx.at) });
}

/** Assigns an instance to a person, or to nobody. */
export function assign(tx: Tx, id: string, assignee: string | null): Instance {
  return tx.instances.update(id, { assignee });
}

// Queries: functions of a view or of a transaction.

type Reads = Pick<Db, 'definitions' | 'instances'>;

/** The states that an instance may move to. */
export const movesOf =
  (id: string) =>
  ({ definitions, instances }: Reads): readonly string[] => {
    const { definition, state } = instances.getOrThrow(id);
    return definitions.getOrThrow(definition).moves[state] ?? [];
  };

/** The instances in a state, starting with the one that has been in it the longest. */
export const inState =
  (definition: string, state: string) =>
  ({ instances }: Reads): readonly Instance[] => [...instances.scan('byState', { prefix: [definition, state] })];

/** The instances assigned to a person. */
export const assignedTo =
  (assignee: string) =>
  ({ instances }: Reads): readonly Instance[] => [...instances.scan('byAssignee', { prefix: [assignee] })];

/** The number of instances in each state of a definition. */
export const board =
  (definition: string) =>
  ({ definitions, instances }: Reads): Readonly<Record<string, number>> => {
    const states = Object.keys(definitions.getOrThrow(definition).moves);
    return Object.fromEntries(
      states.map((state) => [state, instances.count('byState', { prefix: [definition, state] })]),
    );
  };

// Queries of the log.

/** A state change of an instance. */
export interface Step {
  readonly offset: number;
  readonly id: string;
  readonly from: string | undefined;
  readonly to: string;
  readonly by: string | undefined;
  readonly at: Date;
}

/** All steps of an instance: each state, its time, and who caused it. */
export function stepsOf(store: TaskStore, id: string): readonly Step[] {
  return store
    .history('instances', id)
    .flatMap(({ offset, at, meta, before, after }) => stepOf({ offset, at, meta }, before, after));
}

/**
 * The steps of all instances from an offset on: past ones first, then new ones. To resume, pass the last offset + 1.
 */
export function steps(store: TaskStore, from = 1): Observable<Step> {
  return store
    .changes({ from, tables: ['instances'] })
    .pipe(mergeMap((batch) => batch.changes.flatMap(({ before, after }) => stepOf(batch, before, after))));
}

type When = { readonly offset: number; readonly at: number; readonly meta: { readonly actor?: string } };

/** Converts a change to a step; undefined if the state is unchanged, as in an assignment. */
function stepOf({ offset, at, meta }: When, before: Instance | undefined, after: Instance | undefined): Step[] {
  if (after === undefined || before?.state === after.state) return [];
  return [{ offset, id: after.id, from: before?.state, to: after.state, by: meta.actor, at: new Date(at) }];
}

// The demo.

const parcel: Definition = {
  name: 'parcel',
  initial: 'packed',
  moves: { packed: ['sent', 'cancelled'], sent: ['delivered', 'lost'], lost: ['sent'], delivered: [], cancelled: [] },
};

/** Runs the demo; `say` receives each line of output. */
export function runDemo(say: (line: string) => void): TaskStore {
  let now = Date.UTC(2026, 0, 5, 9);
  const store = createTaskStore(() => now);
  const by = (actor: string, id?: string) => ({ meta: { actor }, ...(id !== undefined && { id }) });
  const minutes = (count: number): void => void (now += count * 60_000);
  const attempt = (run: () => unknown): void => {
    try {
      run();
    } catch (error) {
      say(`rejected: ${(error as Error).message}`);
    }
  };

  store.transact((tx) => define(tx, parcel), by('ada'));
  store.transact((tx) => ['a book', 'a lamp'].map((title) => start(tx, 'parcel', title)), by('ada'));

  store.live(board('parcel')).subscribe((counts) => say(`board: ${JSON.stringify(counts)}`));
  steps(store, store.head + 1).subscribe(({ id, from, to, by: actor }) =>
    say(`step: ${id} ${from} → ${to} by ${actor}`),
  );

  minutes(5);
  store.transact((tx) => move(tx, 'parcel-1', 'sent'), by('bob', 'request-17'));
  minutes(5);
  attempt(() => store.transact((tx) => move(tx, 'parcel-1', 'packed'), by('bob')));
  attempt(() => store.transact((tx) => define(tx, { ...parcel, moves: { packed: [] } }), by('ada')));

  // A client that got no answer repeats the transaction, and gets the batch of the first attempt.
  const repeat = store.transact((tx) => move(tx, 'parcel-1', 'sent'), by('bob', 'request-17'));
  say(`request-17 again: batch ${repeat.offset}, repeated: ${repeat.repeated === true}`);

  // The second move is illegal, so the first is rolled back, too.
  attempt(() => store.transact((tx) => ['parcel-1', 'parcel-2'].forEach((id) => move(tx, id, 'delivered')), by('bob')));
  store.transact((tx) => move(tx, 'parcel-1', 'delivered'), by('bob'));

  say(`allowed moves of parcel-1: ${store.read(movesOf('parcel-1')).join(', ') || 'none'}`);
  say(`board after batch 3: ${JSON.stringify(board('parcel')(store.asOf(3)))}`);
  for (const { at, from, to, by: actor } of stepsOf(store, 'parcel-1'))
    say(`history: ${at.toISOString().slice(11, 16)} ${from ?? 'new'} → ${to} by ${actor}`);
  return store;
}

if (typeof process !== 'undefined' && process.argv[1]?.endsWith('task-server.ts') === true)
  runDemo((line) => console.log(line));
