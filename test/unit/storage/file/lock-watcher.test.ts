import { fileLog, type Host, type Owner } from 'memoir/log/file';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { platform } from '../../../../src/platform/platform.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';

/** Processes on one disk, with a clock that only the test moves. */
function setUp() {
  const disk = new SimulatedDisk();
  const dead = new Set<number>();
  const clock = { now: 0 };
  const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => clock.now);
  onTestFinished(() => elapsed.mockRestore());
  const after = vi.fn<Host['after']>((_, then) => {
    queueMicrotask(then);
    return () => undefined;
  });
  const isAlive = ({ pid }: Owner) => Promise.resolve(!dead.has(pid));
  const planOf = (pid: number, host = 'here', every: Host['every'] = () => () => undefined) =>
    fileLog({ dir: 'log', host: { disk, me: { pid, host }, isAlive, after, every } });
  return { disk, dead, clock, after, planOf };
}

describe('isLocked of a file log', () => {
  it('is true only from opening to closing', async () => {
    const { planOf } = setUp();
    const waiting = planOf(2);
    expect(await waiting.isLocked!()).toBe(false);
    const log = await planOf(1).open();
    expect(await waiting.isLocked!()).toBe(true);
    await log.close();
    expect(await waiting.isLocked!()).toBe(false);
  });

  it('reads only the lock file while its owner is alive', async () => {
    const { disk, planOf } = setUp();
    const waiting = planOf(2);
    await planOf(1).open();
    await waiting.isLocked!();
    const from = disk.calls.length;
    await waiting.isLocked!();
    expect(disk.calls.slice(from)).toEqual(['open lock-1', 'size lock-1', 'read lock-1']);
  });

  it('lets one of two processes take over from a dead one, and the other wait again', async () => {
    const { dead, planOf } = setUp();
    const waiting = [planOf(2), planOf(3)];
    const areLocked = () => Promise.all(waiting.map((plan) => plan.isLocked!()));
    await planOf(1).open();
    expect(await areLocked()).toEqual([true, true]);
    dead.add(1);
    expect(await areLocked()).toEqual([false, false]);
    const results = await Promise.allSettled(waiting.map((plan) => plan.open()));
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'LogLocked' } }]);
    expect(await areLocked()).toEqual([true, true]);
  });

  it('is false if the folder cannot be read, so that opening reports the error', async () => {
    const { disk, planOf } = setUp();
    disk.faults = () => 'EIO';
    expect(await planOf(2).isLocked!()).toBe(false);
  });

  describe('with an owner on another machine', () => {
    async function withRemoteOwner() {
      const { clock, after, planOf } = setUp();
      let beat = (): void => undefined;
      const every: Host['every'] = (_, then) => {
        beat = then;
        return () => undefined;
      };
      await planOf(1, 'elsewhere', every).open();
      const waiting = planOf(2);
      await waiting.isLocked!();
      const isLockedAfter = async (ms: number, stepMs = 100): Promise<boolean> => {
        for (const end = clock.now + ms; clock.now < end;) {
          clock.now += stepMs;
          await waiting.isLocked!();
        }
        return await waiting.isLocked!();
      };
      const sendHeartbeat = async (): Promise<void> => {
        beat();
        await new Promise((resolve) => setTimeout(resolve));
      };
      return { waiting, after, isLockedAfter, sendHeartbeat };
    }

    it('is false after six seconds without a heartbeat, and opening does not wait again', async () => {
      const { waiting, after, isLockedAfter, sendHeartbeat } = await withRemoteOwner();
      expect(await isLockedAfter(5000)).toBe(true);
      await sendHeartbeat();
      expect(await isLockedAfter(5900)).toBe(true);
      expect(await isLockedAfter(200)).toBe(false);
      await waiting.open();
      expect(after).not.toHaveBeenCalled();
    });

    it('watches again if a heartbeat arrives just before opening', async () => {
      const { waiting, after, isLockedAfter, sendHeartbeat } = await withRemoteOwner();
      expect(await isLockedAfter(6000)).toBe(false);
      await sendHeartbeat();
      await waiting.open();
      expect(after).toHaveBeenCalledTimes(24);
    });

    it('does not count a pause of the waiting process as silence', async () => {
      const { isLockedAfter } = await withRemoteOwner();
      expect(await isLockedAfter(60_000, 60_000)).toBe(true);
    });
  });
});
