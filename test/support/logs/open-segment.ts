import { expect } from 'vitest';

import type { ByteLog } from '../../../src/log/byte-log.js';
import { collect } from '../async/async-iterables.js';
import { bodiesAfter, schemaOf } from './byte-log-contract.js';
import { SimulatedDisk } from './simulated-disk.js';
import { SimulatedHost } from './simulated-host.js';

// A log of one segment that is not closed, for tests that change its bytes as a crash would.

export const PATH = 'log/log-0000000000000001.avro';
export const OPTIONS = { segmentBytes: 1e6 };

/** Appends groups of entries. */
export async function append(log: ByteLog, count: number, size = 1): Promise<void> {
  for (let i = 0; i < count; i++) await log.append(bodiesAfter(log.head, size), schemaOf('a'));
}

/** An open log with entries that were appended one by one. */
export async function opened(entries: number) {
  const [host, disk] = [new SimulatedHost(), new SimulatedDisk()];
  const log = await host.plan(disk, OPTIONS).open();
  await append(log, entries);
  return { host, disk, log };
}

/** The head of the log when another process opens it from these bytes, or the code of the error. */
export async function headWith(
  { host, disk }: { host: SimulatedHost; disk: SimulatedDisk },
  bytes: Uint8Array,
  isCopy = false,
): Promise<unknown> {
  const copy = disk.copy();
  copy.replaceFile(PATH, bytes);
  host.kill();
  try {
    const log = await host.plan(copy, { ...OPTIONS, ...(isCopy && { isCopy }) }).open();
    expect((await collect(log.read(1))).map(({ body }) => body)).toEqual(bodiesAfter(0, log.head));
    await append(log, 1);
    await log.close();
    expect(await host.plan(copy).verify()).toMatchObject({ isWhole: true, isClean: true });
    return log.head - 1;
  } catch (error) {
    return (error as { code?: unknown }).code;
  }
}
