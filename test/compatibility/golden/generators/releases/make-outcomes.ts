/**
 * Writes `outcomes-…`: the calls of `outcomes.ts` as the entries of a machine, and as the batches of a folder.
 * Copy this folder to the same place in a checkout of the release, and run there:
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-outcomes.ts FOLDER [--only-machine]
 *
 * Versions after 0.13 refuse the folder's `migrate` step as a new step, so they need `--only-machine`.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { json, openStore, table, type ByteCodec } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';

import {
  applyNext,
  CALLS,
  createMachine,
  describeFolder,
  NOW,
  OldContact,
  openFolder,
  type RecordedMachine,
} from './outcomes.js';

/** Some of the calls are meant to fail. */
const ignore = () => undefined;

async function writeMachine(path: string, codec: ByteCodec): Promise<void> {
  using machine = createMachine(codec);
  const entries = Array.from(machine.setupEntries({ at: NOW }), (data) => applyNext(machine, data));
  let snapshotIndex = 0;
  for (const calls of CALLS) {
    for (const [name, input, id] of calls)
      entries.push(applyNext(machine, machine.encode(name, input as never, { at: NOW, id })));
    for (const data of machine.timerEntries({ at: NOW })) entries.push(applyNext(machine, data));
    if (snapshotIndex > 0) continue;
    snapshotIndex = machine.appliedIndex;
    writeFileSync(`${path}.avro`, await machine.store.snapshot().toBytes());
  }
  const recorded: RecordedMachine = { snapshotIndex, entries };
  writeFileSync(`${path}.json`, `${JSON.stringify(recorded, undefined, 2)}\n`);
}

async function writeFolder(dir: string, codec: ByteCodec): Promise<void> {
  const tables = { contacts: table(OldContact, { primaryKey: 'id' }) };
  const older = await openStore({ tables, log: fileLog({ dir, codec }), clock: () => NOW });
  await older.transact((tx) => tx.contacts.insert({ id: 'ada', name: 'Ada', note: 'ring twice' }));
  await older.close();

  const store = await openFolder(dir, codec, ignore);
  for (const calls of CALLS) {
    for (const [name, input, id] of calls) await store.run(name, input as never, id ? { id } : {}).catch(ignore);
    await store.fireTimers();
    if (calls === CALLS[0]) await store.saveSnapshot();
  }
  await store.close();

  const reopened = await openFolder(dir, codec, console.error);
  writeFileSync(`${dir}.txt`, await describeFolder(reopened));
  await reopened.close();
  // A lock names the process and the machine.
  for (const file of readdirSync(dir)) if (file.startsWith('lock')) rmSync(join(dir, file));
}

for (const codec of [avro, json]) {
  const folder = resolve(process.argv[2]!, codec.name);
  mkdirSync(folder, { recursive: true });
  await writeMachine(join(folder, 'machine'), codec);
  if (process.argv[3] !== '--only-machine') await writeFolder(join(folder, 'folder'), codec);
}
