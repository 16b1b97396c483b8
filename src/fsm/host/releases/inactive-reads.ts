// A query is written for the tables of one release, but runs on the state of the active one. It can then read
// only the tables that have the same rows in both.

import { MemoirError } from '../../../core/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { GivenRelease, RunningMachine } from '../node-internals.js';
import type { NodeRelease, Releases } from './releases.js';

/** By machine, the tables that differ between the previous and the newest release. */
const refusedByMachine = new WeakMap<RunningMachine, ReadonlySet<string>>();

/** The tables that the code of a release must not read on a machine of another release. */
export class TableRefusals {
  readonly #releases: Releases;
  readonly #machine: RunningMachine;
  readonly #release: NodeRelease;

  private constructor(releases: Releases, machine: RunningMachine, release: NodeRelease) {
    this.#releases = releases;
    this.#machine = machine;
    this.#release = release;
  }

  /** Undefined if the machine runs that release. */
  static of(releases: Releases, machine: RunningMachine, release: NodeRelease): TableRefusals | undefined {
    if (release === machine.release || releases.previous === undefined) return undefined;
    return new TableRefusals(releases, machine, release);
  }

  /** True if some of the tables are refused only until the activation, and the machine has them all. */
  canWaitFor(tables: readonly string[] | undefined): boolean {
    if (!this.#isPending || this.#find(tables) === undefined) return false;
    const known = namesIn(this.#machine.release);
    return tables?.every((name) => known.includes(name)) ?? true;
  }

  get #isPending(): boolean {
    return this.#release.number > this.#machine.release.number;
  }

  /** The first refused one of some tables. Default: all that the machine has. */
  #find(tables: readonly string[] = namesIn(this.#machine.release)): string | undefined {
    const refused = this.#refusedTables();
    return Array.isArray(tables) ? (tables as readonly string[]).find((name) => refused.has(name)) : undefined;
  }

  /** @param tables undefined for all that the machine has @throws `LogRefused` */
  check(tables: readonly string[] | undefined): void {
    const table = this.#find(tables);
    if (table === undefined) return;
    const advice = this.#isPending
      ? 'Use node.previous until the activation, or await node.waitForRelease()'
      : 'Use the node instead of node.previous';
    const own = this.#release.number;
    const active = this.#machine.release.number;
    const problem = `the table ${table} of release ${own} cannot be read, since release ${active} is active`;
    throw new MemoirError('LogRefused', `${problem}. ${advice}`, { reason: 'ReleaseInactive', table });
  }

  /** A proxy also catches the tables that the active release lacks. */
  view<V extends object>(view: V): V {
    const get = (_: V, name: string | symbol): unknown => {
      if (typeof name === 'string') this.check([name]);
      const member: unknown = Reflect.get(view, name);
      return typeof member === 'function' ? member.bind(view) : member;
    };
    return new Proxy(view, { get });
  }

  /** Anything but a function is left for the store to refuse. */
  query<V, A>(query: (view: V) => A): (view: V) => A {
    return typeof query === 'function' ? (view) => query(this.view(view as V & object)) : query;
  }

  /** Only the `changes` of a batch are refused, and only if one of them is of a refused table. */
  batch(batch: object | undefined): object | undefined {
    const tables = (batch as { changes: readonly { table: string }[] } | undefined)?.changes.map(({ table }) => table);
    if (tables === undefined || this.#find(tables) === undefined) return batch;
    return Object.defineProperty({ ...batch }, 'changes', { get: () => this.check(tables) });
  }

  #refusedTables(): ReadonlySet<string> {
    const machine = this.#machine;
    let refused = refusedByMachine.get(machine);
    if (refused === undefined) {
      const kept = keptTables(this.#releases, machine);
      const names = [machine.release, ...this.#releases.all].flatMap(namesIn);
      refused = new Set(names.filter((name) => !kept.includes(name)));
      refusedByMachine.set(machine, refused);
    }
    return refused;
  }
}

function namesIn({ encoder }: GivenRelease): readonly string[] {
  return encoder.setup.hosted.schema.tables.map(({ name }) => name);
}

/** Prefers the cluster's schema history. Without one that the newest release fits, the definitions decide. */
function keptTables({ newest, previous }: Releases, { fsm, release }: RunningMachine): readonly string[] {
  const keptFrom = ({ setup }: ReplicatedFsm): readonly string[] =>
    newest.encoder.setup.hosted.tablesKeptFrom(setup.hosted, newest.options.skipBackfill ?? []);
  try {
    if (release === previous) return keptFrom(fsm);
  } catch (error) {
    if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') throw error;
  }
  return keptFrom(previous!.encoder);
}
