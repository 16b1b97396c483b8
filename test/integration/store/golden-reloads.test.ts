import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { json, type LogPlan } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { eventTables, goldenEvents } from '../../compatibility/golden/generators/formats/event-history.js';
import { goldenTables } from '../../compatibility/golden/generators/formats/history.js';
import { streamOptions } from '../../compatibility/golden/generators/formats/stream-history.js';
import { first, second } from '../../compatibility/golden/generators/formats/three-releases.js';
import { timerOptions } from '../../compatibility/golden/generators/formats/timer-history.js';
import { program, projections } from '../../compatibility/golden/generators/releases/projections.js';
import { definitions } from '../../compatibility/golden/generators/releases/release.js';
import { program as payments } from '../../compatibility/golden/generators/releases/rollback-9458382.js';
import { shop } from '../../compatibility/golden/generators/releases/shop-b1932b6.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';
import { events, tables } from '../../support/stores/ledger.js';
import { loadedStates } from '../../support/stores/loaded-states.js';
import { emit, put, releaseFolder, rowsWith } from '../../support/stores/releases.js';

const inBothCodecs = (...folders: string[]) => folders.flatMap((folder) => [`${folder}/avro`, `${folder}/json`]);
const ofKinds = (folder: string) =>
  ['killed', 'migrated', 'restored', 'segments', 'unsynced'].map((kind) => `${folder}/${kind}`);
const releases = inBothCodecs('releases-6', 'releases-7', 'releases-81871ed');
const migrate = { votes: { 2: (row: { cents: number }) => ({ ...row, cents: 100 * row.cents }) } };

/** Programs, each with the golden folders that it opens. */
const PROGRAMS: Record<string, readonly [options: object, folders: readonly string[]]> = {
  rows: [{ tables: goldenTables }, inBothCodecs('format-1', 'format-2', 'erased-3')],
  events: [{ tables: eventTables, events: goldenEvents }, inBothCodecs('events-1', 'events-2', 'ids-2')],
  streams: [streamOptions, inBothCodecs('streams-4', 'streams-5')],
  timers: [timerOptions, inBothCodecs('timers-6', 'timers-81871ed')],
  'the first release': [first, releases],
  'the second release': [second, [...releases, ...inBothCodecs('releases-50a5953')]],
  orders: [definitions, inBothCodecs('release-8270c26', 'release-81871ed').flatMap(ofKinds)],
  ledger: [{ tables, events }, ['ledger-9f0e254/rows', 'ledger-9f0e254/streams', 'ledger-indexed']],
  sums: [{ ...program, projections: projections.sums }, ['projections-9f0e254/sums']],
  'migrated sums': [{ ...program, projections: projections.sums, migrate }, ['projections-9f0e254/sums']],
  'measures that skip nulls': [{ ...program, projections: projections.nulls }, ['projections-9f0e254/nulls']],
  'no projections': [program, ['projections-9f0e254/sums', 'projections-9f0e254/nulls']],
  'version 1': [payments(1), ['rollback-9458382']],
  'version 2': [payments(2), ['rollback-9458382']],
  shop: [shop(() => undefined), ['shop-b1932b6']],
};

async function expectEqualStates(options: object, log: LogPlan): Promise<void> {
  const { opened, reloaded, erased } = await loadedStates(options, log);
  expect(opened.head).toBeGreaterThan(0);
  expect({ reloaded, erased }).toStrictEqual({ reloaded: opened, erased: opened });
}

describe('opening, a reload and a reload after an erasure give the same state', () => {
  const cases = Object.entries(PROGRAMS).flatMap(([name, [options, folders]]) =>
    folders.map((folder) => [folder, name, options] as const),
  );

  it.each(cases)('for %s with %s', async (folder, _, options) => {
    const dir = testFolder();
    cpSync(join(root, 'test/compatibility/golden', folder), dir, { recursive: true });
    const log = fileLog({ dir, codec: folder.includes('/json') ? json : avro });
    await expectEqualStates(options, log);
    const files = readdirSync(dir);
    if (!files.includes('log-0000000000000001.avro')) return;
    for (const file of files) if (file.startsWith('snapshot-')) rmSync(join(dir, file));
    await expectEqualStates(options, log);
  });

  it('for a snapshot that has the version of a projection, but not its tables', async () => {
    const { run, log } = releaseFolder(true);
    const withProjection = { ...payments(1), tables: { other: rowsWith() } };
    await run(withProjection, emit('Paid', { cents: 5 }));
    await run({ events: withProjection.events, drop: ['totals'] });
    await expectEqualStates(withProjection, log);
  });

  it('for batches that change a table which the reader does not define', async () => {
    const { run, log } = releaseFolder();
    await run({ tables: { other: rowsWith(), notes: rowsWith() } }, put('notes', { id: 'a' }));
    await expectEqualStates({ tables: { other: rowsWith() } }, log);
  });
});
