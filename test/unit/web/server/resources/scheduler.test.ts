import { describe, expect, it } from 'vitest';

import { Scheduler } from '../../../../../src/web/server/resources/scheduler.js';
import { turn, useSteppingClock } from '../../../../support/servers/scheduling.js';

/** A scheduler whose slices have a few steps, and jobs that log each slice. */
function setUp() {
  // Time passes only in jobs. Timers from other test files also read the clock, which would make a turn longer.
  let stepMs = 0;
  useSteppingClock(() => stepMs);
  const scheduler = new Scheduler();
  const log: string[] = [];
  function* work(name: string, slices: number) {
    for (let slice = 0; slice < slices; slice++) {
      log.push(name);
      stepMs = 1;
      while (!scheduler.isDue());
      stepMs = 0;
      yield;
    }
    return name;
  }
  return { scheduler, log, work };
}

describe('the scheduler', () => {
  it('lets queues take turns, and runs the jobs of each in order', async () => {
    const { scheduler, log, work } = setUp();
    const jobs = ['a', 'b', 'c'].map((name) => scheduler.run('noisy', work(name, 2)));
    jobs.push(scheduler.run('quiet', work('Q', 3)));
    expect(log).toEqual([]);
    expect(await Promise.all(jobs)).toEqual(['a', 'b', 'c', 'Q']);
    expect(log.join('')).toBe('aQaQbQbcc');
  });

  it('gives the event loop a turn after each slice, and a job that arrives then the next slice', async () => {
    const { scheduler, log, work } = setUp();
    const long = scheduler.run('noisy', work('a', 3));
    await turn();
    expect(log).toEqual(['a']);
    await Promise.all([long, scheduler.run('quiet', work('Q', 1))]);
    expect(log.join('')).toBe('aQaa');
  });

  it("blocks only a job's own queue while the job waits for a promise", async () => {
    const { scheduler, log, work } = setUp();
    let open!: (value: string) => void;
    function* waiting() {
      log.push((yield new Promise((resolve) => (open = resolve))) as string);
      yield Promise.reject(new Error('failed'));
    }
    const first = scheduler.run('one', waiting()).catch(String);
    const second = scheduler.run('one', work('second', 1));
    await scheduler.run('two', work('other', 1));
    open('value');
    expect(await Promise.all([first, second])).toEqual(['Error: failed', 'second']);
    expect(log).toEqual(['other', 'value', 'second']);
  });

  it('rejects aborted jobs at once, cleans up those that have started, and starts no others', async () => {
    const { scheduler, log, work } = setUp();
    const controller = new AbortController();
    function* started() {
      try {
        return yield* work('a', 100);
      } finally {
        log.push('cleaned');
      }
    }
    const jobs = [started(), work('b', 1)].map((steps) => scheduler.run('one', steps, controller.signal));
    await turn();
    controller.abort('gone');
    expect(await Promise.all(jobs.map((job) => job.catch(String)))).toEqual(['gone', 'gone']);
    expect(log).toEqual(['a']);
    await scheduler.run('one', work('next', 1));
    expect(log).toEqual(['a', 'cleaned', 'next']);
  });
});
