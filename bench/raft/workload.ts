import { PASSES_MAX, warmUp } from '../harness/warm-up.js';
import type { Load, Member, State, Timing } from './member.js';

/** A row of the report. `forward` writes through a follower, and all other work runs on the leader. */
export interface Case {
  readonly work: Load['work'] | 'forward';
  readonly callers: number;
}

export interface Sizes {
  readonly keys: number;
  /** The writes before the first case, at least one for each key. A new cluster is slower for about 50,000. */
  readonly firstWrites: number;
  /** Duration of each measurement. */
  readonly seconds: number;
  /** The longest warm-up of a case, in seconds. */
  readonly warmup: number;
  /** The measurements of each case, and the failovers, in a round. */
  readonly trials: number;
}

export const FULL: Sizes = { keys: 20_000, firstWrites: 50_000, seconds: 1.5, warmup: 1.5, trials: 3 };
export const SMOKE: Sizes = { keys: 100, firstWrites: 100, seconds: 0.1, warmup: 0, trials: 1 };

export const MANY = 256;

export const CASES: readonly Case[] = [
  { work: 'write', callers: MANY },
  { work: 'forward', callers: MANY },
  { work: 'transact', callers: MANY },
  { work: 'write', callers: 1 },
  { work: 'read', callers: MANY },
  { work: 'read', callers: 1 },
];

/** Warms a new cluster up, and returns the timings of each of `CASES`. Throws if a check fails. */
export async function measureCases(
  members: readonly Member[],
  { keys, firstWrites, seconds, warmup, trials }: Sizes,
): Promise<(Case & Timing)[]> {
  const states = () => Promise.all(members.map((member) => member.state()));
  const initial = await states();
  const leader = leaderOf(members, initial);
  const follower = members.find((member) => member !== leader)!;

  let writes = 0;
  async function run({ work, callers }: Case, duration: number, least = 1): Promise<Timing> {
    const load = { callers, seconds: duration, least, first: writes, keys };
    const timing = await (work === 'forward'
      ? follower.run({ ...load, work: 'write' })
      : leader.run({ ...load, work }));
    if (work !== 'read') writes += timing.calls;
    return timing;
  }
  async function checkMembers(): Promise<void> {
    for (const [i, state] of (await states()).entries()) check(state, initial[i]!, writes, keys);
  }

  await run({ work: 'write', callers: MANY }, 0, firstWrites);
  await checkMembers();
  const timings: (Case & Timing)[] = [];
  for (const one of CASES) {
    await warmUp(async () => ({ call: 1 / (await run(one, warmup / PASSES_MAX)).perSecond }), warmup);
    for (let trial = 0; trial < trials; trial++) timings.push({ ...one, ...(await run(one, seconds)) });
    await checkMembers();
  }
  return timings;
}

/** Throws unless exactly one member leads. */
export function leaderOf<M>(members: readonly M[], states: readonly State[]): M {
  const leaders = members.filter((_, i) => states[i]!.isLeader);
  if (leaders.length !== 1) throw new Error(`the cluster has ${leaders.length} leaders`);
  return leaders[0]!;
}

function check(state: State, initial: State, writes: number, keys: number): void {
  if (state.term !== initial.term || state.isLeader !== initial.isLeader)
    throw new Error(`the leader of term ${initial.term} did not stay: run the benchmark on an idle machine`);
  const applied = state.revision - initial.revision;
  if (applied !== writes) throw new Error(`a member has applied ${applied} writes, but ${writes} were answered`);
  if (state.keys !== keys) throw new Error(`a member has ${state.keys} keys instead of ${keys}`);
}
