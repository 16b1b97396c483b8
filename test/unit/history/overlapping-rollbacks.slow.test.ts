// Processes that keep running while another definition of a projection's table is deployed and rolled back.

import { describe, expect, it, vi } from 'vitest';

import { MemoirError, readAt } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import type { LogPlan } from '../../../src/log/byte-log.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import {
  copyIn,
  IDS,
  open,
  readAll,
  run,
  type Release,
  type States,
  type Store,
} from '../../support/projections/changed-shapes.js';
import { TestRandom } from '../../support/random/test-random.js';

const inFolder = (): LogPlan => fileLog({ dir: testFolder() });

function inDatabase(medium = new BlockMedium(), bytesMax?: number): LogPlan {
  const openStore = () => Promise.resolve(bytesMax ? medium.open(undefined, bytesMax) : medium.openErasable());
  return sharedLog(openStore, { name: 'test', writers: 'many', takeoverMs: 200 });
}

const fill = (store: Store, ids = IDS) => store.transact((tx) => ids.forEach((id) => tx.items.put({ id, n: id })));
const idsIn = (store: Store) => store.read((db) => Array.from(db.copy.scan(), ({ id }) => id));

/** Deploys a release that deletes an item, and saves a snapshot. */
async function interrupt(log: LogPlan, release: Release, id = 1): Promise<void> {
  await using store = await open(log, release);
  await store.transact((tx) => tx.items.delete(id));
  await store.saveSnapshot();
}

/** Lets a running process take the log back, and returns its rebuild. */
async function takeOver(store: Store) {
  await store.transact((tx) => tx.items.put({ id: 0, n: 0 }), { evenEmpty: true });
  await store.waitForRebuilds();
  const batches = [];
  for await (const { batch } of store.steps({ from: 1 })) batches.push(batch);
  return batches.findLast(({ meta }) => meta['projection'] !== undefined)!;
}

describe.each([
  ['a folder', inFolder],
  ['a shared log', () => inDatabase()],
])('a read-only store on %s', (_, newLog) => {
  it.each(['newFieldAndFewerRows', 'newType', 'removedField'] as const)(
    'loses the rows that were deleted under %s, when a new process rolls back',
    async (release) => {
      const log = newLog();
      await using first = await open(log, 'first');
      await fill(first);
      await first.close();
      await using reader = await open(log, 'first', { readOnly: true, projectionPast: 'recomputed' });
      await interrupt(log, release);
      await using writer = await open(log, 'first');
      await reader.waitFor(writer.head);
      expect(idsIn(reader)).toEqual([0, 2, 3]);
    },
  );

  it('has no value of an optional field in the past states of a release that lacked it', async () => {
    const log = newLog();
    const random = new TestRandom(1);
    const states: States = [];
    await using first = await open(log, 'optionalField');
    await fill(first);
    await first.close();
    await using reader = await open(log, 'optionalField', { readOnly: true, keep: { batches: 100 } });
    states.push(
      { items: [], copy: [] },
      reader.read((db) => ({ items: [...db.items.scan()], copy: copyIn(db) })),
    );
    for (const release of ['first', 'optionalField'] as const) {
      await using store = await open(log, release);
      await run(store, release, states, random, 0);
    }
    await reader.waitFor(states.length - 1);
    await readAll(reader, states, random, 'optionalField');
  });
});

describe('a running process that takes a shared log back', () => {
  it.each<[Release, Release]>([
    ['first', 'newFieldAndFewerRows'],
    ['first', 'newType'],
    ['first', 'removedField'],
    ['first', 'optionalField'],
    ['optionalField', 'first'],
  ])('to %s gives all rows to one that loads the snapshot of %s', async (own, other) => {
    const log = inDatabase();
    await using writer = await open(log, own);
    await fill(writer);
    await interrupt(log, other);
    expect((await takeOver(writer)).meta).toMatchObject({ rows: { copy: 3 } });
    await using restarted = await open(log, own, { readOnly: true });
    expect(idsIn(writer)).toEqual([0, 2, 3]);
    expect(restarted.read(copyIn)).toEqual(writer.read(copyIn));
  });

  it('writes only the changed rows after a release without the projection, which loses nothing', async () => {
    const log = inDatabase();
    await using writer = await open(log, 'first');
    await fill(writer);
    await interrupt(log, 'noProjection');
    const { meta, changes } = await takeOver(writer);
    expect(meta).toEqual({ projection: 'copy', version: 1 });
    expect(changes.map(({ key }) => key)).not.toContain(0);
  });

  it('writes only the changed rows if all do not fit into a batch', async () => {
    const log = inDatabase(new BlockMedium(), 2 ** 14);
    await using writer = await open(log, 'first');
    for (let from = 0; from < 1000; from += 100)
      await fill(
        writer,
        Array.from({ length: 100 }, (_, i) => from + i),
      );
    await interrupt(log, 'removedField');
    expect((await takeOver(writer)).changes).toMatchObject([{ key: 1, kind: 'delete' }]);
    expect(idsIn(writer)).toHaveLength(999);
  });

  it('can erase a row that its rebuild has repeated', async () => {
    const log = inDatabase();
    await using writer = await open(log, 'first');
    await fill(writer);
    await interrupt(log, 'newType');
    const { offset } = await takeOver(writer);
    await writer.erase({ table: 'items', key: 2 });
    await using restarted = await open(log, 'first', { readOnly: true, keep: { batches: 100 } });
    expect(idsIn(restarted)).toEqual([0, 3]);
    expect((await restarted.batch(offset)).changes.map(({ key }) => key)).not.toContain(2);
  });
});

it('a standby that rolls back gives all rows to a process that loads the snapshot of the other release', async () => {
  const log = inFolder();
  await using first = await open(log, 'first');
  await fill(first);
  await first.close();
  await using other = await open(log, 'removedField');
  let opening!: Promise<Store>;
  await new Promise<void>((resolve) => {
    opening = open(log, 'first', { standby: { onChange: ({ isWarm }) => isWarm && resolve() } });
  });
  await other.transact((tx) => tx.items.delete(1));
  await other.saveSnapshot();
  await other.close();
  await using standby = await opening;
  await using next = await open(log, 'first', { readOnly: true });
  expect([idsIn(standby), idsIn(next)]).toEqual([
    [0, 2, 3],
    [0, 2, 3],
  ]);
});

it('a past state has the rows that a rollback has kept, although the nearest snapshot lacks them', async () => {
  const log = inDatabase();
  await using writer = await open(log, 'first');
  const write = () =>
    Promise.all(Array.from({ length: 1000 }, (_, n) => writer.transact((tx) => tx.items.put({ id: 0, n }))));
  await fill(writer);
  await write();
  await interrupt(log, 'removedField');
  const { offset } = await takeOver(writer);
  const rows = await readAt(writer, offset, copyIn);
  await write();
  await writer.saveSnapshot();
  await using restarted = await open(log, 'first', { readOnly: true });
  expect(rows).toHaveLength(3);
  expect(await readAt(restarted, offset, copyIn)).toEqual(rows);
});

/** Follows nothing until `resumed`, and then fails as if the writer had removed the unread batches. */
function fallBehind(resumed: Promise<void>): AsyncIterable<never> {
  const next = () => resumed.then(() => Promise.reject(new MemoirError('OffsetCompacted', 'too late')));
  return { [Symbol.asyncIterator]: () => ({ next }) };
}

/** Returns a log, and the same for a process that falls behind once. */
function laggingInFolder(resumed: Promise<void>) {
  const log = fileLog({ dir: testFolder() });
  const follow = vi.fn(log.follow).mockImplementationOnce(async () => {
    const source = await log.follow();
    return Object.assign(source, { follow: () => fallBehind(resumed) });
  });
  return { log, lagging: { ...log, follow } };
}

function laggingInDatabase(resumed: Promise<void>) {
  const medium = new BlockMedium();
  const first = medium.open();
  vi.spyOn(first, 'follow').mockImplementationOnce(() => fallBehind(resumed));
  const connect = vi.fn(() => Promise.resolve(medium.open())).mockResolvedValueOnce(first);
  return { log: inDatabase(medium), lagging: sharedLog(connect, { name: 'test', writers: 'many' }) };
}

describe.each([
  ['a read-only store on a folder', laggingInFolder, { readOnly: true }],
  ['a read-only store on a shared log', laggingInDatabase, { readOnly: true }],
  ['a writer of a shared log', laggingInDatabase, {}],
] as const)('%s that has to read its log again', (_, newLogs, options) => {
  it.each(['noProjection', 'newFieldAndFewerRows'] as const)(
    'is right about the skipped states of %s',
    async (release) => {
      let resume!: () => void;
      const { log, lagging } = newLogs(new Promise((resolve) => (resume = resolve)));
      const random = new TestRandom(3);
      const states: States = [];
      async function deploy(name: Release, snapshots = 0): Promise<void> {
        await using store = await open(log, name);
        await run(store, name, states, random, snapshots);
      }
      await deploy('first');
      await using store = await open(lagging, 'first', options);
      await deploy(release);
      await deploy('first', 1);
      resume();
      await store.waitFor(states.length - 1);
      expect([...(await readAll(store, states, random))].filter((offset) => offset > 11)).toEqual([]);
    },
  );
});
