import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { beforeAll, expect, it, vi } from 'vitest';

import { sql } from '../../../support/databases/postgres-server.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import type {
  Handled,
  JournalEntry,
  StoreState,
  SubscriberOptions,
} from '../../../support/processes/subscriber-process.js';
import { TestProcesses, type TestProcess } from '../../../support/processes/test-processes.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';

type Log = SubscriberOptions['log'];

/** What a process does when it is killed. */
type Moment = 'loading' | 'working' | 'hanging';

/** Lets a process save a position, which must not pass the messages that hang. The test passes with any duration. */
const SAVE_MS = 1200;

const databaseUrl = await createDatabase();
let processes: TestProcesses;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/subscriber-process.ts');
  return () => processes.remove();
});
beforeAll(async () => {
  await sql(
    databaseUrl,
    `create table journal (id serial, log text, entry json);
    create table positions (log text, epoch int, position text);
    insert into positions values ('folder', 0), ('postgres', 0)`,
  );
});

/** Resolves when both subscriptions of a process have handled these messages. */
function untilHandled(subscriber: TestProcess, { kind, count }: Handled): Promise<void> {
  const hasHandled = (name: string) => subscriber.lines.filter((line) => line === `${name} ${kind}`).length >= count;
  return subscriber.until(() => hasHandled('named') && hasHandled('exact'));
}

/** Kills one process after the other, and returns the successor of the last. */
async function killSubscribers(log: Log, moments: readonly Moment[]): Promise<TestProcess> {
  const random = new TestRandom(randomSeed);
  let owner: TestProcess | undefined;
  const replaceOwner = async (hangsAfter?: Handled): Promise<TestProcess> => {
    const options: SubscriberOptions = { log, url: databaseUrl, hangsAfter };
    // On PostgreSQL, the successor is already writing, and waits for the names.
    if (log === 'folder') await owner?.kill();
    const successor = processes.start(log, random.below(2 ** 31), JSON.stringify(options));
    await successor.opened();
    await owner?.kill();
    return (owner = successor);
  };
  for (const moment of moments) {
    const handled: Handled =
      moment === 'loading'
        ? { kind: 'chunk', count: random.between(1, 3) }
        : { kind: 'batch', count: random.between(1, 100) };
    await untilHandled(await replaceOwner(moment === 'working' ? undefined : handled), handled);
    if (moment === 'hanging') await sleep(SAVE_MS);
  }
  const survivor = await replaceOwner();
  await untilHandled(survivor, { kind: 'batch', count: 1 });
  return survivor;
}

async function stopWriting(subscriber: TestProcess): Promise<StoreState> {
  const printed = () => subscriber.lines.find((line) => line.startsWith('{'));
  subscriber.signal('SIGUSR2');
  await subscriber.until(() => printed() !== undefined);
  return JSON.parse(printed()!) as StoreState;
}

/** Applies a journal to an empty copy. `mismatches` has the changes whose `before` is not the row of the copy. */
function replay(journal: readonly JournalEntry[]) {
  const copy = new Map<number, number>();
  const mismatches: JournalEntry['changes'][number][] = [];
  for (const { marker, changes } of journal) {
    if (marker === 'reset') copy.clear();
    for (const [key, before, after] of changes) {
      if ((copy.get(key) ?? null) !== before) mismatches.push([key, before, after]);
      if (after === null) copy.delete(key);
      else copy.set(key, after);
    }
  }
  return {
    rows: [...copy].toSorted(([a], [b]) => a - b),
    events: journal.flatMap(({ events }) => events),
    markers: journal.flatMap(({ marker }) => (marker === 'reset' || marker === 'loaded' ? [marker] : [])),
    mismatches,
  };
}

/** Replays both journals, once they have the last event. */
function copiesAt(log: Log, lastEvent: number) {
  const read = async () => {
    const lines = readFileSync(join(processes.dir, `${log}.journal`), 'utf8').split('\n');
    const named = replay(lines.filter((line) => line.endsWith('}')).map((line) => JSON.parse(line) as JournalEntry));
    const rows = await sql(databaseUrl, 'select entry from journal where log = $1 order by id', [log]);
    const exact = replay(rows.flat() as JournalEntry[]);
    expect([named.events.at(-1), exact.events.at(-1)]).toEqual([lastEvent, lastEvent]);
    return { named, exact };
  };
  return vi.waitFor(read, { timeout: 60_000, interval: 100 });
}

it.concurrent.each([
  { log: 'folder', moments: ['loading', 'loading', 'hanging', 'working'] },
  { log: 'postgres', moments: ['loading', 'hanging', 'working'] },
] as const)(
  `killed subscribers lose nothing, and repeat nothing with \`after\`: $log, seed ${randomSeed}`,
  async ({ log, moments }) => {
    const survivor = await killSubscribers(log, moments);
    const { rows, eventCount } = await stopWriting(survivor);
    const { named, exact } = await copiesAt(log, eventCount);
    await survivor.kill();

    const loadKills = moments.filter((moment) => moment === 'loading').length;
    const events = Array.from({ length: eventCount }, (_, i) => i + 1);
    expect(named.rows).toEqual(rows);
    expect([...new Set(named.events)]).toEqual(events);
    expect(named.markers.indexOf('loaded')).toBeGreaterThan(loadKills);

    expect(exact.rows).toEqual(rows);
    expect(exact.events).toEqual(events);
    expect(exact.mismatches).toEqual([]);
    expect(exact.markers.indexOf('loaded')).toBeGreaterThan(loadKills);
    // No load follows the first whole one, so none can hide a change that was lost.
    expect(exact.markers.indexOf('loaded')).toBe(exact.markers.length - 1);
  },
);
