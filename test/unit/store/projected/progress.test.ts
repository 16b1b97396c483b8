import { inspect } from 'node:util';

import { put } from 'memoir/folds';
import { projection, readAt, readSnapshot, timeline } from 'memoir';
import { metrics } from 'memoir/metrics';
import { queryOn } from 'memoir/query';
import { filter, firstValueFrom, from, lastValueFrom, map, Subject, tap, type Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { testCluster, v1 } from '../../../support/state-machines/nodes.js';
import { events, payments, paymentStore, tables, totalsOf, users } from '../../../support/stores/payment-pipelines.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

// Both fail for an unknown user, and store a number that a search for erased strings cannot find.
const KINDS = {
  pipeline: totalsOf((input) =>
    payments(input).pipe(
      map(({ user }) =>
        put(input.saved.totals, { user: 'last', sum: input.sources.users.getOrThrow(user).city.length }),
      ),
    ),
  ),
  fold: projection({
    name: 'totals',
    sources: { users },
    events,
    tables,
    on: {
      Paid: (tx, { data }) => void tx.totals.put({ user: 'last', sum: tx.users.getOrThrow(data.user).city.length }),
    },
  }),
};
const copies = projection({
  name: 'copies',
  from: 'rows',
  sources: tables,
  tables: { copies: tables.totals },
  on: { changes: { totals: (tx, { after }) => void (after && tx.copies.put(after)) } },
});
interface Item {
  readonly offset: number;
  readonly marker?: string | undefined;
}
const STOPPED = { code: 'StoreClosed', reason: 'StoreFailed' };
const ADA = { table: 'users', key: 'ada' } as const;
const day = (n: number): Date => new Date(Date.UTC(2020, 0, n));

/** A projection at offset 2, and another one that follows it. */
async function started(kind: keyof typeof KINDS, parkedMax?: number) {
  const { store, errors } = paymentStore();
  const pay = (user: string, n: number) => store.transact((tx) => tx.emit('Paid', { user, sum: 1 }), { at: day(n) });
  store.transact((tx) => tx.users.put({ id: 'ada', city: 'York' }), { at: day(1) });
  pay('ada', 2);
  const retries = kind === 'fold' && { retry: { times: 0 }, ...(parkedMax && { parkedMax }) };
  const report = await store.project(KINDS[kind], { batches: 1, keep: 'all', ...retries });
  const inner = await report.project(copies);
  const stop = async (): Promise<void> => {
    pay('nobody', 10);
    await expect(report.waitFor(store.head)).rejects.toMatchObject(STOPPED);
  };
  return { store, errors, pay, report, inner, stop };
}

describe.each(['pipeline', 'fold'] as const)('a background %s', (kind) => {
  it('makes asynchronous reads at a date wait', async () => {
    const { pay, report, inner } = await started(kind);
    for (let n = 3; n <= 20; n++) pay('ada', n);
    const offsets = await Promise.all([
      readAt(report, day(15), (db) => db.offset),
      readAt(inner, day(15), (db) => db.offset),
      report.asOf(day(15)).then(({ offset }) => offset),
      firstValueFrom(report.changes({ from: day(15) })).then(({ offset }) => offset),
    ]);
    expect(offsets).toEqual([15, 15, 15, 15]);
  });

  const openEnded = (report: Awaited<ReturnType<typeof started>>['report']) => [
    report.history('users', 'ada', { from: day(1) }).then((all) => all.at(-1)?.offset),
    report.firstWhere((db) => db.users.get('ada')?.city === 'Bath').then((found) => found?.offset),
    lastValueFrom(from(report.steps({ from: 1 }))).then(({ batch }) => batch.offset),
  ];

  it('makes reads without an end, and the marker caughtUp, wait', async () => {
    const { store, pay, report, inner } = await started(kind);
    for (let n = 3; n < 20; n++) pay('ada', n);
    store.transact((tx) => tx.users.put({ id: 'ada', city: 'Bath' }));
    const consumed = new Subject<Item>();
    const streams: Observable<Item>[] = [
      report.changes({ markers: true }),
      from(inner.follow({ markers: true, tables: ['copies'] })),
      report
        .changes({ markers: true, tables: ['totals'], after: undefined, from: 'now' })
        .pipe(tap((message) => message.ack())),
      consumed,
    ];
    const markers = streams.map((all) => firstValueFrom(all.pipe(filter(({ marker }) => marker === 'caughtUp'))));
    // The handler is busy when the projection catches up.
    report.consume((item) => report.waitFor(20).then(() => consumed.next(item)), { markers: true, policy: 'latest' });
    expect(await Promise.all(openEnded(report))).toEqual([20, 20, 20]);
    expect((await Promise.all(markers)).map(({ offset }) => offset)).toEqual([20, 20, 20, 20]);
  });

  it('fails all reads after its failure, and so does a projection that follows it', async () => {
    const { report, inner, stop } = await started(kind);
    using before = report.now();
    await stop();
    const reads: readonly (() => unknown)[] = [
      () => report.now(),
      () => report.read((db) => db.totals.size),
      () => report.asOf(1),
      () => report.diff(1, 2),
      () => report.history('users', 'ada', { to: 1 }),
      () => report.batch(1),
      () => report.lastBatch(),
      () => report.steps({ from: 1, to: 1 }),
      () => report.firstWhere(() => true),
      () => report.snapshot(),
      () => report.snapshotThenFollow(() => 0),
      () => report.live(() => 0),
      () => report.changes({ from: 1 }),
      () => firstValueFrom(report.changes({ initial: true })),
      () => report.follow(),
      () => report.consume(() => {}, { policy: 'latest' }),
      () => report.project(copies),
      () => report.replay(1),
      () => report.waitFor(1),
      () => report.history('users', 'ada', { to: 2 }),
      () => report.steps({ from: 1 }),
      () => readAt(report, day(1), () => 0),
      () => lastValueFrom(timeline(report, () => 0, { to: 1 })),
      () => inner.now(),
    ];
    for (const read of reads) await expect(Promise.resolve().then(read), String(read)).rejects.toMatchObject(STOPPED);
    expect(() => report.now()).toThrow(expect.objectContaining({ cause: report.failure }) as Error);
    expect([report.failure, before.totals.size]).toMatchObject([{ code: 'ProjectionFailed', offset: 3 }, 1]);
    expect(inspect(report)).toContain('head');
  });

  it('ends live queries, streams and waiting reads with its failure', async () => {
    const { store, pay, report, errors } = await started(kind);
    const live = report.live((db) => db.totals.size);
    const streams: readonly Observable<unknown>[] = [
      live,
      report.live(queryOn(tables)('totals', {})),
      report.changes(),
      report.changes({ initial: true }).pipe(tap((message) => message.ack())),
      from(report.follow()),
      timeline(report, (db) => db.totals.size),
    ];
    const ends = streams.map((stream) => lastValueFrom(stream));
    pay('nobody', 10);
    const waits = [report.waitFor(store.head), report.asOf(day(10)), ...openEnded(report)];
    await Promise.all([...ends, ...waits].map((end) => expect(end).rejects.toMatchObject(STOPPED)));
    await expect(firstValueFrom(live)).rejects.toMatchObject(STOPPED);
    expect(errors).toEqual([report.failure]);
  });

  it('can be read to its own end after it is closed', async () => {
    const { pay, report } = await started(kind);
    report.close();
    pay('ada', 3);
    expect(await Promise.all(openEnded(report))).toEqual([1, undefined, 2]);
  });

  it('rejects reads of offsets that a restore has discarded', async () => {
    const { store, pay, report, inner } = await started(kind);
    const backup = await store.snapshot().toBytes();
    pay('ada', 3);
    await inner.waitFor(3);
    await store.restore(backup);
    const reads = [readAt(report, 3, () => 0), report.diff(2, 3), inner.asOf(3), ...openEnded(report)];
    await Promise.all(reads.map((read) => expect(read).rejects.toMatchObject(STOPPED)));
  });

  it('is skipped by check() after its failure', async () => {
    const { report, stop } = await started(kind);
    await stop();
    expect(report.check({ report: true }).skipped).toMatchObject([{ name: 'totals', reason: 'Stale' }]);
  });

  it('stays in the metrics from its failure until it is closed', async () => {
    const { store, report, stop } = await started(kind);
    expect(metrics(store).text()).toMatch(/^memoir_projections_stopped.*"totals"\} 0$/m);
    await stop();
    expect(store.stats().subscribers).toMatchObject([{ label: 'totals', lag: 1, isStopped: true }]);
    expect(metrics(store).text()).toMatch(/^memoir_projections_stopped.*"totals"\} 1$/m);
    report.close();
    expect(store.stats().subscribers).toEqual([]);
  });

  it('does not count as up to date when the store is restored after its failure', async () => {
    const { store, report, stop } = await started(kind);
    const backup = await store.snapshot().toBytes();
    await stop();
    await store.restore(backup);
    expect([report.lag, store.stats().subscribers[0]?.lag]).toEqual([2, 2]);
    await expect(report.waitFor(store.head)).rejects.toMatchObject(STOPPED);
  });

  it('reports a failed refold, and keeps nothing of the erased row', async () => {
    const { store, errors, report, inner } = await started(kind);
    const { offset, notReached } = await eraseAsAdvised(store, ADA);
    expect(notReached.join()).toMatch(/projection totals, until.*projection copies, until/);
    await expect(report.waitFor(offset)).rejects.toMatchObject(STOPPED);
    expect(errors).toContainEqual(expect.objectContaining({ code: 'ProjectionFailed', reason: 'HistoryErased' }));
    expect([report.stats().tables.totals.rows, inner.stats().tables.copies.rows]).toEqual([0, 0]);
  });

  it('is emptied by an erasure after its failure', async () => {
    const { store, report, inner, stop } = await started(kind);
    await stop();
    const sizes = () => {
      const { users: copied, totals } = report.stats().tables;
      return [report.head, copied.rows, totals.rows, inner.stats().tables.copies.rows];
    };
    await eraseAsAdvised(store, ADA, { dryRun: true });
    expect(sizes()).toEqual([2, 1, 1, 1]);
    await eraseAsAdvised(store, ADA);
    expect(sizes()).toEqual([0, 0, 0, 0]);
  });
});

it('a fold parks the batches that fail after an erasure, and its followers keep no old values', async () => {
  const { store, report, inner } = await started('fold', 5);
  const snapshot = await readSnapshot(await inner.snapshot().toBytes());
  await inner.waitFor((await eraseAsAdvised(store, ADA)).offset);
  expect([report.now().totals.size, inner.now().copies.size]).toEqual([0, 0]);
  expect(metrics(store).text()).toMatch(/^memoir_projection_parked_batches.* 1$/m);
  expect((await report.project(copies, { snapshot })).now().copies.size).toBe(0);
});

it.each(['rows', 'log'] as const)('parked entries of a fold from %s keep nothing of an erased row', async (start) => {
  const { store } = paymentStore();
  store.transact((tx) => tx.users.put({ id: 'ada', city: 'York' }));
  const failing = projection({
    name: 'totals',
    from: start,
    sources: { users },
    tables,
    on: { changes: { users: (tx, { after }) => void (after && tx.totals.getOrThrow(after.city)) } },
  });
  const report = await store.project(failing, { retry: { times: 0 }, parkedMax: 10 });
  const parked = (): string => inspect(report.parked, { depth: null });
  expect(parked()).toContain('York');
  await report.waitFor((await eraseAsAdvised(store, ADA)).offset);
  expect(parked()).not.toContain('York');
});

it('on a node, a projection and its follower stop at a batch that it cannot fold', async () => {
  const node = await testCluster().open('n1');
  const copy = projection({
    name: 'copy',
    from: 'rows',
    sources: v1.tables,
    tables,
    on: {
      changes: { jobs: (tx, { key }) => void tx.totals.put({ user: key, sum: key === 'a' ? 1 : (key as never) }) },
    },
  });
  await node.run('add', { id: 'a', name: 'web' });
  const report = await node.store.project(copy, { retry: { times: 0 } });
  const inner = await report.project(copies);
  const ends = [report.live(() => 0), inner.live(() => 0)].map((live) => lastValueFrom(live).catch(String));
  await node.run('add', { id: 'b', name: 'mail' });
  for (const end of ends) expect(await end).toContain('copy cannot fold');
  for (const one of [report, inner]) {
    expect(() => one.now()).toThrow(expect.objectContaining(STOPPED) as Error);
    await expect(one.waitFor(1)).rejects.toThrow('copy cannot fold');
    one.close();
  }
});
