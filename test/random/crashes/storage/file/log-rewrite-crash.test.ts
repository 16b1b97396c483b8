import { describe, expect, it } from 'vitest';

import type { ByteLog, LogChange } from '../../../../../src/log/byte-log.js';
import { bodiesAfter, bodyOf, collect, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { SimulatedDisk, withReader } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { snapshotBytes } from '../../../../support/logs/snapshot-bytes.js';

// Erases entries from a log with a crash or another fault at every call of the disk. Another process that opens the log
// must find all entries as they were, or all of them without the erased texts, and then in no file.

const COUNT = 12;
const schema = schemaOf('a');
const erased = (offset: number): boolean => offset % 5 === 2;

const change: LogChange = {
  entry: ({ offset }) => (erased(offset) ? bodyOf(offset, 'gone') : undefined),
  snapshot: () => Promise.resolve(undefined),
};

async function fill(log: ByteLog): Promise<void> {
  for (let i = 0; i < COUNT; i++) await log.append(bodiesAfter(log.head, 1, 'secret'), schema);
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    await Promise.resolve();
    yield snapshotBytes(COUNT);
  };
  await log.shelf.save(COUNT, chunks());
}

/** Fills a log and erases from it. Returns the number of entries that were acknowledged after that. */
async function run(host: SimulatedHost, disk: SimulatedDisk, before: () => void, isSecond: boolean): Promise<number> {
  const log = await host.plan(disk).open();
  await fill(log);
  if (isSecond) await (await log.rewrite!({ ...change, entry: () => undefined })).commit(bodyOf(log.head + 1), schema);
  before();
  let acknowledged = log.head;
  try {
    const rewrite = await log.rewrite!(change);
    await rewrite.commit(bodyOf(log.head + 1, 'erasure'), schema);
    acknowledged = log.head;
    await log.append(bodiesAfter(log.head, 1, 'next'), schema);
    acknowledged = log.head;
    await log.close();
  } catch {
    // Crashes and faults are expected.
  }
  return acknowledged;
}

/** Checks what another process finds. */
async function check(host: SimulatedHost, disk: SimulatedDisk, first: number, acknowledged: number): Promise<void> {
  host.kill();
  const log = await host.fireTimersUntil(host.plan(disk, { isCopy: false }).open());
  const texts = (await collect(log.read(log.floor))).map(({ body }) => new TextDecoder().decode(body));
  expect(log.head).toBeGreaterThanOrEqual(acknowledged);
  const isErased = log.head > first;
  const expected = (offset: number): string => (isErased && erased(offset) ? 'gone' : `secret ${offset}`);
  for (let offset = 1; offset <= COUNT; offset++) expect(texts[offset - 1]).toContain(expected(offset));
  await log.append(bodiesAfter(log.head, 2, 'more'), schema);
  await log.close();
  expect(await host.plan(disk).verify()).toMatchObject({ isWhole: true, isClean: true });
  const leftovers = disk.paths.filter((path) => /tmp|replace|aside|erased/.test(path));
  expect(leftovers.filter((path) => isErased || !path.includes('aside'))).toEqual([]);
  if (!isErased) return;
  for (const path of disk.paths) expect(new TextDecoder('latin1').decode(disk.bytesOf(path))).not.toContain('secret 2');
}

describe.each([
  ['of a log in an older format', false, 'linux'],
  ['of a log in the new format', true, 'linux'],
  ['on Windows, while a reader keeps all files open', false, 'windows'],
] as const)('an erasure %s', (_, isSecond, system) => {
  it('takes effect completely or not at all if the machine crashes, whatever unsynced data remain', async () => {
    const first = COUNT + (isSecond ? 1 : 0);
    let checks = 0;
    for (let call = 0, isOver = false; !isOver; call++) {
      const host = new SimulatedHost();
      const disk = withReader(new SimulatedDisk(system));
      const begin = (): void => {
        const start = disk.calls.length;
        disk.faults = (at) => (at === start + call ? 'crash' : undefined);
      };
      const acknowledged = await run(host, disk, begin, isSecond);
      isOver = !disk.isDown;
      const { names, bytes } = disk.unsynced;
      for (let remaining = 0; remaining <= names; remaining++) {
        for (const kept of new Set([0, bytes >> 1, bytes])) {
          try {
            await check(host, disk.afterCrash({ names: remaining, bytes: kept }), first, acknowledged);
          } catch (error) {
            const what = `crash at call ${call}, ${disk.calls.at(-1)}, with ${remaining} names and ${kept} bytes left`;
            throw new Error(`${what}: ${(error as Error).message}`, { cause: error });
          }
          checks++;
        }
      }
    }
    expect(checks).toBeGreaterThan(100);
  });

  it('takes effect completely or not at all if a call fails', async () => {
    const first = COUNT + (isSecond ? 1 : 0);
    for (const fault of ['EIO', 'ENOSPC'] as const) {
      for (let call = 0, hasFailed = true; hasFailed; call++) {
        const host = new SimulatedHost();
        const disk = withReader(new SimulatedDisk(system));
        hasFailed = false;
        const begin = (): void => {
          const start = disk.calls.length;
          disk.faults = (at) => {
            if (at !== start + call) return undefined;
            hasFailed = true;
            return fault;
          };
        };
        const acknowledged = await run(host, disk, begin, isSecond);
        const message = `${fault} at call ${call}, ${disk.calls[call]}`;
        await check(host, disk.afterKill(), first, acknowledged).catch((error: unknown) => {
          throw new Error(`${message}: ${(error as Error).message}`, { cause: error });
        });
      }
    }
  });
});
