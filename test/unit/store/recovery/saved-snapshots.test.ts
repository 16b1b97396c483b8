import { afterEach, describe, expect, it } from 'vitest';

import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { containerHead, readHead } from '../../../../src/codecs/bytes/avro-container.js';
import type { LogPlan } from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { errors, fill, openOn, put } from '../../../support/stores/durable-items.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

afterEach(() => expect(errors.splice(0)).toEqual([]));

/** A log of eight batches with snapshots at 4 and 8, compacted up to the first snapshot. */
async function withTwoSnapshots(): Promise<MemoryMedium> {
  const medium = new MemoryMedium();
  const store = await openOn(medium, { keep: { batches: 1 } });
  for (let n = 0; n < 2; n++) {
    await fill(store, 4);
    await store.saveSnapshot();
  }
  await store.close();
  return medium;
}

/** The position of a name in the header of a file. */
const positionOf = (bytes: Uint8Array, name: string): number =>
  String.fromCharCode(...bytes.subarray(0, 4096)).indexOf(name);

/** Changes the format number in the header of a snapshot. */
function withFormat(format: number, bytes: Uint8Array): Uint8Array {
  const reader = new ByteReader(bytes);
  const { schema, notes } = readHead(reader);
  const head = containerHead(schema, { ...Object.fromEntries(notes), 'memoir.format': String(format) });
  return Uint8Array.from([...head.bytes, ...bytes.subarray(reader.at)]);
}

describe('snapshots beside the log', () => {
  it('are saved every n batches, and the last two are kept', async () => {
    const medium = new MemoryMedium();
    const store = await openOn(medium, {}, { snapshotEvery: { batches: 10 }, keep: { batches: 5 } });
    for (let i = 0; i < 5; i++) {
      await fill(store, 10);
      await expect.poll(() => medium.snapshots.has(store.head)).toBe(true);
      await idle();
    }
    await store.close();
    expect([...medium.snapshots.keys()]).toEqual([40, 50]);
    expect([medium.floor, store.retainedFrom, store.stats().log.batches]).toEqual([41, 41, 5]);
    const again = await openOn(medium, {}, { keep: { batches: 5 } });
    expect([again.head, again.retainedFrom, again.now().items.get('a')]).toEqual([50, 41, { id: 'a', n: 50 }]);
    again.check();
    await again.close();
  });

  it('are skipped if damaged, in favor of an older one, and reported', async () => {
    const medium = await withTwoSnapshots();
    expect(medium.floor).toBe(5);
    medium.snapshots.get(8)![300]! ^= 1;
    const again = await openOn(medium);
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect([again.head, again.now().items.get('a')?.n]).toEqual([8, 8]);
    await again.close();
    medium.snapshots.get(4)![300]! ^= 1;
    await expect(openOn(medium)).rejects.toMatchObject({ code: 'Damaged', floor: 5 });
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect(medium.isOpen).toBe(false);
  });

  it('are replaced if damaged, before the log is compacted further', async () => {
    const medium = await withTwoSnapshots();
    medium.snapshots.get(8)![300]! ^= 1;
    const second = await openOn(medium, { keep: { batches: 1 } });
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect([...medium.snapshots.keys()]).toEqual([4]);
    await fill(second, 4);
    await second.saveSnapshot();
    await second.close();
    expect([...medium.snapshots.keys(), medium.floor]).toEqual([4, 12, 5]);
    medium.snapshots.get(12)![300]! ^= 1;
    const third = await openOn(medium);
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect([third.head, third.now().items.get('a')?.n]).toEqual([12, 12]);
    await third.close();
  });

  it.each(['kind', 'format', 'codec'])('are skipped if the %s in their header is damaged', async (name) => {
    const medium = await withTwoSnapshots();
    const newest = medium.snapshots.get(8)!;
    newest[positionOf(newest, `memoir.${name}`) + `memoir.${name}`.length + 1]! ^= 1;
    await (await openOn(medium)).close();
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect([...medium.snapshots.keys()]).toEqual([4]);
  });

  it('are skipped if any byte of their header is damaged', async () => {
    const head = new ByteReader((await withTwoSnapshots()).snapshots.get(8)!);
    readHead(head);
    const codec = positionOf(head.bytes, 'avro.codec') + 'avro.codec'.length + 1;
    for (const at of [0, 1, 2, 3, codec, codec + 3, head.at - 1]) {
      const medium = await withTwoSnapshots();
      medium.snapshots.get(8)![at]! ^= 1;
      const again = await openOn(medium);
      expect(errors.splice(0), `byte ${at}`).toMatchObject([{ code: 'Damaged', offset: 8, byte: 0 }]);
      expect([...medium.snapshots.keys()], `byte ${at}`).toEqual([4]);
      expect([again.head, again.now().items.get('a')?.n]).toEqual([8, 8]);
      await again.close();
    }
  });

  it.each([
    ['zeros', (bytes: Uint8Array) => bytes.fill(0, 0, 512)],
    ['nothing', () => new Uint8Array(0)],
    ['three bytes', (bytes: Uint8Array) => bytes.slice(0, 3)],
    ['something else', () => new TextEncoder().encode('no Avro file')],
  ])('are skipped if they begin with %s', async (_what, change) => {
    const medium = await withTwoSnapshots();
    medium.snapshots.set(8, change(medium.snapshots.get(8)!));
    await (await openOn(medium)).close();
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged', offset: 8, byte: 0 }]);
    expect([...medium.snapshots.keys()]).toEqual([4]);
  });

  it('are skipped if their state hash is wrong and the store keeps one', async () => {
    const medium = await withTwoSnapshots();
    const { length } = medium.snapshots.get(8)!;
    // The state hash is followed by the checksum and a marker, which take 20 bytes.
    medium.snapshots.get(8)![length - 21]! ^= 1;
    await (await openOn(medium)).close();
    expect([...medium.snapshots.keys()]).toEqual([4, 8]);
    await (await openOn(medium, { stateHash: true })).close();
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged', offset: 8 }]);
    expect([...medium.snapshots.keys()]).toEqual([4]);
  });

  it('are kept if only a newer version can read them', async () => {
    const medium = await withTwoSnapshots();
    medium.snapshots.set(8, withFormat(99, medium.snapshots.get(8)!));
    await (await openOn(medium)).close();
    expect(errors.splice(0)).toMatchObject([{ code: 'FormatUnknown', offset: 8 }]);
    expect([...medium.snapshots.keys()]).toEqual([4, 8]);
  });

  it('are kept if none is intact', async () => {
    const medium = await withTwoSnapshots();
    for (const offset of [4, 8]) medium.snapshots.get(offset)![300]! ^= 1;
    await expect(openOn(medium)).rejects.toMatchObject({ code: 'Damaged', floor: 5 });
    expect(errors.splice(0)).toHaveLength(2);
    expect([...medium.snapshots.keys()]).toEqual([4, 8]);
  });

  it('do not allow compaction before there are two', async () => {
    const medium = new MemoryMedium();
    const store = await openOn(medium, { keep: { batches: 1 } });
    await fill(store, 4);
    await store.saveSnapshot();
    await store.close();
    medium.snapshots.get(4)!.fill(0);
    const again = await openOn(medium);
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect(again.now().items.get('a')?.n).toBe(4);
    await again.close();
  });

  it('of batches that the log has lost are not used for the batches that replaced them', async () => {
    const medium = new MemoryMedium();
    const store = await openOn(medium);
    await fill(store, 5);
    await store.saveSnapshot();
    await store.close();
    medium.entries.length = 3;
    medium.lineage = 'b'.repeat(32);
    const second = await openOn(medium);
    for (let n = 100; n < 106; n++) await put(second, n > 103 ? 'b' : 'a', n);
    const rows = [...second.now().items.scan()];
    await second.close();
    const third = await openOn(medium);
    expect([...third.now().items.scan()]).toEqual(rows);
    third.check();
    await third.close();
  });

  it('release the history that they hold if saving fails', async () => {
    const medium = new MemoryMedium();
    const plan = medium.plan({ snapshotEvery: { batches: 1 } });
    const failing: LogPlan = {
      ...plan,
      async open() {
        const log = await plan.open();
        const shelf = { ...log.shelf, save: () => Promise.reject(new RangeError('full')) };
        return Object.defineProperty(log, 'shelf', { value: shelf });
      },
    };
    const store = await openOn(medium, { log: failing });
    await put(store, 'a');
    await expect.poll(() => errors.splice(0)).toEqual([new RangeError('full')]);
    await expect(store.saveSnapshot()).rejects.toThrow('full');
    expect(store.holders()).toEqual([]);
    await put(store, 'b');
    await store.close();
    expect(errors.splice(0)).toEqual([new RangeError('full')]);
  });
});
