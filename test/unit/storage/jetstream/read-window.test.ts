import { expect, it } from 'vitest';

import { ReadWindow } from '../../../../src/storage/jetstream/read-window.js';

/** The largest number of reads that run at the same time, after the first 50. */
async function mostReads(window: ReadWindow, bytes: number): Promise<number> {
  const message = new Uint8Array(bytes);
  let [started, running, most] = [0, 0, 0];
  const read = async () => {
    running++;
    if (++started > 50) most = Math.max(most, running);
    await new Promise((resolve) => setTimeout(resolve));
    running--;
    return message;
  };
  await Promise.all(Array.from({ length: 120 }, () => window.run(read)));
  return most;
}

it('allows many reads of small messages, and few of large ones', async () => {
  const window = new ReadWindow();
  expect(await mostReads(window, 100)).toBe(32);
  expect(await mostReads(window, 2 ** 20)).toBe(4);
  expect(await mostReads(window, 2 ** 23)).toBe(1);
  expect(await mostReads(window, 0)).toBe(32);
});

it('does not grow while it is hardly used, and shrinks when reads fail', async () => {
  const window = new ReadWindow();
  for (let i = 0; i < 50; i++) await window.run(() => Promise.resolve(undefined));
  expect(window.size).toBe(4);
  for (let i = 0; i < 5; i++) await expect(window.run(() => Promise.reject(new Error('lost')))).rejects.toThrow('lost');
  expect(window.size).toBe(1);
});
