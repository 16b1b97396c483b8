/**
 * Writes the folders of a new format:
 * `npx tsx test/compatibility/golden/generators/formats/make.ts format-1`, or `events-1` for a
 * store with events, `ids-2` for one with generated ids, `erased-3` for one with erased values, `streams-4` for one
 * with streams as state, `streams-5` for one with both, or `releases-6` and `releases-7` for several releases, without
 * and with an erasure, `timers-6` for one with timers, `command-timers` for timers that run commands, or `packed-10`
 * and `packed-11` for updates as edits. Existing folders are never written again: they stand for the data of users.
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { avro } from '../../../../../src/entries/avro.js';
import { json, openStore, type DurableStore } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { documentOptions, editAt, editUpTo } from '../../../../support/logs/edited-documents.js';
import { writeErased } from './erased-history.js';
import { writeIds } from './id-history.js';
import { eventTables, goldenEvents, writeEvents } from './event-history.js';
import { goldenTables, timeAfter, write } from './history.js';
import { writeCommandTimers, writeTimers } from './timer-history.js';
import { writeReleases } from './three-releases.js';
import { streamOptions, writeStreams } from './stream-history.js';

const name = process.argv[2]!;
const folder = join(import.meta.dirname, '../..', name);
if (existsSync(folder)) throw new Error(`${folder} exists already, and must not be written again`);
for (const codec of [avro, json]) {
  const dir = join(folder, codec.name);
  const log = fileLog({ dir, codec });
  if (name.startsWith('events')) {
    const options = { tables: eventTables, events: goldenEvents, log, clock: () => timeAfter(store.head) };
    const store: DurableStore<typeof eventTables, typeof goldenEvents> = await openStore(options);
    await writeEvents(store);
    await store.close();
  } else if (name.startsWith('streams')) {
    const store = await openStore({ ...streamOptions, log });
    await writeStreams(store, name === 'streams-5');
    await store.close();
  } else if (name.startsWith('releases')) {
    await writeReleases(log, name === 'releases-7');
  } else if (name.startsWith('timers')) {
    await writeTimers(log);
  } else if (name === 'command-timers') {
    await writeCommandTimers(log);
  } else if (name.startsWith('packed')) {
    await using store = await openStore({ ...documentOptions, log });
    // In one block, so that some patches refer to a base by its distance.
    await Promise.all(Array.from({ length: 12 }, (_, i) => store.transact(editAt(i + 1))));
    await editUpTo(store, 30);
    if (name === 'packed-11') await store.erase({ table: 'documents', key: 1 }, { fields: { text: 'erased' } });
  } else if (name.startsWith('ids')) {
    const store = await openStore({ tables: eventTables, log });
    await writeIds(store);
    await store.close();
  } else {
    const options = { tables: goldenTables, log, clock: () => timeAfter(store.head) };
    const store: DurableStore<typeof goldenTables> = await openStore(options);
    await (name.startsWith('erased') ? writeErased(store) : write(store));
    await store.close();
  }
  // A lock names the process and the machine.
  for (const file of readdirSync(dir)) if (file.startsWith('lock')) rmSync(join(dir, file));
}
