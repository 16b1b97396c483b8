import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { AppendTurns } from '../../../../src/store/sharing/append-turns.js';

const APPEND_MS = 5;

const block = (process: string, endsTurn = false) => ({ process, endsTurn, bodies: [new Uint8Array(1)] });

/** The turns of the process `a`, after it has met the process `b`. */
const turnsAfterConflict = ({ losses = 2, askForTurn = () => Promise.resolve() } = {}) => {
  const log = {
    process: 'a',
    report: () => undefined,
    askForTurn,
    readTurnRequest: () => Promise.resolve(undefined),
  };
  const turns = new AppendTurns(log);
  for (let i = 0; i < losses; i++) turns.recordConflict();
  return turns;
};

/** Whether it is the turn of a process after some time. */
const isNext = async (turns: AppendTurns, ms = 0) => {
  let isOwn = false;
  void turns.next().then(() => (isOwn = true));
  await vi.advanceTimersByTimeAsync(ms);
  return isOwn;
};

describe('a process that appends in turn with another one', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('appends several blocks per turn, and marks the last one as the end of its turn', async () => {
    const turns = turnsAfterConflict();
    turns.record(block('b', true));
    const began = performance.now();
    let appends = 0;
    for (let endsTurn = false; !endsTurn; appends++) {
      expect(await isNext(turns)).toBe(true);
      endsTurn = turns.recordStart();
      vi.advanceTimersByTime(APPEND_MS);
      turns.record(block('a', endsTurn));
    }
    expect(appends).toBeGreaterThan(2);
    expect(performance.now() - began).toBeLessThan(50);
    expect(await isNext(turns)).toBe(false);
    turns.record(block('b', true));
    expect(await isNext(turns)).toBe(true);
  });

  it("checks for other processes' turn requests only if the log was written recently", async () => {
    const readTurnRequest = vi.fn<() => Promise<undefined>>().mockResolvedValue(undefined);
    const askForTurn = () => Promise.resolve();
    const turns = new AppendTurns({ process: 'a', report: () => undefined, askForTurn, readTurnRequest });
    const looks = [];
    for (const pauseMs of [0, 1000, 60_000, 1000]) {
      await vi.advanceTimersByTimeAsync(pauseMs);
      await turns.next();
      turns.record(block('a'));
      looks.push(readTurnRequest.mock.calls.length);
    }
    expect(looks).toEqual([0, 1, 1, 2]);
  });

  it('goes on if the other one has nothing more to write', async () => {
    const turns = turnsAfterConflict();
    turns.record(block('b'));
    expect(await isNext(turns, 2)).toBe(false);
    expect(await isNext(turns, 50)).toBe(true);
  });

  it('does not wait after single lost appends', async () => {
    const turns = turnsAfterConflict({ losses: 1 });
    turns.record(block('a'));
    turns.recordConflict();
    turns.record(block('b'));
    expect(await isNext(turns)).toBe(true);
  });

  it('stops waiting for its turn if processes do not mark the ends of their turns', async () => {
    const turns = turnsAfterConflict();
    for (const process of ['b', 'a', 'b']) turns.record(block(process));
    expect(await isNext(turns)).toBe(true);
  });

  it('keeps taking turns while they are handed over', async () => {
    const turns = turnsAfterConflict();
    for (let round = 0; round < 200; round++) {
      for (const process of ['b', 'a']) {
        vi.advanceTimersByTime(APPEND_MS);
        turns.record(block(process, true));
      }
    }
    expect(await isNext(turns)).toBe(false);
    turns.record(block('b', true));
  });

  it('does not let delays caused by waiting for turns prolong its later waits', async () => {
    const turns = turnsAfterConflict();
    for (const process of ['b', 'c']) turns.record(block(process, true));
    // In this order, each process has waited in vain for another one.
    const pass = (processes: string) => {
      for (const process of processes) {
        vi.advanceTimersByTime(40);
        turns.record(block(process, true));
      }
    };
    pass('bacbacb');
    expect(await isNext(turns)).toBe(false);
    expect(await isNext(turns, 5 * APPEND_MS)).toBe(true);
    pass('acb'.repeat(7));
    expect(await isNext(turns)).toBe(true);
  });

  it('asks for a turn if the other one never ends its own', async () => {
    const askForTurn = vi.fn<() => Promise<void>>().mockResolvedValue();
    const turns = turnsAfterConflict({ askForTurn });
    turns.record(block('b'));
    const waiting = turns.next();
    for (let appends = 0; appends < 20; appends++) {
      await vi.advanceTimersByTimeAsync(APPEND_MS);
      turns.record(block('b'));
    }
    expect(askForTurn).toHaveBeenCalledOnce();
    turns.record(block('b', true));
    await waiting;
  });

  it('runs no transactions during the last append of its turn, since the other process appends next', async () => {
    const turns = turnsAfterConflict();
    turns.record(block('b', true));
    while (!turns.recordStart()) {
      vi.advanceTimersByTime(APPEND_MS);
      turns.record(block('a'));
    }
    let isReady = false;
    void turns.ready().then(() => (isReady = true));
    await vi.advanceTimersByTimeAsync(APPEND_MS);
    expect(isReady).toBe(false);
    turns.record(block('a', true));
    turns.record(block('b', true));
    await vi.advanceTimersByTimeAsync(0);
    expect(isReady).toBe(true);
  });
});
