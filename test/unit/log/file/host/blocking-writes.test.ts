import { describe, expect, it } from 'vitest';

import { BlockingWrites } from '../../../../../src/log/file/host/blocking-writes.js';

/** Writes with a simulated clock. */
function writer() {
  const clock = { now: 0 };
  const writes = new BlockingWrites(() => clock.now);
  /** Makes writes one after the other, and returns for each whether it has blocked. */
  async function write(count: number, { ms = 0.15, gap = 0.05, mayBlock = true } = {}) {
    const blocked: boolean[] = [];
    const takeTime = (blocks: boolean) => {
      clock.now += ms;
      return blocked.push(blocks);
    };
    for (let i = 0; i < count; i++) {
      clock.now += gap;
      const blocking = mayBlock ? () => takeTime(true) : undefined;
      expect(await writes.run({ blocking, inPool: () => Promise.resolve(takeTime(false)) })).toBe(i + 1);
    }
    return blocked;
  }
  return { clock, writes, write };
}

/** The turns of the event loop during some work. */
async function turnsDuring(work: () => Promise<unknown>, eachTurn = () => {}) {
  let turns = 0;
  const turn = () => {
    turns++;
    eachTurn();
    next = setImmediate(turn);
  };
  let next = setImmediate(turn);
  await work();
  clearImmediate(next);
  return turns;
}

describe('a write', () => {
  it('blocks after some 15 quick ones in a row', async () => {
    const blocked = await writer().write(100);
    expect(blocked.slice(0, 10)).not.toContain(true);
    expect(blocked.slice(16)).not.toContain(false);
  });

  it.each([
    ['the disk is slow', { ms: 1.2 }],
    ['the program does other work in between', { gap: 0.3 }],
    ['it must not', { mayBlock: false }],
  ])('never blocks if %s', async (_, conditions) => {
    expect(await writer().write(500, conditions)).not.toContain(true);
  });

  it.each([
    ['the disk has stalled', { ms: 1000 }],
    ['a pause', { gap: 3_600_000 }],
    ['one that must not block', { mayBlock: false }],
  ])('uses the pool for a while after %s', async (_, conditions) => {
    const { write } = writer();
    await write(100);
    await write(1, conditions);
    const blocked = await write(150);
    expect(blocked.slice(0, 10)).not.toContain(true);
    expect(blocked.at(-1)).toBe(true);
  });

  it('does not block while another file is being written', async () => {
    const [{ writes }, { write }] = [writer(), writer()];
    let end!: (count: number) => void;
    const other = writes.run({ blocking: undefined, inPool: () => new Promise((resolve) => (end = resolve)) });
    expect(await write(100)).not.toContain(true);
    end(1);
    await other;
    expect(await write(100)).toContain(true);
  });

  it('does not block because another file is fast', async () => {
    const [fast, slow] = [writer(), writer()];
    for (let i = 0; i < 10; i++) {
      expect(await fast.write(100)).toContain(true);
      expect(await slow.write(1, { ms: 20 })).toEqual([false]);
    }
  });

  it('rejects with the error of a blocking call, and later ones go on', async () => {
    const { writes, write } = writer();
    await write(100);
    const blocking = () => {
      throw new Error('ENOSPC');
    };
    await expect(writes.run({ blocking, inPool: () => Promise.resolve(1) })).rejects.toThrow('ENOSPC');
    expect(await write(1)).toEqual([true]);
  });
});

describe('the event loop', () => {
  it('turns after every fourth blocking write if it is idle', async () => {
    const { write } = writer();
    await write(100);
    expect(await turnsDuring(() => write(100))).toBe(25);
  });

  it.each([
    [0.4, 50],
    [0.9, 100],
  ])('turns more often if writes take %f ms', async (ms, turns) => {
    const { write } = writer();
    await write(100, { ms });
    expect(await turnsDuring(() => write(100, { ms }))).toBe(turns);
  });

  it('turns after each one if it has other work', async () => {
    const { clock, write } = writer();
    await write(100);
    const turns = await turnsDuring(
      () => write(100),
      () => (clock.now += 0.1),
    );
    expect(turns).toBeGreaterThan(95);
  });
});
