import { expect, it } from 'vitest';

import { containerHead, readHead } from '../../../../src/codecs/bytes/avro-container.js';
import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { snapshotBytes } from '../../../support/logs/snapshot-bytes.js';

const SEGMENT = 'log/log-0000000000000001.avro';
const SNAPSHOT = 'log/snapshot-0000000000000002.avro';

/** A log in which one file has another valid header, and contents that this version cannot read. */
async function logWith(file: string, changes: object, codec: string) {
  const disk = new SimulatedDisk();
  const plan = new SimulatedHost().plan(disk);
  const log = await plan.open();
  await log.append(bodiesAfter(0, 2), schemaOf('a'));
  await log.close();
  disk.replaceFile(SNAPSHOT, snapshotBytes(2));
  const { schema, notes } = readHead(new ByteReader(disk.bytesOf(file)));
  const { bytes } = containerHead(schema, { ...Object.fromEntries(notes), ...changes }, codec);
  disk.replaceFile(file, Uint8Array.of(...bytes, 1, 2, 3));
  return { disk, plan };
}

it.each([
  [SEGMENT, {}, 'zstandard'],
  [SEGMENT, { 'memoir.format': '99' }, 'null'],
  [SEGMENT, { 'memoir.kind': 'journal' }, 'null'],
  [SEGMENT, { 'memoir.fsync': 'grouped' }, 'null'],
  [SNAPSHOT, {}, 'zstandard'],
  [SNAPSHOT, { 'memoir.format': '99' }, 'null'],
])('refuses to repair %s with %j and the codec %s, and changes nothing', async (file, changes, codec) => {
  const { disk, plan } = await logWith(file, changes, codec);
  const contents = () => [SEGMENT, SNAPSHOT, 'log/clean'].map((path) => disk.bytesOf(path));
  const before = contents();
  for (const options of [{}, { from: 'backup' }, { latest: new Date(0) }])
    await expect(plan.repair(options)).rejects.toMatchObject({ code: 'FormatUnknown', file });
  expect(contents()).toEqual(before);
});

it.each([SEGMENT, SNAPSHOT])('repairs %s if its header does not match its hash', async (file) => {
  const { disk, plan } = await logWith(file, {}, 'zstandard');
  const bytes = disk.bytesOf(file);
  disk.replaceFile(file, bytes.with(bytes.length - 4, bytes.at(-4)! ^ 1));
  expect((await plan.repair()).after).toMatchObject({ isWhole: true, head: 2 });
});
