import { afterEach, describe, expect, it, vi } from 'vitest';

import { measureFailovers } from '../../../../bench/raft/failover.js';
import type { FailoverMember } from '../../../../bench/raft/member.js';

/** Three members, which lead in turn. The survivors of a freeze acknowledge a write after 1,000 ms. */
function cluster({ termsPerFreeze = 1 }) {
  const events: string[] = [];
  let term = 1;
  let now = 0;
  let frozenAt = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  const members = [0, 1, 2].map((i): FailoverMember => ({
    run({ least }) {
      now += 500;
      return Promise.resolve({ calls: least, perSecond: 1, p50: 1, p99: 1 });
    },
    state: () => Promise.resolve({ isLeader: i === term % 3, term, keys: 1, revision: 1 }),
    retryWrite() {
      events.push(`write ${i}`);
      now = frozenAt + 1000;
      return Promise.resolve();
    },
    freeze() {
      events.push(`freeze ${i}`);
      frozenAt = now;
      term += termsPerFreeze;
      return Promise.resolve(() => void events.push(`resume ${i}`));
    },
  }));
  return { members, events };
}

afterEach(() => void vi.restoreAllMocks());

describe('elections in the Raft benchmark', () => {
  it('times writes on the survivors of each leader', async () => {
    const { members, events } = cluster({});
    expect(await measureFailovers(members, 2)).toEqual([1000, 1000]);
    expect(events.join(', ')).toBe('freeze 1, write 0, write 2, resume 1, freeze 2, write 0, write 1, resume 2');
  });

  it('fails, and resumes the leader, if a write needed no election', async () => {
    const { members, events } = cluster({ termsPerFreeze: 0 });
    await expect(measureFailovers(members, 1)).rejects.toThrow('without an election');
    expect(events.at(-1)).toBe('resume 1');
  });
});
