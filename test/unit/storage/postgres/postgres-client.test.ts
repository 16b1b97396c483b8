import { EventEmitter } from 'node:events';

import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { PostgresClient } from '../../../../src/storage/postgres/postgres-client.js';

const REBUILD = new Uint8Array(2 ** 26);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A statement's answer after a delay in ms: no rows, or an error. */
type Answer = readonly [ms: number, error?: Error];

/** Writes a block with the default `timeoutMs` of 30 s. The server gives these answers to the attempts, in order. */
async function write(block: Uint8Array, ...answers: Answer[]) {
  let attempts = 0;
  const query = ({ text }: { readonly text: string }) =>
    new Promise((resolve, reject) => {
      const [ms, error] = text === 'rollback' ? [0] : answers[attempts++]!;
      setTimeout(() => (error === undefined ? resolve({ rows: [] }) : reject(error)), ms);
    });
  const connection = Object.assign(new EventEmitter(), { query, release() {} });
  const connect = (done: (error: undefined, client: unknown) => void) => done(undefined, connection);
  const client = new PostgresClient({ pool: Object.assign(new EventEmitter(), { connect, options: {} }) as never });
  const outcome = client.query('insert', [block]).then(
    () => 'written',
    (error: Error) => error.message,
  );
  await vi.advanceTimersByTimeAsync(300_000);
  await client.close();
  return { outcome: await outcome, attempts };
}

it('gives one attempt to write 64 MiB eight times timeoutMs', async () => {
  expect(await write(REBUILD, [239_000])).toEqual({ outcome: 'written', attempts: 1 });
  expect(await write(REBUILD, [241_000])).toEqual({ outcome: expect.stringContaining('240000 ms'), attempts: 1 });
});

it('retries a large write whose connection is lost after more than timeoutMs', async () => {
  const lost = new Error('Connection terminated unexpectedly');
  expect(await write(REBUILD, [60_000, lost], [60_000])).toEqual({ outcome: 'written', attempts: 2 });
});

it('retries an ordinary write after a sixth of timeoutMs', async () => {
  expect(await write(REBUILD.subarray(0, 2 ** 23), [5001], [1])).toEqual({ outcome: 'written', attempts: 2 });
});
