// A query is written for the tables of one release, but runs on the state of the active one. It can then read
// only the tables that have the same rows in both.

import { MemoirError } from '../../../core/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { View } from '../../watch.js';
import type { Machines } from '../node-internals.js';
import type { NodeRelease, Releases } from './releases.js';

type Query<A> = (view: View) => A;

export class InactiveReads {
  readonly #releases: Releases;
  readonly #machines: Machines;
  /** By machine, the tables that the inactive one of the two releases must not read. */
  readonly #refused = new WeakMap<Machines['current'], ReadonlySet<string>>();

  constructor(releases: Releases, machines: Machines) {
    this.#releases = releases;
    this.#machines = machines;
  }

  /** Returns a query of `release` that can run on the current machine. */
  guard<A>(release: NodeRelease, query: Query<A>): Query<A> {
    const active = this.#machines.current.release;
    if (release === active) return query;
    const refused = this.#refusedTables(release);
    if (refused.size === 0) return query;
    // A proxy also catches the tables that the active release lacks.
    const get = (view: View, name: string | symbol): unknown => {
      if (typeof name === 'string' && refused.has(name)) throw refusal(name, release.number, active.number);
      const member: unknown = Reflect.get(view, name);
      return typeof member === 'function' ? member.bind(view) : member;
    };
    return (view) => query(new Proxy(view, { get }));
  }

  #refusedTables(inactive: NodeRelease): ReadonlySet<string> {
    const { current } = this.#machines;
    let refused = this.#refused.get(current);
    if (refused === undefined) {
      const kept = this.#keptTables();
      const names = inactive.encoder.setup.hosted.schema.tables.map(({ name }) => name);
      refused = new Set(names.filter((name) => !kept.includes(name)));
      this.#refused.set(current, refused);
    }
    return refused;
  }

  /** Prefers the cluster's schema history. Without one that the newest release fits, the definitions decide. */
  #keptTables(): readonly string[] {
    const { newest, previous } = this.#releases;
    const { fsm, release } = this.#machines.current;
    const keptFrom = ({ setup }: ReplicatedFsm): readonly string[] =>
      newest.encoder.setup.hosted.tablesKeptFrom(setup.hosted, newest.options.skipBackfill ?? []);
    try {
      if (release === previous) return keptFrom(fsm);
    } catch (error) {
      if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') throw error;
    }
    return keptFrom(previous!.encoder);
  }
}

function refusal(table: string, release: number, active: number): MemoirError {
  const advice =
    release > active
      ? 'Use node.previous until the activation, or await node.waitForRelease()'
      : 'Use the node instead of node.previous';
  const problem = `the table ${table} of release ${release} cannot be read, since release ${active} is active`;
  return new MemoirError('LogRefused', `${problem}. ${advice}`, { reason: 'ReleaseInactive', table });
}
