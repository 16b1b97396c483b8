import { describe, expect, it } from 'vitest';

import { asChunks } from '../../../../src/codecs/bytes/byte-arrays.js';
import type { FileLogOptions } from '../../../../src/entries/log-file.js';
import type { ByteLog } from '../../../../src/log/byte-log.js';
import { bodiesAfter, bodyOf, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { bodiesOf, LogStandby } from '../../../support/logs/log-standby.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { snapshotBytes } from '../../../support/logs/snapshot-bytes.js';

const FIRST = 'log/log-0000000000000001.avro';
const LONG_TEXT = 'x'.repeat(40_000);

async function append(log: ByteLog, blocks: number, text = 'entry', schema = 'a'): Promise<void> {
  for (let i = 0; i < blocks; i++) await log.append(bodiesAfter(log.head, 1, text), schemaOf(schema));
}

/** A writer, and a standby that has read its first entries. */
async function setUp(blocks: number, options: Partial<FileLogOptions> = {}, text = 'entry') {
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  const plan = (more: Partial<FileLogOptions> = {}) => host.plan(disk, { segmentBytes: 2 ** 26, ...options, ...more });
  const writer = await plan().open();
  await append(writer, blocks, text);
  return { disk, host, plan, writer, standby: await LogStandby.start(plan()) };
}

describe('a takeover of a folder', () => {
  /** The share of a log of 30 large blocks that opening reads. */
  async function shareRead(end: 'close' | 'kill', options: Partial<FileLogOptions>): Promise<number> {
    const { host, plan, writer, standby } = await setUp(30, options, LONG_TEXT);
    if (end === 'close') await writer.close();
    host.kill();
    let bytes = 0;
    const { log, isWarm } = await standby.takeOver(plan({ onRead: (count) => (bytes += count) }));
    const share = bytes / (30 * LONG_TEXT.length);
    expect(isWarm).toBe(true);
    expect(await bodiesOf(log)).toEqual(standby.bodies);
    expect(await bodiesOf(log, 29)).toEqual(standby.bodies.slice(28));
    return share;
  }

  it.each([
    ['kill', { fsync: 'always' }],
    ['close', { fsync: 'always' }],
    ['close', { fsync: 'never' }],
    ['kill', { fsync: 'always', segmentBytes: 600_000 }],
  ] as const)('reads little of what the standby has verified, after a %s with %o', async (end, options) => {
    expect(await shareRead(end, options)).toBeLessThan(0.2);
  });

  it.each(['never', { everyMs: 5 }] as const)('reads the newest segment after a kill with fsync: %o', async (fsync) => {
    expect(await shareRead('kill', { fsync })).toBeGreaterThan(1);
  });

  it('goes by the policy of the old writer, not by its own', async () => {
    const { disk, host, plan, writer, standby } = await setUp(5, { fsync: 'never' });
    disk.faults = (_, name, path) => (name === 'sync' && path === FIRST ? 'EIO' : undefined);
    await expect(writer.close()).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    disk.faults = () => undefined;
    await standby.takeOver(plan({ fsync: 'always' }));
    host.kill();
    expect((await host.plan(disk.afterCrash({ names: 0, bytes: 0 })).open()).head).toBe(5);
  });

  it('copies the whole newest segment if the old writer may still run', async () => {
    const { disk, host, plan, standby } = await setUp(5);
    const { log, isWarm } = await standby.takeOver(plan({ takeOver: true }));
    expect(isWarm).toBe(true);
    await append(log, 1);
    host.kill();
    expect((await host.plan(disk.afterCrash({ names: 0, bytes: 0 })).open()).head).toBe(6);
  });

  it('recovers the entries and segments that the standby has not seen', async () => {
    const { host, plan, writer, standby } = await setUp(3, { segmentBytes: 600 });
    await append(writer, 20);
    host.kill();
    const { log, isWarm } = await standby.takeOver(plan());
    expect([log.head, isWarm]).toEqual([23, true]);
  });

  it('keeps the complete entries of a torn block, which the standby then reads', async () => {
    const { disk, host, plan, writer, standby } = await setUp(2);
    await writer.append(bodiesAfter(2, 3), schemaOf('a'));
    disk.replaceFile(FIRST, disk.bytesOf(FIRST).slice(0, -20));
    host.kill();
    const log = await plan().open(standby.source);
    expect([log.head, standby.source.matches(log)]).toEqual([4, false]);
    await standby.catchUp();
    expect(standby.source.matches(log)).toBe(true);
  });

  it('does not extend a file that has lost blocks which the standby has read', async () => {
    const { disk, host, plan, writer, standby } = await setUp(1);
    const short = disk.bytesOf(FIRST);
    await append(writer, 3);
    await standby.catchUp();
    disk.replaceFile(FIRST, short);
    host.kill();
    const { log, isWarm } = await standby.takeOver(plan());
    expect([log.head, isWarm]).toEqual([1, false]);
    expect(disk.bytesOf(FIRST)).toEqual(short);
  });

  it('ignores the positions that the standby has read before an erasure', async () => {
    const { host, plan, writer } = await setUp(20, {}, LONG_TEXT);
    const erase = async (lengths: Readonly<Record<number, number>>): Promise<void> => {
      const entry = ({ offset }: { readonly offset: number }) =>
        offset in lengths ? bodyOf(offset, 'y'.repeat(lengths[offset]!)) : undefined;
      const rewrite = await writer.rewrite!({ entry, snapshot: (bytes) => Promise.resolve(bytes) });
      await rewrite.commit(bodyOf(writer.head + 1), schemaOf('b'));
    };
    // Only the newest segment gets another header in an erasure.
    await append(writer, 1, 'entry', 'b');
    await erase({ 1: 40_000, 15: 10_000 });
    const standby = await LogStandby.start(plan());
    // The blocks between these entries move, while the last block stays in its place.
    await erase({ 1: 10_000, 15: 40_000 });
    const expected = await bodiesOf(writer, 9);
    host.kill();
    const { log, isWarm } = await standby.takeOver(plan());
    expect(await bodiesOf(log, 9)).toEqual(expected);
    expect(isWarm).toBe(false);
  });
});

describe('the standby of a folder', () => {
  it('only reads', async () => {
    const { disk, plan, writer, standby } = await setUp(1);
    await append(writer, 1);
    const from = disk.calls.length;
    await standby.catchUp();
    await plan().standBy!();
    await plan().isLocked!();
    await expect(plan().open(standby.source)).rejects.toMatchObject({ code: 'LogLocked' });
    const methods = new Set(disk.calls.slice(from).map((call) => call.split(' ')[0]));
    expect(methods).toEqual(new Set(['list', 'open', 'size', 'read', 'makeDir']));
  });

  /** The writer takes back entry 3 after the standby has read it, and the next writer appends another one. */
  async function withReplacedEntry() {
    const { disk, host, plan, writer, standby } = await setUp(2);
    const before = disk.bytesOf(FIRST);
    await append(writer, 1, 'first');
    await standby.catchUp();
    disk.replaceFile(FIRST, before);
    host.kill();
    const next = await plan().open();
    await append(next, 1, 'other');
    return { plan, next, standby };
  }

  it('does not match a log with another entry at the same head', async () => {
    const { plan, next, standby } = await withReplacedEntry();
    await next.close();
    const log = await plan().open(standby.source);
    expect([log.head, standby.source.head, standby.source.matches(log)]).toEqual([3, 3, false]);
    await expect(standby.source.look()).rejects.toMatchObject({ code: 'LineageChanged' });
    expect(standby.source.hasDiverged).toBe(true);
  });

  it('diverges if the segment with a replaced entry is compacted before it looks again', async () => {
    const { next, standby } = await withReplacedEntry();
    await append(next, 1, 'entry', 'b');
    await next.compact(4);
    await standby.source.look();
    expect([standby.source.head, standby.source.hasDiverged, standby.source.matches(next)]).toEqual([4, true, false]);
  });

  it('continues after the compaction of a segment that it has read', async () => {
    const { writer, standby } = await setUp(3);
    await append(writer, 1, 'entry', 'b');
    await writer.compact(4);
    await standby.source.look();
    expect([standby.source.hasDiverged, standby.source.matches(writer)]).toEqual([false, true]);
  });

  it.each([0, 1])('diverges in a reset to the same offset and lineage, and %i appends', async (appends) => {
    const { plan, writer, standby } = await setUp(3);
    await writer.begin({ lineage: writer.lineage, offset: 3, snapshot: asChunks(snapshotBytes(3)) });
    const late = await LogStandby.start(plan());
    await append(writer, appends);
    await standby.catchUp();
    await late.catchUp();
    expect([standby.source.hasDiverged, standby.source.matches(writer)]).toEqual([true, false]);
    expect([late.source.hasDiverged, late.source.matches(writer)]).toEqual([false, true]);
  });

  it('does not match a copy, which has another lineage', async () => {
    const { plan, writer, standby } = await setUp(3);
    await writer.close();
    expect((await standby.takeOver(plan({ isCopy: true }))).isWarm).toBe(false);
  });
});
