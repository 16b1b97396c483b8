import type { Load, Member } from './member.js';
import { MANY, type Sizes } from './workload.js';

/** After this time, the next member gets the readers. */
const SLICE_SECONDS = 10;

/** Runs writers on two members and readers on the third. Each new term counts as an election, won or not. */
export async function measureStability(members: readonly Member[], { keys, minutes }: Pick<Sizes, 'keys' | 'minutes'>) {
  const newestTerm = async (): Promise<number> => {
    const states = await Promise.all(members.map((member) => member.state()));
    return Math.max(...states.map(({ term }) => term));
  };
  const firstTerm = await newestTerm();
  // The first load writes every key, so that all reads find a value.
  const filled = await members[0]!.run({ work: 'write', callers: MANY, seconds: 0, least: keys, first: 0, keys });
  const calls = { write: filled.calls, read: 0 };
  const slices = Math.ceil((minutes * 60) / SLICE_SECONDS);
  async function run(member: Member, work: Load['work']): Promise<void> {
    const seconds = (minutes * 60) / slices;
    const timing = await member.run({ work, callers: MANY, seconds, least: 1, first: calls.write, keys });
    calls[work] += timing.calls;
  }
  for (let slice = 0; slice < slices; slice++)
    await Promise.all(members.map((member, i) => run(member, i === slice % members.length ? 'read' : 'write')));
  return { minutes, writes: calls.write, reads: calls.read, elections: (await newestTerm()) - firstTerm };
}
