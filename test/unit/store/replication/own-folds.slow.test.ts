import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import {
  openStore,
  projection,
  readAt,
  table,
  type LogPlan,
  type Tables,
  type View,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve } from '../../../../src/entries/server.js';
import { heap } from '../../../../src/platform/runtime/heap.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { eventually } from '../../../support/async/eventually.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { ledgerInFolder } from '../../../support/projections/ledger-logs.js';
import { DERIVED, Ledger, projectionsOf, type LedgerStore } from '../../../support/projections/ledger.js';
import { authenticate } from '../../../support/servers/served-bank.js';
import { callerOf } from '../../../support/servers/served-desk.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const rowsIn = (view: object, names = DERIVED) => names.map((name) => [...(view as View<Tables>)[name]!.scan()]);
const byCents = queryOn(projectionsOf(2)[0].tables)('balances', { orderBy: [{ cents: 'asc' }, { id: 'asc' }] });
const warningsOf = ({ warnings }: Pick<Ledger, 'warnings'>) =>
  (warnings as { reason: string; projection: string }[]).map((one) => `${one.reason} ${one.projection}`);

function ledgerInErasableDatabase(): Ledger {
  const medium = new BlockMedium();
  return new Ledger(() => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' }));
}

/** Watches a reader with a query function and a maintained query. The result compares all of them with the oracle. */
function watch(ledger: Ledger, reader: LedgerStore, version: number) {
  const results: { offset: number; value: unknown }[] = [];
  let sorted: unknown;
  reader.live((db) => rowsIn(db), { stamped: true }).subscribe((result) => results.push(result));
  reader.live(byCents as never).subscribe((rows) => (sorted = rows));
  return async ({ head }: LedgerStore) => {
    await reader.waitFor(head);
    const oracle = ledger.oracle(version, head);
    const expected = oracle.read(rowsIn);
    expect([reader.read(rowsIn), rowsIn(reader.now()), results.at(-1)!.value]).toEqual([expected, expected, expected]);
    expect(sorted).toEqual(oracle.read(byCents as never));
    for (const { offset, value } of results) expect(value, `at ${offset}`).toEqual(rowsIn(oracle.asOf(offset)));
  };
}

describe.each([
  ['a folder', ledgerInFolder],
  ['a shared log', ledgerInErasableDatabase],
])('a read-only store on %s', (_, newLedger) => {
  it.each([2, 3])('folds its version %i at opening and in later batches, while views keep their rows', async (own) => {
    const ledger = newLedger();
    await using store = await ledger.deploy([{ version: 1 }]);
    await using reader = await ledger.open({ version: own, readOnly: true });
    const expectOwnRows = watch(ledger, reader, own);
    await expectOwnRows(store);
    using view = reader.now();
    await ledger.write(store, 30);
    await expectOwnRows(store);
    expect(rowsIn(view)).toEqual(ledger.oracle(own, 30).read(rowsIn));
    expect(ledger.warnings).toEqual([]);
  });

  it('keeps its rows when the writer changes its version, removes the projections, and changes back', async () => {
    const ledger = newLedger();
    await (await ledger.deploy([{ version: 2 }], 10)).close();
    await using reader = await ledger.open({ version: 2, readOnly: true });
    const expectOwnRows = watch(ledger, reader, 2);
    for (const version of [1, 3, 0, 2]) {
      await using store = await ledger.deploy([{ version }], 10);
      await expectOwnRows(store);
    }
    expect(ledger.warnings).toEqual([]);
  });

  it.each([0, 1])(
    'folds from the first batch of a log that was empty, with a writer of version %i',
    async (version) => {
      const ledger = newLedger();
      await using store = await ledger.open({ version });
      await using reader = await ledger.open({ version: 2, readOnly: true });
      const expectOwnRows = watch(ledger, reader, 2);
      await ledger.write(store, 10);
      await expectOwnRows(store);
    },
  );

  it('has no erased value in its own rows', async () => {
    const ledger = newLedger();
    await using store = await ledger.deploy([{ version: 1 }], 10);
    await store.transact((tx) => tx.accounts.put({ id: 'a1', owner: 'a0', limit: 1 }));
    await store.transact((tx) => tx.emit('Posted', { account: 'a1', memo: 'secret', cents: 5 }));
    await using reader = await ledger.open({ version: 2, readOnly: true });
    let live: unknown;
    reader.live((db) => rowsIn(db)).subscribe((rows) => (live = rows));
    expect(JSON.stringify(live)).toContain('secret');
    await eraseAsAdvised(store, { table: 'accounts', key: 'a1' });
    await reader.waitFor(store.head);
    const expected = await readAt(reader, store.head, (db) => rowsIn(db));
    expect([live, rowsIn(reader.now())]).toEqual([expected, expected]);
    expect(JSON.stringify(expected)).not.toContain('secret');
  });

  it('folds again after a restore', async () => {
    const ledger = newLedger();
    await using store = await ledger.open({ version: 1 });
    const empty = await store.snapshot().toBytes();
    await ledger.write(store, 10);
    await using reader = await ledger.open({ version: 2, readOnly: true });
    await store.restore(empty);
    await ledger.write(store, 15);
    await eventually(() => expect([reader.lineage, reader.head]).toEqual([store.lineage, store.head]));
    expect(reader.read(rowsIn)).toEqual(ledger.oracle(2, store.head).read(rowsIn));
  });
});

it('streams, batches, snapshots and state hashes keep the recorded rows', async () => {
  const ledger = ledgerInFolder();
  await using store = await ledger.deploy([{ version: 1 }]);
  await using reader = await ledger.open({ version: 2, readOnly: true, stateHash: true });
  await using auditor = await ledger.open({ version: 2, readOnly: true, stateHash: true, projectionPast: 'recorded' });
  const recordedBy = async (one: LedgerStore) => {
    const streamed: unknown[] = [];
    one.changes().subscribe((batch) => streamed.push(batch));
    await one.waitFor(40);
    const followed = one.follow({ from: 40 });
    const { value: batch } = await followed.next();
    await followed.return!();
    const rows = one.snapshotThenFollow(rowsIn).value;
    return [streamed, batch, await one.batch(39), one.stateHash(), await one.snapshot().toBytes(), rows] as unknown;
  };
  const [own, recorded] = await Promise.all([recordedBy(reader), recordedBy(auditor), ledger.write(store, 10)]);
  expect(own).toEqual(recorded);
  expect(auditor.read(rowsIn)).toEqual(store.read(rowsIn));
  expect(reader.read(rowsIn)).not.toEqual(store.read(rowsIn));
});

it('a server of a read-only store answers with its own rows', async () => {
  const ledger = ledgerInErasableDatabase();
  await using store = await ledger.deploy([{ version: 1 }]);
  await using reader = await ledger.open({ version: 2, readOnly: true });
  const handler = serve(reader, { authenticate, access: { balances: { read: true } } });
  onTestFinished(() => handler.close());
  const answer = JSON.stringify(await callerOf(handler, 'ada').ask({ from: 'balances' }));
  expect(answer).toContain(JSON.stringify([...ledger.oracle(2, store.head).now().balances.scan()]));
});

describe('a read-only store that cannot fold', () => {
  const events = { Paid: z.object({ cents: z.int() }) };
  const tables = { notes: table(z.object({ id: z.int() }), { primaryKey: 'id' }) };
  const Total = z.object({ id: z.int(), cents: z.int() });
  const totalOf = (name: string, version: number, limit = Infinity) =>
    projection({
      name,
      version,
      events,
      tables: { [name]: table(Total, { primaryKey: 'id' }) },
      on: {
        Paid(tx, { data: { cents } }) {
          if (cents > limit) throw new Error('too much');
          tx[name]!.put({ id: 0, cents: (tx[name]!.get(0)?.cents ?? 0) + version * cents });
        },
      },
    });
  const countOf = (version: number) =>
    projection({
      name: 'count',
      version,
      from: 'rows',
      sources: tables,
      tables: { count: table(Total, { primaryKey: 'id' }) },
      on: { changes: { notes: (tx) => void tx.count.put({ id: 0, cents: (tx.count.get(0)?.cents ?? 0) + version }) } },
    });
  const releaseOf = (version: number, limit?: number) => [
    totalOf('a', version, limit),
    totalOf('b', version),
    countOf(version),
  ];
  const totalsOf = (view: object) =>
    rowsIn(view, ['a', 'b', 'count']).map(([row]) => (row as { cents: number } | undefined)?.cents);

  async function start() {
    const dir = testFolder();
    const warnings: unknown[] = [];
    const open = async (options: object) => {
      const log: LogPlan = fileLog({ dir, segmentBytes: 1, host: { disk: fastDisk } });
      const onError = (warning: unknown) => void warnings.push(warning);
      const store = await openStore({ tables, events, log, projectionPast: 'recomputed', onError, ...options });
      onTestFinished(() => store.close());
      return store;
    };
    const store = await open({ projections: releaseOf(1) });
    const pay = (cents: number) =>
      store.transact((tx) => [tx.emit('Paid', { cents }), tx.notes.insert({ id: store.head })]);
    const follow = (options: object = {}) => open({ projections: releaseOf(2), readOnly: true, ...options });
    return { store, open, pay, follow, warnings };
  }

  it.each(['before', 'after'])('shows the recorded rows of only the fold that throws, %s it opens', async (when) => {
    const { store, pay, follow, warnings } = await start();
    await pay(1);
    if (when === 'before') await pay(100);
    const reader = await follow({ projections: releaseOf(2, 50) });
    let live: unknown;
    reader.live(totalsOf).subscribe((totals) => (live = totals));
    if (when === 'after') await pay(100);
    await reader.waitFor(store.head);
    expect([reader.read(totalsOf), live]).toEqual([0, 1].map(() => [101, 202, 4]));
    expect(warningsOf({ warnings })).toEqual(['VersionDiffers a']);
    expect(String(warnings[0])).toContain('too much');
  });

  it('shows the recorded rows if the heap has no room for its own', async () => {
    const { pay, follow, warnings } = await start();
    await pay(1);
    using _ = vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
    const reader = await follow();
    expect(reader.read(totalsOf)).toEqual([1, 1, 1]);
    expect(String(warnings[0])).toContain('the heap has no room');
  });

  it('keeps rows that `migrate` converts', async () => {
    const { pay, follow, warnings } = await start();
    await pay(1);
    const reader = await follow({ migrate: { a: { 2: (row: object) => row } } });
    expect(reader.read(totalsOf)).toEqual([1, 2, 2]);
    expect(warningsOf({ warnings })).toEqual(['VersionDiffers a']);
  });

  it('without the first batches folds only from rows, or continues the rows that it has', async () => {
    const { store, open, pay, follow, warnings } = await start();
    await pay(1);
    const early = await follow();
    for (let round = 0; round < 4; round++) {
      await pay(0);
      await early.waitFor(store.head);
      store.compact(store.head);
      await store.saveSnapshot();
    }
    await store.close();
    const next = await open({ projections: [totalOf('a', 1), totalOf('b', 1), countOf(3)] });
    const late = await follow();
    await next.transact((tx) => [tx.emit('Paid', { cents: 1 }), tx.notes.insert({ id: -1 })]);
    for (const reader of [early, late]) await reader.waitFor(next.head);
    expect(late.retainedFrom).toBeGreaterThan(1);
    expect(early.read(totalsOf)).toEqual([4, 4, 12]);
    expect(late.read(totalsOf)).toEqual([2, 2, 12]);
    expect(warningsOf({ warnings })).toEqual(['VersionDiffers a', 'VersionDiffers b']);
  });
});
