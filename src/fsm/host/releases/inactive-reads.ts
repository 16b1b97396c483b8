// A query is written for the tables of one release, but runs on the state of the active one. It can then read
// only the tables, indexes and event types that are the same in both.

import { MemoirError, PLANNER_READER, type AnyBatch } from '../../../core/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { GivenRelease, RunningMachine } from '../node-internals.js';
import type { NodeRelease, Releases } from './releases.js';

/** Names of tables and of event types. Undefined stands for all that the machine has. */
export interface Selection {
  readonly tables?: readonly string[] | undefined;
  readonly events?: readonly string[] | undefined;
}

type Refused = Readonly<Record<keyof Selection, readonly string[]>>;

/** By machine, what differs between the previous and the newest release. */
const refusedByMachine = new WeakMap<RunningMachine, Refused>();

/** The methods of a table whose first argument can name an index. */
const BY_INDEX = new Set<unknown>(['find', 'findOrThrow', 'scan', 'first', 'last', 'count', 'page', 'explain']);

/** What the code of a release must not read on a machine of another release. */
export class ReadRefusals {
  readonly #releases: Releases;
  readonly #machine: RunningMachine;
  readonly #release: NodeRelease;
  /** The refused indexes, by table. */
  readonly #indexes = new Map<string, readonly string[]>();

  private constructor(releases: Releases, machine: RunningMachine, release: NodeRelease) {
    this.#releases = releases;
    this.#machine = machine;
    this.#release = release;
  }

  /** Undefined if the machine runs that release. */
  static of(releases: Releases, machine: RunningMachine, release: NodeRelease): ReadRefusals | undefined {
    if (release === machine.release || releases.previous === undefined) return undefined;
    return new ReadRefusals(releases, machine, release);
  }

  /** True if a part of a selection is refused only until the activation, and the machine has all its tables. */
  canWaitFor({ tables, events }: Selection): boolean {
    if (!this.#isPending || (this.#findTable(tables) ?? this.#findEvent(events)) === undefined) return false;
    const known = namesIn(this.#machine.release);
    return tables?.every((name) => known.includes(name)) ?? true;
  }

  get #isPending(): boolean {
    return this.#release.number > this.#machine.release.number;
  }

  /** Leaves out the event types of this release that the machine lacks, so that a stream can start without them. */
  knownEvents(events: readonly string[]): readonly string[] {
    const has = ({ encoder }: GivenRelease, type: string) =>
      encoder.setup.hosted.schema.events?.some(({ name }) => name === type);
    return events.filter((type) => has(this.#machine.release, type) === true || has(this.#release, type) !== true);
  }

  #findTable(tables = namesIn(this.#machine.release)): string | undefined {
    return firstOf(tables, this.#refused().tables);
  }

  #findEvent(events = this.#refused().events): string | undefined {
    return firstOf(events, this.#refused().events);
  }

  /** @param tables undefined for all that the machine has @throws `LogRefused` */
  check(tables: Selection['tables']): void {
    const table = this.#findTable(tables);
    if (table !== undefined) this.#refuse(`the table ${table}`, { table });
  }

  /** @param events undefined for all types @throws `LogRefused` */
  checkEvents(events: Selection['events']): void {
    const event = this.#findEvent(events);
    if (event !== undefined) this.#refuse(`the event type ${event}`, { event });
  }

  #refuse(subject: string, place: Partial<Record<'table' | 'index' | 'event', string>>): never {
    const advice = this.#isPending
      ? 'Use node.previous until the activation, or await node.waitForRelease()'
      : 'Use the node instead of node.previous';
    const own = this.#release.number;
    const active = this.#machine.release.number;
    const problem = `${subject} of release ${own} cannot be read, since release ${active} is active`;
    throw new MemoirError('LogRefused', `${problem}. ${advice}`, { reason: 'ReleaseInactive', ...place });
  }

  /** A proxy also catches the tables that the active release lacks. */
  view<V extends object>(view: V): V {
    const get = (_: V, name: string | symbol): unknown => {
      if (typeof name === 'string') this.check([name]);
      const member: unknown = Reflect.get(view, name);
      if (typeof member === 'function') return member.bind(view);
      return typeof name === 'string' && typeof member === 'object' ? this.#reader(name, member!) : member;
    };
    return new Proxy(view, { get });
  }

  /** Refuses a read that names an index which the active release lacks. */
  #reader(table: string, reader: object): object {
    const { hosted } = this.#release.encoder.setup;
    const refused = this.#indexes.getOrInsertComputed(table, () =>
      hosted.indexesLackingIn(this.#machine.release.encoder.setup.hosted, table),
    );
    if (refused.length === 0) return reader;
    const get = (_: object, name: string | symbol): unknown => {
      const member: unknown = name === PLANNER_READER ? reader : Reflect.get(reader, name);
      if (typeof member !== 'function') return member;
      return (...args: [string, unknown?]): unknown => {
        const [index, key] = args;
        const namesIndex = BY_INDEX.has(name) || (name === 'longestPrefix' && Array.isArray(key));
        if (namesIndex && refused.includes(index)) this.#refuse(`the index ${table}.${index}`, { table, index });
        return member.apply(reader, args);
      };
    };
    return new Proxy(reader, { get, has: (_, name) => name === PLANNER_READER || name in reader });
  }

  /** Anything but a function is left for the store to refuse. */
  query<V, A>(query: (view: V) => A): (view: V) => A {
    return typeof query === 'function' ? (view) => query(this.view(view as V & object)) : query;
  }

  /** Only the `changes` or the `events` of a batch are refused, and only if one of them is of a refused name. */
  batch(batch: object | undefined): object | undefined {
    if (batch === undefined) return undefined;
    const tables = (batch as AnyBatch).changes.map(({ table }) => table);
    const events = (batch as AnyBatch).events.map(({ type }) => type);
    const refused = {
      ...(this.#findTable(tables) !== undefined && { changes: { get: () => this.check(tables) } }),
      ...(this.#findEvent(events) !== undefined && { events: { get: () => this.checkEvents(events) } }),
    };
    return Object.keys(refused).length === 0 ? batch : Object.defineProperties({ ...batch }, refused);
  }

  #refused(): Refused {
    return refusedByMachine.getOrInsertComputed(this.#machine, () => {
      const { kept, converted } = compareReleases(this.#releases, this.#machine);
      const names = [this.#machine.release, ...this.#releases.all].flatMap(namesIn);
      return { tables: names.filter((name) => !kept.includes(name)), events: converted };
    });
  }
}

/** Anything but a list of names is left for the store to refuse. */
function firstOf(names: readonly string[], refused: readonly string[]): string | undefined {
  return Array.isArray(names) ? (names as readonly string[]).find((name) => refused.includes(name)) : undefined;
}

function namesIn({ encoder }: GivenRelease): readonly string[] {
  return encoder.setup.hosted.schema.tables.map(({ name }) => name);
}

/** Prefers the cluster's schema history. Without one that the newest release fits, the definitions decide. */
function compareReleases({ newest, previous }: Releases, { fsm, release }: RunningMachine) {
  const compareWith = ({ setup }: ReplicatedFsm) =>
    newest.encoder.setup.hosted.compareWith(setup.hosted, newest.options.skipBackfill ?? []);
  try {
    // A machine has no history before its first activation.
    if (release === previous && fsm.setup.hosted.schema.record !== undefined) return compareWith(fsm);
  } catch (error) {
    if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') throw error;
  }
  return compareWith(previous!.encoder);
}
