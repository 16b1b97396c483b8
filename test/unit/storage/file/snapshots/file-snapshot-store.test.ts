import { expect, it } from 'vitest';

import { asChunks } from '../../../../../src/codecs/bytes/byte-arrays.js';
import { FileSnapshotStore } from '../../../../../src/storage/file/snapshots/file-snapshot-store.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';

it('keeps a snapshot that is saved again while its earlier file awaits removal', async () => {
  const shelf = new FileSnapshotStore(new SimulatedDisk(), 'log', () => Promise.resolve());
  const save = (offset: number) => shelf.save(offset, asChunks(Uint8Array.of(offset)));
  await save(1);
  await save(2);
  await shelf.remove([1]);
  expect(shelf.obsolete).toEqual([shelf.nameOf(1)]);
  await save(1);
  await save(3);
  await shelf.remove([2]);
  expect(await shelf.list()).toEqual([3, 1]);
});
