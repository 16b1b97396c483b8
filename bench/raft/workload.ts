import { PASSES_MAX, warmUp } from '../harness/warm-up.js';
import type { Load, Member, State, Timing } from './member.js';

/** A row of the report. */
export interface Case extends Pick<Load, 'work' | 'callers'> {
  readonly role: 'leader' | 'follower';
}

export interface Sizes {
  readonly keys: number;
  /** Duration of each measurement. */
  readonly seconds: number;
  /** The longest warm-up of a case, in seconds. */
  readonly warmup: number;
  /** Failovers in each round. */
  readonly trials: number;
  /** Duration of the part `stability`. */
  readonly minutes: number;
}

export const FULL: Sizes = { keys: 100_000, seconds: 2, warmup: 2, trials: 3, minutes: 10 };
export const SMOKE: Sizes = { keys: 100, seconds: 0.1, warmup: 0, trials: 1, minutes: 0.01 };

export const MANY = 256;
const ROLES = ['leader', 'follower'] as const;

export const CASES: readonly Case[] = (['write', 'read'] as const).flatMap((work) =>
  [MANY, 1].flatMap((callers) => ROLES.map((role) => ({ work, callers, role }))),
);

/** Warms a new cluster up, and returns a timing for each of `CASES`. Throws if a check fails. */
export async function measureCases(
  members: readonly Member[],
  { keys, seconds, warmup }: Pick<Sizes, 'keys' | 'seconds' | 'warmup'>,
): Promise<Timing[]> {
  const states = () => Promise.all(members.map((member) => member.state()));
  const initial = await states();
  const leader = leaderOf(members, initial);
  const byRole = { leader, follower: members.find((member) => member !== leader)! };

  let writes = 0;
  async function run({ work, callers, role }: Case, duration: number, least = 1): Promise<Timing> {
    const timing = await byRole[role].run({ work, callers, seconds: duration, least, first: writes, keys });
    if (work === 'write') writes += timing.calls;
    return timing;
  }
  async function checkMembers(): Promise<void> {
    for (const [i, state] of (await states()).entries()) check(state, initial[i]!, writes, keys);
  }

  // All reads must find a value. Each role writes half of the keys, which also warms it up.
  for (const role of ROLES) await run({ work: 'write', callers: MANY, role }, 0, Math.ceil(keys / 2));
  await checkMembers();
  const timings: Timing[] = [];
  for (const one of CASES) {
    await warmUp(async () => ({ call: 1 / (await run(one, warmup / PASSES_MAX)).perSecond }), warmup);
    timings.push(await run(one, seconds));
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
