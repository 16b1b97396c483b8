/**
 * Writes the files of a release, with its code. Copy this folder to the same place in a checkout of the release, and
 * run there `npx tsx test/compatibility/golden/generators/releases/make-release.ts FOLDER`.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { json, type ByteCodec } from 'memoir';
import { avro } from 'memoir/avro';
import { sharedLog } from 'memoir/log/shared';

import { nodeHost } from '../../../../../src/storage/file/host/node-host.js';
import { BackupWriter } from '../../../../../src/storage/s3/backup-writer.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { MemoryBucket } from '../../../../support/logs/memory-bucket.js';
import { savedMedium } from './make-followers.js';
import { applyEntries, createMachine, describeStore, folders, openFolder, openLog, write } from './release.js';

/** Writes a shared log with a snapshot, and batches after it. */
async function writeSharedLog(path: string, codec: ByteCodec): Promise<void> {
  const medium = new BlockMedium();
  const store = await openLog(sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', codec }));
  await write(store, 3);
  await store.saveSnapshot();
  await write(store, 2);
  writeFileSync(`${path}.txt`, await describeStore(store));
  await store.close();
  writeFileSync(`${path}.json`, `${JSON.stringify(savedMedium(medium))}\n`);
}

/** Writes the objects of a backup in S3, after three rounds: the whole folder, a snapshot, and further batches. */
async function writeBucket(path: string, codec: ByteCodec): Promise<void> {
  const dir = `${path}-source`;
  const bucket = new MemoryBucket();
  const writer = new BackupWriter({ host: nodeHost(), dir, store: bucket, now: Date.now, onWarning: console.error });
  const store = await openFolder(dir, codec);
  for (let round = 1; round <= 3; round++) {
    await write(store, 2);
    if (round === 2) await store.saveSnapshot();
    await writer.update();
  }
  writeFileSync(`${path}.txt`, await describeStore(store));
  await store.close();
  rmSync(dir, { recursive: true });
  mkdirSync(join(path, 'data'), { recursive: true });
  for (const [key, bytes] of bucket.objects) writeFileSync(join(path, key), bytes);
}

const folder = resolve(process.argv[2]!);
mkdirSync(folder);
for (const codec of [avro, json]) {
  for (const [name, writeFolder] of Object.entries(folders)) {
    const dir = join(folder, codec.name, name);
    writeFileSync(`${dir}.txt`, await writeFolder(dir, codec));
    // A lock names the process and the machine.
    for (const file of readdirSync(dir)) if (file.startsWith('lock')) rmSync(join(dir, file));
  }
  await writeSharedLog(join(folder, codec.name, 'shared-log'), codec);
  await writeBucket(join(folder, codec.name, 's3'), codec);
  const machine = createMachine(codec);
  applyEntries(machine);
  const snapshot = machine.snapshot();
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshot.persist()) chunks.push(chunk);
  snapshot.release();
  writeFileSync(join(folder, codec.name, 'machine.avro'), Buffer.concat(chunks));
  writeFileSync(join(folder, codec.name, 'machine.txt'), applyEntries(machine));
}
