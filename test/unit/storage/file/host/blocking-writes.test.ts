import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { stat } from 'node:fs/promises';

import { describe, expect, it, onTestFinished } from 'vitest';

import { BlockingWrites } from '../../../../../src/storage/file/host/blocking-writes.js';

/** Writes with a simulated clock. */
function writer() {
  const clock = { now: 0, events: 0 };
  const writes = new BlockingWrites(
    () => clock.now,
    () => clock.events,
  );
  /** Makes writes one after the other, and returns for each whether it has blocked. */
  async function write(count: number, { ms = 0.15, gap = 0.05, mayBlock = true, events = 0 } = {}) {
    const blocked: boolean[] = [];
    const takeTime = (blocks: boolean) => {
      clock.now += ms;
      // The end of a write in the pool is an event, too.
      clock.events += events + (blocks ? 0 : 1);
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
  it('switches to blocking I/O after about 15 fast writes in a row', async () => {
    const blocked = await writer().write(100);
    expect(blocked.slice(0, 10)).not.toContain(true);
    expect(blocked.slice(16)).not.toContain(false);
  });

  it.each([
    ['the disk is slow', { ms: 1.2 }],
    ['the program does other work in between', { gap: 1.2 }],
    ['the event loop has other I/O', { events: 1 }],
    ['it must not', { mayBlock: false }],
  ])('never blocks if %s', async (_, conditions) => {
    expect(await writer().write(500, conditions)).not.toContain(true);
  });

  it.each([
    ['the disk has stalled', { ms: 1000 }],
    ['one that must not block', { mayBlock: false }],
  ])('uses the thread pool for a while after %s', async (_, conditions) => {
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

  it('blocks again at once after a single write to another file', async () => {
    const [{ writes }, { write }] = [writer(), writer()];
    await write(100);
    let end!: (count: number) => void;
    const other = writes.run({ blocking: undefined, inPool: () => new Promise((resolve) => (end = resolve)) });
    expect(await write(1)).toEqual([false]);
    end(1);
    await other;
    expect(await write(20)).not.toContain(false);
  });

  it('switches to blocking I/O even if transactions are slower while it uses the thread pool', async () => {
    expect((await writer().write(100, { ms: 0.6, gap: 0.35 })).slice(20)).not.toContain(false);
  });

  it('keeps blocking during occasional other I/O, but not during sustained I/O', async () => {
    const { write } = writer();
    await write(100);
    expect([...(await write(5, { events: 1 })), ...(await write(50))]).not.toContain(false);
    expect((await write(100, { events: 1 })).slice(20)).not.toContain(true);
  });

  it('keeps blocking after one idle period, but not if every write follows an idle period', async () => {
    const { write } = writer();
    await write(100);
    expect([...(await write(1, { gap: 3_600_000 })), ...(await write(20))]).not.toContain(false);
    expect((await write(50, { gap: 20 })).slice(10)).not.toContain(true);
  });

  it('to a slow file does not block just because writes to another file are fast', async () => {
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
  it.each([
    [0.125, 12],
    [0.25, 24],
    [0.875, 48],
  ])('gets to run every millisecond if it is idle and writes take %f ms', async (ms, turns) => {
    const { write } = writer();
    await write(100, { ms, gap: 0 });
    expect(await turnsDuring(() => write(96, { ms, gap: 0 }))).toBe(turns);
  });

  it('gets to run even if the clock is frozen', async () => {
    const { write } = writer();
    await write(100);
    expect(await turnsDuring(() => write(160, { ms: 0, gap: 0 }))).toBe(10);
  });

  it('gets to run after each write if it has other work', async () => {
    const { clock, write } = writer();
    await write(100);
    const turnsWithWork = (count: number) =>
      turnsDuring(
        () => write(count),
        () => (clock.now += 0.11),
      );
    await turnsWithWork(20);
    expect(await turnsWithWork(100)).toBe(100);
  });

  it('is blocked for no longer than it has been idle', async () => {
    const { clock, write } = writer();
    const quick = { ms: 0.125, gap: 0 };
    await write(100, quick);
    const turns: number[] = [];
    clock.events++;
    await turnsDuring(
      () => write(60, quick),
      () => turns.push(clock.now),
    );
    expect(turns.slice(1, 7).map((at, i) => at - turns[i]!)).toEqual([0.125, 0.125, 0.25, 0.5, 1, 1]);
  });
});

it('finds out from Node whether the event loop has other I/O', async () => {
  let now = 0;
  const writes = new BlockingWrites(() => now);
  async function shareOfBlocking(beforeEach = () => {}) {
    let blocked = 0;
    for (let i = 0; i < 500; i++) {
      beforeEach();
      now += 0.25;
      await writes.run({ blocking: () => ++blocked, inPool: async () => (await stat('.')).size });
    }
    return blocked / 500;
  }
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void socket.close());
  await once(socket, 'listening');

  expect(await shareOfBlocking()).toBeGreaterThan(0.8);
  expect(await shareOfBlocking(() => socket.send('x', socket.address().port, '127.0.0.1'))).toBeLessThan(0.2);
});
