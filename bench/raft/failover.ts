import { setTimeout as sleep } from 'node:timers/promises';

import type { FailoverMember } from './member.js';
import { leaderOf } from './workload.js';

/** The time between two attempts to write on a survivor, in ms. */
const RETRY_MS = 20;
/** The time that a resumed member gets to learn of its successor, in ms. */
const REJOIN_MS = 300;

/** Freezes the leader in each trial, and returns the times until another member has acknowledged a write, in ms. */
export async function measureFailovers(members: readonly FailoverMember[], trials: number): Promise<number[]> {
  const times: number[] = [];
  while (times.length < trials) {
    times.push(await failOver(members));
    await sleep(REJOIN_MS);
  }
  return times;
}

async function failOver(members: readonly FailoverMember[]): Promise<number> {
  // The duration is random, so that the freeze does not always meet the members' timers in the same phase.
  await members[0]!.run({ work: 'write', callers: 1, seconds: Math.random(), least: 1, first: 0, keys: 1 });
  const states = await Promise.all(members.map((member) => member.state()));
  const leader = leaderOf(members, states);
  const survivors = members.filter((member) => member !== leader);
  const resume = await leader.freeze();
  try {
    const begin = performance.now();
    const ends = await Promise.all(survivors.map((one) => one.retryWrite(RETRY_MS).then(() => performance.now())));
    const { term } = await survivors[0]!.state();
    if (term === states[0]!.term) throw new Error('a write succeeded without an election: the leader was not frozen');
    return Math.min(...ends) - begin;
  } finally {
    resume();
  }
}
