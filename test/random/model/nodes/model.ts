import { expect } from 'vitest';

import { linearizable, type Operation } from '../../../../src/entries/testing.js';
import type { Line } from './releases.js';
import { CLOCK_SKEW_MAX } from './server.js';

/** A call of a client. A read, a watch and a timer add 0. A watch without `since` counts as a read. */
export interface Call {
  readonly id: string;
  readonly kind: 'add' | 'ring' | 'read' | 'watch';
  /** The name of the node, and the number of its start. */
  readonly node: string;
  readonly since?: number;
  /** True for a watch on a node that waits for its data upgrade. */
  readonly isDelayed?: boolean;
  readonly key: string;
  readonly by: number;
  readonly called: number;
  returned?: number;
  outcome?: 'answered' | 'refused' | 'unknown';
  value?: number;
  /** Both are unknown if the answer is that to a repetition. */
  index?: number;
  offset?: number;
}

export type Counts = Readonly<Record<string, number>>;

/** The time of the nodes' clocks when a simulation begins. */
const START = Date.UTC(2020, 0, 1);

/** How long after a change a watch may return, in ms. Its node may have to read the past, or replace its state. */
const WAKE_MS_MAX = 1500;

/** What the clients have asked and seen of one lineage. A restore begins another, with the journal of the backup. */
export class Model {
  /** The calls that were made of this lineage. */
  readonly calls: Call[] = [];
  /** The lines that subscribers have got. */
  readonly streamed: Line[] = [];
  readonly #all: Map<string, Call>;
  readonly #initial: readonly Line[];
  /** The highest index that a client has got in an earlier lineage. */
  readonly #indexBefore: number;

  constructor(before?: Model, initial: readonly Line[] = []) {
    this.#all = before === undefined ? new Map() : before.#all;
    this.#initial = initial;
    this.#indexBefore = Math.max(0, ...this.#all.values().map(({ index = 0 }) => index));
  }

  add(call: Call): void {
    this.calls.push(call);
    this.#all.set(call.id, call);
  }

  callsIn(journal: readonly Line[]): readonly Call[] {
    return journal.map(({ id }) => this.#all.get(id)!);
  }

  countsAfter(journal: readonly Line[]): Counts {
    const counts: Record<string, number> = {};
    for (const { key, by } of this.callsIn(journal)) if (by > 0) counts[key] = (counts[key] ?? 0) + by;
    return counts;
  }

  /** Call when all calls have ended. */
  check(journal: readonly Line[], now: number): void {
    const ran = new Set(journal.map(({ id }) => id));
    expect(ran.size, 'no command runs twice').toBe(journal.length);
    expect(journal.slice(0, this.#initial.length), 'the backup is restored').toEqual(this.#initial);
    const commands = this.calls.filter(({ kind }) => kind === 'add' || kind === 'ring');
    const wrong = commands.filter(({ id, outcome }) => outcome === (ran.has(id) ? 'refused' : 'answered'));
    expect(wrong, 'an answered command has run, and a refused one has not').toEqual([]);
    expect(journal.length - this.#initial.length, 'no other has run').toBe(
      commands.filter(({ id }) => ran.has(id)).length,
    );
    const mistimed = journal.filter(({ id, at }) => {
      const { called, returned = now } = this.#all.get(id)!;
      return at - START < called - CLOCK_SKEW_MAX || at - START > returned + CLOCK_SKEW_MAX;
    });
    expect(mistimed, 'commands have the time of the majority').toEqual([]);
    const streamed = this.streamed.map(({ position }) => journal[position]);
    expect(this.streamed, 'subscribers get what has happened').toEqual(streamed);
    this.#checkLinearizable(ran);
    this.#checkIndexes(journal.slice(this.#initial.length));
    for (const call of this.calls)
      if (call.kind === 'watch' && call.outcome === 'answered') this.#checkWatch(call, journal);
  }

  /** Programs use indexes as fencing tokens. */
  #checkIndexes(lines: readonly Line[]): void {
    let last = this.#indexBefore;
    for (const line of lines) {
      const answered = this.#all.get(line.id)!.index;
      const index = line.index === 0 ? answered : line.index;
      if (index === undefined) continue;
      expect(answered ?? index, `the handler of ${line.id} gets the index of its answer`).toBe(index);
      expect(index, `the index of ${line.id} is higher than all earlier ones`).toBeGreaterThan(last);
      last = index;
    }
  }

  #checkWatch(watch: Call, journal: readonly Line[]): void {
    const { id, key, node, since, index, value, called, returned } = watch as Required<Call>;
    expect(index, `the watch ${id} does not go back`).toBeGreaterThanOrEqual(since);
    const adds = this.calls.filter((call) => call.kind === 'add' && call.key === key && call.index !== undefined);
    const misplaced = adds.filter((add) => (add.index! <= index ? add.value! > value : add.value! <= value));
    expect(misplaced, `the watch ${id} has the state of its index`).toEqual([]);
    expect(value, `the watch ${id} sees only what has run`).toBeLessThanOrEqual(this.countsAfter(journal)[key] ?? 0);
    if (watch.isDelayed === true) return;
    const changes = adds.filter((add) => add.node === node && add.index! > since && add.returned! > called);
    const missed = changes.filter((add) => add.returned! + WAKE_MS_MAX < returned);
    expect(missed, `the watch ${id} does not sleep through a change`).toEqual([]);
  }

  #checkLinearizable(ran: ReadonlySet<string>): void {
    const history = this.calls
      .filter(({ id, kind, outcome }) => (kind === 'add' || kind === 'read') && (outcome === 'answered' || ran.has(id)))
      .map((call): Operation<Call, number | undefined> => {
        return { called: call.called, returned: call.returned, input: call, output: call.value };
      });
    const violation = linearizable(history, {
      initial: this.countsAfter(this.#initial),
      step: (counts, { key, by }) => [{ ...counts, [key]: (counts[key] ?? 0) + by }, (counts[key] ?? 0) + by],
      about: ({ key }) => key,
    });
    expect(violation?.unexplained.input, 'the answers are linearizable').toBeUndefined();
  }
}
