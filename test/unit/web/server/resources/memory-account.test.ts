import { describe, expect, it } from 'vitest';

import type { ProblemError } from '../../../../../src/web/server/http/problems.js';
import { resolveLimits } from '../../../../../src/web/server/limits.js';
import { MemoryAccount } from '../../../../../src/web/server/resources/memory-account.js';
import { heap } from '../../../../../src/platform/runtime/heap.js';

function setUp() {
  const account = new MemoryAccount(resolveLimits({ memoryPerProcess: 100, memoryPerUser: 60 }));
  const aborted: string[] = [];
  const holder = (userId: string, name = userId) => ({
    userId,
    abort: ({ problem }: ProblemError) => aborted.push(`${name} ${problem.status} ${problem.limit!.name}`),
  });
  const take = (bytes: number, userId: string, name?: string) => {
    const charge = account.charge().share(holder(userId, name));
    charge.add(bytes);
    return charge;
  };
  return { account, aborted, holder, take };
}

describe('the account of memory', () => {
  it('refuses what takes a user past the limit, with 413 if waiting cannot help', () => {
    const { account, aborted, take } = setUp();
    const first = take(40, 'ada');
    expect(() => take(21, 'ada', 'second')).toThrow('memoryPerUser of 60');
    expect(() => take(61, 'bob')).toThrow('memoryPerUser of 60');
    expect([aborted, account.bytes]).toEqual([['second 429 memoryPerUser', 'bob 413 memoryPerUser'], 40]);
    first.release();
    expect(take(60, 'ada').bytes).toBe(account.bytes);
  });

  it('at memoryPerProcess, aborts a request of the user who uses the most memory', () => {
    const { account, aborted, take } = setUp();
    const large = take(35, 'noisy', 'large');
    take(25, 'noisy', 'small');
    take(30, 'bob');
    take(20, 'ada');
    expect([aborted, account.bytes]).toEqual([['large 429 memoryPerProcess'], 75]);
    expect(() => large.add(1)).toThrow('memoryPerProcess of 100');
    expect(() => take(26, 'bob', 'most')).toThrow('memoryPerProcess of 100');
    expect(account.bytes).toBe(75);
  });

  it('counts shared memory once for the process and once per user, and aborts only users over their limit', () => {
    const { account, aborted, holder, take } = setUp();
    const refused: unknown[] = [];
    const [ada, bob] = [holder('ada'), holder('bob')];
    const shared = account.charge((error) => refused.push(error.problem.status));
    shared.share(ada).share(holder('ada', 'tab')).share(bob).add(30);
    take(25, 'ada');
    expect(account.bytes).toBe(55);
    shared.add(10);
    expect([aborted, shared.holders]).toEqual([['ada 429 memoryPerUser', 'tab 429 memoryPerUser'], [bob]]);
    expect(() => shared.add(30)).toThrow('memoryPerUser');
    expect([refused, aborted.length, account.bytes]).toEqual([[413], 2, 25]);
  });

  it('has defaults that follow from the heap, or from the limit of the process', () => {
    expect(resolveLimits().memoryPerProcess).toBe(Math.floor(heap.limit / 3));
    expect(resolveLimits({ memoryPerProcess: 10 }).memoryPerUser).toBe(5);
    expect(resolveLimits({ memoryPerProcess: Infinity }).memoryPerUser).toBe(Infinity);
  });
});
