/**
 * Writes `documents-bb1e1b1`. Copy this folder to the same place in a checkout of the release, and run there:
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-documents.ts FOLDER
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { mock } from 'node:test';

import { json, openStore, type ByteCodec } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';

import { heap } from '../../../../../src/platform/runtime/heap.js';
import { definitionsOf, describeDocuments, edit, openDocuments, type Documents, type Release } from './documents.js';

/** Beyond this length, a log records a checksum of each projection's code. */
const LONG_LOG = 100_000;

const folder = resolve(process.argv[2]!);
mkdirSync(folder);

async function editWithSnapshots(store: Documents, snapshots: number): Promise<void> {
  for (let i = 0; i < snapshots; i++) {
    await edit(store, 12);
    await store.saveSnapshot();
  }
  await edit(store, 9);
}

/** Describes the folder as a restart finds it. */
async function describe(dir: string, codec: ByteCodec, release?: Release): Promise<void> {
  await using store = await openDocuments(dir, codec, release);
  writeFileSync(`${dir}.txt`, await describeDocuments(store));
  assert.deepEqual(store.errors, []);
}

async function writePacked(dir: string, codec: ByteCodec): Promise<void> {
  const store = await openDocuments(dir, codec);
  await editWithSnapshots(store, 2);
  await store.close();
  await describe(dir, codec);
}

async function writeCompacted(dir: string): Promise<void> {
  const store = await openDocuments(dir, avro, {}, { segmentBytes: 16_000 });
  await editWithSnapshots(store, 3);
  await store.close();
  await fileLog({ dir }).compact({ keep: 20 });
  await describe(dir, avro);
}

/** A release rebuilds `words`, and the next one changes its code and keeps its rows. */
async function writeRebuilt(dir: string): Promise<void> {
  const kept = { version: 2, factor: 100, keepRows: true };
  for (const release of [{}, { version: 2, factor: 10 }, kept]) {
    await using store = await openDocuments(dir, avro, release);
    await edit(store, 6);
    if (release !== kept) await store.saveSnapshot();
  }
  await describe(dir, avro, kept);
}

/** `store.compact` deletes the first segments, and leaves the snapshots that only they needed. */
async function writeLong(dir: string): Promise<void> {
  {
    await using store = await openDocuments(dir, avro, {}, { fsync: 'never', snapshotEvery: { batches: 60_000 } });
    await edit(store, 3);
    while (store.head < LONG_LOG)
      await Promise.all(Array.from({ length: 1000 }, () => store.transact((tx) => tx.nextId('filler'))));
  }
  {
    await using store = await openDocuments(dir, avro, {}, { segmentBytes: 16_000 });
    await editWithSnapshots(store, 2);
    store.compact(store.head - 15);
  }
  await describe(dir, avro);
}

/** A changed fold of `words` continues the rows of the first one, because the heap has no room for a repair. */
async function writeMixed(dir: string): Promise<void> {
  {
    await using store = await openDocuments(dir, avro);
    await edit(store, 6);
  }
  const hasRoom = mock.method(heap, 'hasRoomFor', () => false);
  await using store = await openDocuments(dir, avro, { factor: 10 });
  await edit(store, 6);
  await store.close();
  hasRoom.mock.restore();
}

/** Each process writes one batch without a scrub, so the hidden state of `total` is found after it has done harm. */
async function writeHidden(dir: string): Promise<void> {
  const release = { hidesState: true };
  for (let i = 0; i < 3; i++) {
    const options = { ...definitionsOf(release), scrub: false, log: fileLog({ dir }) };
    await using store = await openStore(options);
    await edit(store, 1);
  }
  await using _ = await openDocuments(dir, avro, release);
}

for (const codec of [avro, json]) await writePacked(join(folder, `packed-${codec.name}`), codec);
await writeCompacted(join(folder, 'compacted'));
await writeRebuilt(join(folder, 'rebuilt'));
await writeLong(join(folder, 'long'));
await writeMixed(join(folder, 'mixed'));
await writeHidden(join(folder, 'hidden'));
// A lock names the process and the machine.
for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' }))
  if (/lock-\d+$/.test(path)) rmSync(join(folder, path));
