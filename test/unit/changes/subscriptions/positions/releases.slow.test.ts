import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { lastValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { handleMessages, projection } from '../../../../../src/entries/index.js';
import { decodePositions, encodePositions } from '../../../../../src/log/format/consumer-positions.js';
import type { Store } from '../../../../random/model/harness/store-types.js';
import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { idle } from '../../../../support/async/background-work.js';
import { emit, put, releaseFolder, rowsWith, text } from '../../../../support/stores/releases.js';
import { messagesOf, subscribe } from '../../../../support/stores/subscribers.js';
import { openAsRollbacks } from '../../../../support/stores/omissions.js';

openAsRollbacks();

const a = rowsWith({ text });
const b = rowsWith();
const environment = 'test';
const v1 = { tables: { a, b }, environment };
const COPY = { name: 'copy', initial: true };
const withA = (table: unknown) => ({ tables: { a: table, b }, environment });
const migrated = { ...v1, migrate: { a: { 2: (row: object) => ({ ...row, text: 'new' }) } } };
const defaulted = withA(rowsWith({ text, note: text }, { fields: { text: { default: 'new' } } }));
const renamed = withA(rowsWith({ title: text }, { fields: { title: { aliases: ['text'] } } }));
const widened = withA(rowsWith({ text, note: text }));

const gets =
  (options: object, ...expected: string[]) =>
  (store: Store) =>
    subscribe(store, options).gets(...expected);

async function loadedFolder(options: object = COPY) {
  const folder = releaseFolder();
  const fill = [put('a', { id: 'x' }), put('b', { id: 'y' })];
  await folder.run(v1, ...fill, gets(options, 'reset a,b', 'rows x', 'rows y', 'loaded a,b'));
  return folder;
}

/** Reads all batches without `initial`. */
async function follow(store: Store, options: object = {}): Promise<void> {
  const one = subscribe(store, { name: 'follower', from: 1, markers: true, ...options });
  await expect.poll(() => one.messages.some(({ marker }) => marker === 'caughtUp'), { interval: 1 }).toBe(true);
  one.unsubscribe();
}

it.each(Object.entries({ migrated, defaulted, renamed, widened }))('loads a table that is %s', async (_, release) => {
  const folder = await loadedFolder();
  const write = (store: Store) => store.transact((tx) => [tx['a']!.put({ id: 'x2' }), tx['b']!.put({ id: 'y2' })]);
  await folder.run(release, write, gets(COPY, 'reset a', 'rows x,x2', 'loaded a', '3: insert y2'));
  await folder.run(release, gets(COPY));
});

it('a resumed subscription loads only the rows of an added table, and resets a removed table', async () => {
  const folder = await loadedFolder();
  await folder.run(
    { ...v1, tables: { a, b, c: b } },
    put('c', { id: 'z' }),
    gets(COPY, 'reset c', 'rows z', 'loaded c'),
  );
  await folder.run(v1, gets(COPY, 'reset c', 'loaded c'));
  await folder.run(v1, gets({ ...COPY, tables: ['a'] }));
  await folder.run(v1, gets(COPY, 'reset b', 'rows y', 'loaded b'));
});

it('restarts an interrupted load, even if the change that caused it has been reverted', async () => {
  const folder = await loadedFolder();
  await folder.run(v1, async (store) => {
    const one = subscribe(store, { ...COPY, where: () => false }, { isHolding: true });
    await one.gets('reset a,b');
    one.unsubscribe();
  });
  await folder.run(v1, gets(COPY, 'reset a,b', 'rows x', 'rows y', 'loaded a,b'));
});

it('reloads after a restore while nobody subscribed, and after its name was used without `initial`', async () => {
  const folder = await loadedFolder();
  const load = gets(COPY, 'reset a,b', 'rows x', 'rows y', 'loaded a,b');
  await folder.run(v1, async (store) => {
    const snapshot = await store.snapshot().toBytes();
    await put('a', { id: 'z' })(store);
    await store.restore(snapshot);
  });
  await folder.run(v1, load);
  await folder.run(v1, (store) => follow(store, { name: 'copy' }), load);
});

describe('a named subscription without `initial`', () => {
  const MISSED = { code: 'MigrationMissed', holder: 'follower', table: 'a' };
  const FOLLOWER = { name: 'follower', from: 1 };
  const moved = rowsWith({ text }, { aliases: ['a'] });
  const stops =
    (options: object = {}, error: object = MISSED) =>
    async (store: Store) => {
      const one = subscribe(store, { ...FOLLOWER, ...options });
      expect([await one.ends(), one.messages]).toMatchObject([error, []]);
    };

  async function followedFolder(options: object = {}) {
    const folder = releaseFolder();
    await folder.run(v1, put('a', { id: 'x', text: 'old' }), put('b', { id: 'y' }), (store) => follow(store, options));
    return folder;
  }

  it.each(Object.entries({ migrated, defaulted, renamed }))('stops at each start if a table is %s', async (_, next) => {
    const folder = await followedFolder();
    const { onError, warnings } = collectWarnings();
    for (let i = 0; i < 2; i++) await folder.run({ ...next, onError }, put('a', { id: 'z' }), stops());
    expect(await warnings()).toEqual([]);
  });

  it('stops if the migrated table is also renamed', async () => {
    const folder = await followedFolder();
    const release = { tables: { c: moved, b }, environment, migrate: { c: migrated.migrate.a } };
    await folder.run(release, stops({}, { ...MISSED, table: 'c' }));
  });

  it("stops if a step migrates a projection's table, but not if a rebuild changes its fields", async () => {
    const release = (version: number, fields: z.ZodRawShape) => {
      const tables = { ids: rowsWith(fields) };
      const ids = projection({
        name: 'ids',
        version,
        sources: { a },
        tables,
        on: { changes: { a: (tx, { key }) => void tx.ids.put({ id: key }) } },
      });
      return { ...v1, onError() {}, projections: [ids] };
    };
    const folder = releaseFolder(true);
    await folder.run(release(1, {}), put('a', { id: 'x' }), follow);
    await folder.run(release(2, { text }), follow);
    const migrate = { ids: migrated.migrate.a };
    await folder.run({ ...release(2, { text }), migrate }, stops({}, { ...MISSED, table: 'ids' }));
  });

  it('stops if it keeps its position with `after`, where one without a name gets a warning', async () => {
    const folder = releaseFolder();
    const { onError, warnings } = collectWarnings();
    let position: string | undefined;
    const after = () => position;
    await folder.run(v1, put('a', { id: 'x' }), async (store) => {
      const one = subscribe(store, { ...FOLLOWER, after });
      await one.gets('progress 0', '1: insert x');
      position = one.messages.at(-1)!.position;
    });
    const unnamed = gets({ from: 1, after }, '2: insert z');
    await folder.run({ ...migrated, onError }, put('a', { id: 'z' }), stops({ after }), unnamed);
    expect(await warnings()).toMatchObject([{ reason: 'CopyOutdated', holder: 'changes()' }]);
  });

  it('fails `handleMessages` instead of retrying, with an error that names both ways to continue', async () => {
    const folder = await followedFolder();
    await folder.run(migrated, async (store) => {
      const handled = lastValueFrom(messagesOf(store, FOLLOWER).pipe(handleMessages(() => undefined)));
      await expect(handled).rejects.toThrow(/`initial: true`.*`erasures: 'handled'`/);
    });
  });

  it('loads the migrated rows once it has `initial`', async () => {
    const folder = await followedFolder();
    await folder.run(migrated, stops(), async (store) => {
      const one = subscribe(store, { ...FOLLOWER, initial: true });
      await one.gets('reset a,b', 'rows x', 'rows y', 'loaded a,b');
      expect(one.copy.get('a x')).toEqual({ id: 'x', text: 'new' });
    });
  });

  it("continues at its position once it has `erasures: 'handled'`", async () => {
    const folder = await followedFolder();
    const continues = gets({ ...FOLLOWER, erasures: 'handled' }, '3: insert z');
    await folder.run(migrated, put('a', { id: 'z' }), stops(), continues);
    await folder.run(migrated, gets(FOLLOWER));
  });

  it.each([
    ['the release only adds an optional field', widened, {}],
    ['it selects another table', migrated, { tables: ['b'] }],
    ['it selects changes by kind', migrated, { kinds: ['insert'] }],
  ])('continues without a warning if %s', async (_, release, options) => {
    const folder = await followedFolder(options);
    await folder.run(release, put('b', { id: 'z' }), gets({ ...FOLLOWER, ...options }, '3: insert z'));
  });

  it('continues if it has yet to acknowledge the first batch', async () => {
    const folder = releaseFolder();
    await folder.run(v1, gets(FOLLOWER));
    await folder.run(v1, put('a', { id: 'x' }));
    await folder.run(migrated, gets(FOLLOWER, '1: insert x'));
  });

  it.each([
    ['empty', migrated, 'b'],
    ['only renamed', { tables: { c: moved, b }, environment }, 'a'],
  ])('continues with a warning if the table is %s', async (_, release, filled) => {
    const folder = releaseFolder();
    const { onError, warnings } = collectWarnings();
    await folder.run(v1, put(filled, { id: 'x' }), follow);
    await folder.run({ ...release, onError }, put('b', { id: 'z' }), gets(FOLLOWER, '2: insert z'));
    expect(await warnings()).toMatchObject([{ reason: 'CopyOutdated', table: 'a' }]);
  });
});

it("warns a subscriber of a projection rebuild only if the rebuild's batch does not delete the old rows", async () => {
  const release = (version: number, fields = {}) => {
    const on = { changes: { a: () => undefined } };
    const tables = { ids: rowsWith(fields) };
    return { ...v1, onError, projections: [projection({ name: 'ids', version, sources: { a }, tables, on })] };
  };
  const folder = releaseFolder();
  const { onError, warnings } = collectWarnings();
  await folder.run(release(1), put('a', { id: 'x' }), follow);
  await folder.run(release(2), follow);
  expect(await warnings()).toEqual([]);
  await folder.run(release(3, { n: z.number() }), follow);
  expect(await warnings()).toMatchObject([{ reason: 'CopyOutdated', table: 'ids', holder: 'follower' }]);
});

const older = { ...v1, events: { Paid: z.object({}) } };
const newer = { ...v1, events: { ...older.events, Refunded: z.object({}) } };

it('a subscription waits at an event type of a newer release', async () => {
  const folder = releaseFolder();
  const { onError, warnings } = collectWarnings();
  const broker = { name: 'broker', from: 1, events: ['Paid'] };
  await folder.run(older, emit('Paid', {}));
  await folder.run(newer, emit('Refunded', {}), emit('Paid', {}), put('a', { id: 'x' }));
  // Enough batches for the first ones to be encoded in memory.
  const fill = (store: Store) =>
    Promise.all(Array.from({ length: 6000 }, async (_, i) => put('b', { id: `${i}` })(store)));
  const wait = async (store: Store) => {
    const one = subscribe(store, broker);
    await one.gets('1: Paid');
  };
  await folder.run({ ...older, onError }, fill, idle, wait);
  expect(await warnings()).toMatchObject([
    { reason: 'SubscriptionStuck', holder: 'broker', event: 'Refunded', offset: 2 },
  ]);
  await folder.run(newer, gets({ ...broker, events: ['Paid', 'Refunded'] }, '2: Refunded', '3: Paid'));
});

it('does not wait for an event type that the newer release has not selected', async () => {
  const folder = releaseFolder();
  const broker = { name: 'broker', from: 1, events: ['Paid'] };
  await folder.run(older, emit('Paid', {}));
  await folder.run(newer, gets(broker, '1: Paid'));
  await folder.run(newer, emit('Refunded', {}), emit('Paid', {}));
  await folder.run(older, gets(broker, '3: Paid'));
});

it('loads a table again after its step was corrected', async () => {
  const folder = await loadedFolder();
  const corrected = { ...v1, migrate: { a: { 2: (row: object) => ({ ...row, text: 'right' }) } } };
  for (const release of [migrated, corrected]) await folder.run(release, gets(COPY, 'reset a', 'rows x', 'loaded a'));
});

it('reloads a table at each start of an older release if a newer one has added a field default', async () => {
  const folder = await loadedFolder();
  await folder.run(defaulted, put('b', { id: 'y' }));
  for (let i = 0; i < 2; i++) await folder.run(v1, gets(COPY, 'reset a', 'rows x', 'loaded a'));
});

it('warns of a selected table or event type that this release lacks', async () => {
  const folder = releaseFolder();
  const { onError, warnings } = collectWarnings();
  const broker = { name: 'broker', tables: ['a', 'b'], events: ['Paid', 'Refunded'] };
  await folder.run(newer, gets(broker));
  await folder.run(newer, emit('Refunded', {}), emit('Paid', {}));
  const narrowed = { ...broker, tables: ['a'], events: ['Paid'] };
  const late = { name: 'late', from: 1, events: ['Paid'] };
  await folder.run({ ...older, tables: { a }, onError }, gets(narrowed, '2: Paid'), gets(late, '2: Paid'));
  expect(await warnings()).toMatchObject([
    { reason: 'CopyOutdated', holder: 'broker', table: 'b' },
    { reason: 'EventsSkipped', holder: 'broker', event: 'Refunded' },
  ]);
});

it('delivers nothing in another environment until confirmEnvironment is called', async () => {
  const folder = releaseFolder();
  const { onError, warnings } = collectWarnings();
  await folder.run({ ...v1, environment: 'production' }, put('a', { id: 'x' }));
  await folder.run({ ...v1, environment: 'staging', onError }, async (store) => {
    const one = subscribe(store, COPY);
    await one.gets();
    expect(await warnings()).toMatchObject([{ reason: 'EnvironmentDiffers', holder: 'copy' }]);
    await (store as unknown as { confirmEnvironment(): unknown }).confirmEnvironment();
    await one.gets('reset a,b', 'rows x', 'loaded a,b');
  });
});

it('treats all tables as outdated if the consumer position was copied from another lineage', async () => {
  const folder = await loadedFolder();
  const { onError, warnings } = collectWarnings();
  const broker = { name: 'broker', events: ['Paid'] };
  await folder.run(older, follow, gets(broker));
  // As a copy from PostgreSQL to PostgreSQL leaves them.
  const file = join(folder.dir, 'consumers');
  const moved = decodePositions(readFileSync(file))!.map((one) => ({
    ...one,
    checkpoint: one.checkpoint!.replace(one.lineage, 'old'),
  }));
  writeFileSync(file, encodePositions(moved));
  const load = gets({ ...COPY, tables: ['a', 'b'] }, 'reset a,b', 'rows x', 'rows y', 'loaded a,b');
  await folder.run({ ...older, onError }, load, follow, gets(broker));
  expect(await warnings()).toMatchObject([
    { reason: 'CopyOutdated', holder: 'follower', offset: 2 },
    ...['a', 'b'].map((table) => ({ reason: 'CopyOutdated', holder: 'follower', table })),
    { reason: 'CopyOutdated', holder: 'broker', offset: 2 },
  ]);
});

describe('a copy with `where`', () => {
  type Change = { readonly after: { readonly text?: string } };
  const from = (first: string) => ({ ...COPY, where: ({ after }: Change) => (after.text ?? '') >= first });

  /** The copy has the row `m`, and lacks `c`. */
  async function filteredFolder() {
    const folder = releaseFolder();
    const fill = put('a', { id: 'c', text: 'c' }, { id: 'm', text: 'm' });
    await folder.run(v1, fill, gets(from('k'), 'reset a,b', 'rows m', 'loaded a,b'));
    return folder;
  }

  it('reloads the table in which a changed constant selects other rows, before any later batch', async () => {
    const folder = await filteredFolder();
    await folder.run(v1, put('a', { id: 'c', text: 'd' }), gets(from('b'), 'reset a', 'rows c,m', 'loaded a'));
    await folder.run(v1, gets(from('b')));
    await folder.run(v1, gets(from('n'), 'reset a', 'loaded a'));
  });

  it('reloads if as many rows match as before, but other ones', async () => {
    const folder = await filteredFolder();
    const where = ({ after }: Change) => after.text === 'c';
    await folder.run(v1, gets({ ...COPY, where }, 'reset a', 'rows c', 'loaded a'));
  });

  it('continues if the same rows match, whatever the source text is', async () => {
    const folder = await filteredFolder();
    await folder.run(v1, gets({ ...COPY, where: (change: Change) => change.after.text === 'm' }));
  });

  it('continues after rows have entered and left it, also while it was stopped', async () => {
    const folder = await filteredFolder();
    const swap = put('a', { id: 'c', text: 'x' }, { id: 'm', text: 'a' });
    await folder.run(
      v1,
      swap,
      put('a', { id: 'z', text: 'z' }),
      gets(from('k'), '2: insert c,delete m', '3: insert z'),
    );
    await folder.run(v1, put('a', { id: 'z', text: 'y' }), gets(from('k'), '4: update z'));
  });

  it('continues after an erasure that it has received', async () => {
    const folder = await filteredFolder();
    await folder.run(v1, async (store) => {
      const one = subscribe(store, from('k'));
      await put('a', { id: 'z', text: 'z' })(store);
      await one.gets('2: insert z');
      await store.erase({ table: 'a', key: 'm' });
      await one.gets('3: delete m');
    });
    await folder.run(v1, gets(from('k')));
  });

  it('reloads when `where` is removed, and when it is added', async () => {
    const folder = await filteredFolder();
    await folder.run(v1, gets(COPY, 'reset a,b', 'rows c,m', 'loaded a,b'));
    await folder.run(v1, gets(from('x'), 'reset a,b', 'loaded a,b'));
  });
});
