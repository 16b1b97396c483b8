/**
 * Writes the files of a release, with its code. Copy this file and `release.ts` to `test/golden` of a checkout of the
 * release, and run there `npx tsx test/golden/make-release.ts FOLDER`.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { json } from 'memoir';
import { avro } from 'memoir/avro';

import { applyEntries, createMachine, folders } from './release.js';

const folder = resolve(process.argv[2]!);
mkdirSync(folder);
for (const codec of [avro, json]) {
  for (const [name, write] of Object.entries(folders)) {
    const dir = join(folder, codec.name, name);
    writeFileSync(`${dir}.txt`, await write(dir, codec));
    // A lock names the process and the machine.
    for (const file of readdirSync(dir)) if (file.startsWith('lock')) rmSync(join(dir, file));
  }
  const machine = createMachine(codec);
  applyEntries(machine);
  const snapshot = machine.snapshot();
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshot.persist()) chunks.push(chunk);
  snapshot.release();
  writeFileSync(join(folder, codec.name, 'machine.avro'), Buffer.concat(chunks));
  writeFileSync(join(folder, codec.name, 'machine.txt'), applyEntries(machine));
}
