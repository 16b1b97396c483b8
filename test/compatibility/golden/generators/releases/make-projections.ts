/**
 * Writes `projections-9f0e254`. Copy this file and `projections.ts` to `test/golden` of a checkout of that release, and
 * run there `npx tsx test/golden/make-projections.ts FOLDER`.
 */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { json, openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { program, projections } from './projections.js';

for (const [name, list] of Object.entries(projections)) {
  const dir = join(resolve(process.argv[2]!), name);
  const store = await openStore({ ...program, projections: list, codec: json, log: fileLog({ dir }) });
  for (const [id, stars] of [4, null].entries()) {
    await store.transact((tx) => {
      tx.votes.insert({ id, film: 'a', stars, cents: 2 + id });
      tx.emit('Voted', { stars });
    });
  }
  writeFileSync(`${dir}.avro`, await store.snapshot().toBytes());
  await store.close();
  // A lock names the process and the machine.
  for (const file of readdirSync(dir)) if (file.startsWith('lock')) rmSync(join(dir, file));
}
