import { describe, expect, it } from 'vitest';

import { ArrivingBlocks } from '../../../../src/storage/jetstream/arriving-blocks.js';

const block = (index: number): Uint8Array => Uint8Array.of(index);
const never = new AbortController().signal;

/** Blocks for a follower that has read all that is stored before `next`. */
function arriving(next: number): ArrivingBlocks {
  const blocks = new ArrivingBlocks(next);
  blocks.isBehind = false;
  return blocks;
}

describe('blocks that arrive at a follower', () => {
  it('are taken in order, however they arrive', () => {
    const blocks = arriving(3);
    for (const index of [4, 3, 4, 2, 5]) blocks.add(index, block(index));
    expect([blocks.take(), blocks.take(), blocks.take(), blocks.take()]).toEqual([
      block(3),
      block(4),
      block(5),
      undefined,
    ]);
    expect(blocks.next).toBe(6);
    expect(blocks.isBehind).toBe(false);
  });

  it('reveal that one is missing', () => {
    const blocks = arriving(3);
    blocks.add(4, block(4));
    expect(blocks.take()).toBe(undefined);
    expect(blocks.isBehind).toBe(true);
    blocks.skip();
    expect(blocks.take()).toEqual(block(4));
  });

  it('are limited while the follower is slow', () => {
    const blocks = arriving(1);
    for (let index = 1; index <= 1_000; index++) blocks.add(index, block(index));
    expect(blocks.isBehind).toBe(true);
    let taken = 0;
    while (blocks.take() !== undefined) taken++;
    expect(taken).toBe(64);
  });

  it('end a wait, as does an abort; a timeout marks the follower as possibly behind', async () => {
    const blocks = arriving(1);
    const waiting = blocks.wait(60_000, never);
    blocks.add(1, block(1));
    await waiting;
    const ending = new AbortController();
    const aborted = blocks.wait(60_000, ending.signal);
    ending.abort();
    await aborted;
    await blocks.wait(60_000, ending.signal);
    expect(blocks.isBehind).toBe(false);
    await blocks.wait(1, never);
    expect(blocks.isBehind).toBe(true);
  });
});
