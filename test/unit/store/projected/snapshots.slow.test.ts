import { join } from 'node:path';

import { createStore, event, openStore, projection, readSnapshot, type Snapshot } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { events, keyed, paymentStore, tables, totalsOf, users } from '../../../support/stores/payment-pipelines.js';

const folded = projection({
  name: 'totals',
  sources: { users },
  events,
  tables,
  on: { Paid: (tx, { data }) => void tx.totals.put({ ...data, sum: (tx.totals.get(data.user)?.sum ?? 0) + data.sum }) },
});
const REFUSED = { code: 'LineageChanged' };

const save = async (store: { snapshot(): Snapshot }) => ({
  snapshot: await readSnapshot(await store.snapshot().toBytes(), { codec: avro }),
});

/** A store in a new folder. Its clock stands still, so that times do not tell histories apart. */
async function open(options: object = {}, backup?: { readonly dir: string; readonly at?: number | undefined }) {
  const dir = join(testFolder(), 'data');
  const log = fileLog({ dir });
  if (backup !== undefined) await log.restore(backup.dir, { at: backup.at });
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const store = await openStore({ tables: { users }, events, log, clock: () => 1000, onError, ...options });
  onTestFinished(() => store.close());
  const pay = (sum: number, labels = {}) => store.transact((tx) => tx.emit('Paid', { user: 'ada', sum }), labels);
  return { store, dir, pay, errors };
}

describe.each([
  ['pipeline', totalsOf(keyed)],
  ['fold', folded],
])('the snapshot of a background %s', (_, totals) => {
  async function original(lastLabels = {}) {
    const { store, dir, pay } = await open();
    for (const sum of [1, 2]) await pay(sum);
    await pay(4, lastLabels);
    const first = await save(await store.project(totals));
    // A projection that has folded nothing since its start passes the fingerprint on.
    const saved = await save(await store.project(totals, first));
    await pay(8);
    return { dir, saved: saved };
  }

  it.each([
    [undefined, 31],
    [3, 23],
  ])('can be resumed on a folder that was restored at offset %s', async (at, sum) => {
    const { dir, saved } = await original();
    const { store, pay } = await open({ keep: { batches: 1 }, retain: 'all' }, { dir, at });
    await pay(16);
    const report = await store.project(totals, { ...saved, keep: 'all' });
    expect([report.retainedFrom, report.now().totals.get('ada')?.sum]).toEqual([4, sum]);
  });

  it('can be resumed on a restored folder if it was taken at offset 0', async () => {
    const first = await open();
    const saved = await save(await first.store.project(totals));
    await first.pay(1);
    const { store } = await open({}, first);
    expect((await store.project(totals, saved)).now().totals.get('ada')?.sum).toBe(1);
  });

  it('is refused if the restored log ends or diverges before its offset', async () => {
    const { dir, saved } = await original();
    const { store, pay } = await open({}, { dir, at: 1 });
    for (const sum of [100, 4, 8]) {
      await pay(sum);
      await expect(store.project(totals, saved)).rejects.toMatchObject(REFUSED);
    }
  });

  it('is discarded for a rebuild if the log diverged but reuses a caller-supplied transaction id', async () => {
    const { dir, saved } = await original({ id: 'third' });
    const { store, pay } = await open({}, { dir, at: 1 });
    await pay(100);
    await pay(4, { id: 'third' });
    expect((await store.project(totals, saved)).now().totals.get('ada')?.sum).toBe(105);
  });

  it('is refused if the log has diverged under the same lineage', async () => {
    const create = (id: string) => {
      const store = createStore({ tables: { users }, events, lineage: 'same' });
      store.transact((tx) => tx.emit('Paid', { user: id, sum: 1 }), { id });
      return store;
    };
    const saved = await save(await create('a').project(totals));
    await expect(create('b').project(totals, saved)).rejects.toMatchObject(REFUSED);
  });

  it('is converted once by the migration step that its refusal asks for', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 3);
    const saved = await save(await store.project(totals));
    const steps = { 2: (old: { user: string; sum: number }) => ({ ...old, sum: old.sum * 10 }) };
    const migrated = { ...events, Paid: event(events.Paid, { migrate: steps }) };
    const next = createStore({ tables: { users }, events: migrated, ...(await save(store)), lineage: store.lineage });
    await expect(next.project(totals)).rejects.toThrow('Pass a `snapshot`');
    await expect(next.project(totals, saved)).rejects.toThrow('`migrate` of `project`');
    await expect(next.project(totals, { migrate: { users: steps } })).rejects.toMatchObject({ path: 'migrate.users' });
    const migrate = { totals: steps };
    const converted = await save(await next.project(totals, { ...saved, migrate }));
    expect((await next.project(totals, { ...converted, migrate })).now().totals.get('ada')?.sum).toBe(30);
  });

  it("is recommended in a warning if retention will delete the log's first batches", async () => {
    const whole = await open();
    await whole.pay(1);
    const saved = await save(await whole.store.project(totals));
    const { store, errors } = await open({ retain: { batches: 100 } }, whole);
    await store.project(totals, saved);
    expect([whole.errors, errors]).toEqual([[], []]);
    await store.project(totals);
    expect(errors).toMatchObject([{ reason: 'ProjectionNotRetained', projection: 'totals', isWarning: true }]);
  });
});

it.each([
  [{ keep: { batches: 10 }, retain: { batches: 10 } }, true],
  [{ retain: { batches: 10 } }, true],
  [{ retain: { batches: Infinity } }, false],
  [{ keep: { batches: 10 }, retain: 'all' }, false],
  [{}, false],
])('the writer and a reader of a log with %o are warned of its retention: %s', async (options, isWarned) => {
  const { store, dir, pay, errors } = await open(options);
  await pay(1);
  const reader = await open({ log: fileLog({ dir }), readOnly: true, keep: { batches: 5 } });
  for (const one of [store, reader.store]) await one.project(folded);
  const expected = isWarned ? [{ reason: 'ProjectionNotRetained' }] : [];
  expect([errors, reader.errors]).toMatchObject([expected, expected]);
});
