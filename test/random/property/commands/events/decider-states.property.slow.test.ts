/**
 * Runs random programs with deciders that modify their states. After each step, a decision from the kept state must
 * have the outcome of one that folds the whole stream: the same state, with the same references, or the same error.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { createStore, decideOn, event, forgetStream, MemoirError, table } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { StateCache } from '../../../../../src/commands/events/decider-states/state-cache.js';
import type { Store, Tx } from '../../../model/harness/store-types.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { testSeeds } from '../../../../support/random/random-seed.js';
import { TestRandom } from '../../../../support/random/test-random.js';
import { runs } from '../../../../support/setup/runs.js';
import { openRelease, releaseFolder } from '../../../../support/stores/releases.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

allowWarnings();

const STREAMS = ['state-1', 'state-2', 'log-1'];
const tables = { users: table(z.object({ id: z.string(), name: z.string() }), { primaryKey: 'id' }) };
const Noted = event(z.object({ n: z.number(), user: z.string(), name: z.string(), on: z.date() }), {
  personal: { table: 'users', key: 'user', fields: { name: 'erased' } },
});
const definitions = { tables, events: { Noted }, streamsAsState: ['state-'], personalMeta: [], onError() {} };

interface Note {
  readonly type: 'Noted';
  readonly data: { n: number; user: string; name: string; on: Date };
  readonly offset?: number;
}

const note = (n: number): Note => ({ type: 'Noted', data: { n, user: 'ada', name: `Ada ${n}`, on: new Date(n) } });

/** Constants that a state refers to. */
const PHASES = [{ name: 'even' }, { name: 'odd' }];

class Counter {
  #count = 0;
  add(): this {
    this.#count++;
    return this;
  }
  toString(): string {
    return `Counter ${this.#count}`;
  }
}

type State = Record<string, unknown> & { list: unknown[] };
let evolved = 0;

function deciderOf(change: (state: State, one: Note) => void) {
  return {
    initialState: (): State => ({ list: [] }),
    evolve(state: State, one: Note): State {
      evolved++;
      state.list.push(one.data.n, one.data.name, one.offset);
      change(state, one);
      // An event that was just emitted is frozen.
      if (one.offset !== undefined) one.data.name += ' modified';
      return state;
    },
    decide(numbers: readonly number[], state: State): Note[] {
      state.list.push('decided');
      if (numbers.includes(7)) throw new RangeError('rejected');
      return numbers.map(note);
    },
  };
}

const DECIDERS = [
  deciderOf((state, { data }) => Object.assign(state, { zero: data.n * -0, none: undefined, [data.n % 3]: NaN })),
  deciderOf((state, { data }) => {
    const item = { data, owner: state };
    Object.assign(state, { last: item, again: item, alias: state.list, phase: PHASES[data.n % 2] });
  }),
  deciderOf((state, { data }) => {
    const key = Object.freeze({ n: data.n });
    state['map'] = ((state['map'] ?? new Map()) as Map<unknown, unknown>).set(key, new Set([key, PHASES[0], data.on]));
    state['other'] = Object.assign(Object.create(null), { date: new Date(data.n), bytes: Uint8Array.of(data.n) });
  }),
  // Its state is plain data only at times.
  deciderOf((state, { data }) => {
    state['counter'] = data.n % 3 === 0 ? undefined : ((state['counter'] ?? new Counter()) as Counter).add();
  }),
];
type Decider = (typeof DECIDERS)[number];

/** What a decider can see of a value. */
function outline(value: unknown, seen = new Map<unknown, string>(PHASES.map((one) => [one, one.name]))): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (seen.has(value)) return { same: seen.get(value) };
  seen.set(value, String(seen.size));
  if (value instanceof Counter || value instanceof Date) return String(value instanceof Date ? +value : value);
  const entries = value instanceof Map || value instanceof Set ? [...value.entries()] : Object.entries(value);
  const items = entries.map(([key, item]) => [outline(key, seen), outline(item, seen)]);
  return [(value.constructor as { name: string } | undefined)?.name, Object.isFrozen(value), items];
}

/** Decides on nothing, and modifies the result. */
function probe(tx: Tx, stream: string, by: Decider, isCold: boolean): unknown {
  // With `from`, no kept state is used. Without a position, the whole stream is folded.
  const options = isCold ? { from: { state: by.initialState() } } : {};
  try {
    const { state, position } = decideOn(tx as never, stream, by as never, [], options as never);
    const found = { state: outline(state), position };
    (state as State).list.push('by the caller');
    return found;
  } catch (error) {
    // After these errors, the body runs again.
    if (!(error instanceof MemoirError) || ['Conflict', 'Aborted'].includes(error.code)) throw error;
    return { code: error.code, message: error.message };
  }
}

type Kind = 'memory' | 'folder' | 'shared log';
const reached = new Set<string>();

/** Keeps the states of short streams too, until the test ends. A spy would record millions of calls. */
function allowStates(bytesMax: (length: number) => number): void {
  const usual = Object.getOwnPropertyDescriptors(StateCache.prototype);
  StateCache.prototype.stateBytesMax = bytesMax;
  onTestFinished(() => void Object.defineProperties(StateCache.prototype, usual));
}

/** With the lower limits, some states are too large at times. */
let bytesPerEvent = 0;

async function runProgram(kind: Kind, random: TestRandom): Promise<void> {
  bytesPerEvent = random.pick([150, 500, 10_000, 10_000]);
  const medium = new BlockMedium();
  const folder = kind === 'folder' ? releaseFolder().log : undefined;
  const keep = { batches: random.pick([3, 8, 1000]) };
  const retain = random.pick(['all', { batches: 12 }]);
  const open = async (more = {}): Promise<Store> => {
    if (kind === 'memory') return createStore({ ...definitions, keep }) as unknown as Store;
    const log = folder ?? sharedLog(() => Promise.resolve(medium.open()), { name: 'notes', writers: 'many' });
    return openRelease({ ...definitions, keep, retain, ...more }, log);
  };
  await using store = await open();
  await using rival = kind === 'shared log' ? await open() : undefined;
  const writers = rival === undefined ? [store] : [store, rival];
  const deciders = [random.pick(DECIDERS), random.pick(DECIDERS)];
  const failures: unknown[] = [];
  let count = 0;

  /** @param earlier the warm outcomes of earlier runs of the body, which ended to load the stream for the cold fold */
  function compare(tx: Tx, stream: string, by: Decider, earlier: unknown[] = []): void {
    const before = evolved;
    const warm = probe(tx, stream, by, false);
    const isWarm = evolved - before < tx.stream(stream).head - 2;
    earlier.push(warm);
    const cold = probe(tx, stream, by, true) as { code?: string };
    reached.add(`${kind}: ${cold.code ?? (isWarm ? 'warm' : 'cold')}`);
    if (earlier.length > 1) reached.add('a load was spared');
    try {
      for (const outcome of earlier) expect(outcome).toStrictEqual(cold);
    } catch (error) {
      failures.push(error);
    }
  }

  function drawBody(): (tx: Tx) => void {
    const stream = random.pick(STREAMS);
    const calls = Array.from({ length: random.between(1, 5) }, () => {
      const by = random.pick(deciders);
      const numbers = Array.from({ length: random.below(3) }, () => (random.bool(0.05) ? 7 : ++count));
      const choice = random.below(stream === 'log-1' ? 17 : 20);
      return (tx: Tx): unknown => {
        if (choice < 9) return (decideOn(tx as never, stream, by as never, numbers).state as State).list.pop();
        if (choice < 13) return numbers.map((n) => tx.emit('Noted', note(n).data, { stream }));
        if (choice < 17) return compare(tx, stream, by);
        if (choice === 17) return tx.stream(stream).truncate(Math.max(1, tx.stream(stream).head - numbers.length));
        return forgetStream(tx as never, stream);
      };
    });
    const rollsBack = random.bool(0.15);
    return (tx) => {
      for (const call of calls) call(tx);
      if (rollsBack) throw new RangeError('rolled back');
    };
  }

  async function attempt(work: () => unknown): Promise<void> {
    try {
      await work();
    } catch (error) {
      const isRefused = error instanceof MemoirError && ['OffsetCompacted', 'Conflict'].includes(error.code);
      if (!(error instanceof RangeError) && !isRefused) throw error;
    }
  }

  const write = (): Promise<void> => {
    const writer = random.pick(writers);
    const body = drawBody();
    return attempt(() =>
      random.bool(0.7) ? writer.transact(body) : writer.transactAsync((tx) => Promise.resolve(body(tx))),
    );
  };
  await store.transact((tx) => tx['users']!.put({ id: 'ada', name: 'Ada' }));
  let snapshot = await store.snapshot().toBytes();
  const steps: Record<string, () => unknown> = {
    write,
    'write concurrently': () => Promise.all([write(), write(), write(), write()]),
    'dry run': () => attempt(() => store.with(drawBody() as never)),
    'save a snapshot': async () => (snapshot = await store.snapshot().toBytes()),
    compact: () => store.compact(Math.max(1, store.head - random.below(10))),
    restore: () => rival === undefined && store.restore(snapshot, { undoErasures: true }),
    erase: () =>
      rival === undefined && eraseAsAdvised(store, { table: 'users', key: 'ada' }, { fields: { name: 'erased' } }),
  };
  for (let i = 0; i < 30; i++) {
    const name = random.bool(0.6) ? random.pick(['write', 'write concurrently']) : random.pick(Object.keys(steps));
    await steps[name]!();
    for (const writer of writers) await (writer as { sync?: () => Promise<void> }).sync?.();
    for (const stream of STREAMS) {
      const by = random.pick(deciders);
      const earlier: unknown[] = [];
      if (random.bool(0.5)) store.with((tx) => compare(tx as never, stream, by));
      else await store.transactAsync((tx) => Promise.resolve(compare(tx, stream, by, earlier)));
    }
    if (failures.length > 0) throw new Error(`step ${i}, ${name}`, { cause: failures[0] });
  }
}

describe.each(testSeeds)('warm and cold decisions have the same outcome, seed %i', (seed) => {
  it.each([
    ['memory', 300, ['memory: OffsetCompacted']],
    ['folder', 60, []],
    ['shared log', 100, ['shared log: OffsetCompacted', 'a load was spared']],
  ] as const)('in %s', async (kind, programs, rare) => {
    allowStates((length) => bytesPerEvent * length);
    for (let i = 0; i < runs(programs); i++) await runProgram(kind, new TestRandom(seed + i));
    expect([...reached]).toEqual(expect.arrayContaining([`${kind}: warm`, ...rare]));
  });
});
