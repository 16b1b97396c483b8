import { describe, expect, it } from 'vitest';

import type { Member, State } from '../../../../bench/raft/member.js';
import { CASES, measureCases } from '../../../../bench/raft/workload.js';

const SIZES = { keys: 10, firstWrites: 25, seconds: 3, warmup: 20, trials: 2 };

/**
 * Three members, of which the second leads. A timing has the member as `p50`, and the duration as `p99`.
 * @param fault what the third member reports after the first write
 */
function cluster(fault: Partial<State> = {}): Member[] {
  let writes = 0;
  return [0, 1, 2].map((i) => ({
    run({ work, least, seconds }) {
      if (work !== 'read') writes += least;
      return Promise.resolve({ calls: least, perSecond: 1, p50: i, p99: seconds });
    },
    state() {
      const state = { isLeader: i === 1, term: 2, keys: Math.min(writes, SIZES.keys), revision: 1 + writes };
      return Promise.resolve(i === 2 && writes > 0 ? { ...state, ...fault } : state);
    },
  }));
}

describe('the workload of the Raft benchmark', () => {
  it('times each case repeatedly on its member, without the warm-up', async () => {
    const expected = CASES.flatMap((one) => [one, one]).map((one) => ({
      ...one,
      p50: one.work === 'forward' ? 0 : 1,
      p99: SIZES.seconds,
    }));
    expect(await measureCases(cluster(), SIZES)).toMatchObject(expected);
  });

  it.each([
    [{ term: 3 }, 'the leader of term 2 did not stay'],
    [{ isLeader: true }, 'the leader of term 2 did not stay'],
    [{ revision: 25 }, 'applied 24 writes, but 25 were answered'],
    [{ revision: 27 }, 'applied 26 writes, but 25 were answered'],
    [{ keys: 9 }, 'has 9 keys instead of 10'],
  ])('fails if a member reports %j', async (fault, message) => {
    await expect(measureCases(cluster(fault), SIZES)).rejects.toThrow(message);
  });
});
