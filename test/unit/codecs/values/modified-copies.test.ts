import { deepStrictEqual } from 'node:assert';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bytes, createStore, date, projection, readSnapshot, table, upgrade } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';

const File = t.strict({ id: t.number, at: date, parts: t.array(bytes) });
const tables = { files: table(File, { primaryKey: 'id' }) };
const events = { Seen: t.strict({ at: date }) };
const file = (id = 1) => ({ id, at: new Date(5), parts: [Uint8Array.of(1)] });
const modify = (row: { readonly at: Date } | undefined): number => row!.at.setTime(0);
const AT = { reason: 'StoredValueModified', table: 'files', path: 'at' };

function files(options: object = {}) {
  const { onError, warnings } = collectWarnings();
  const store = createStore({ tables, events, onError, ...options });
  store.transact((tx) => tx.files.put(file()));
  return { store, warnings };
}
type Store = ReturnType<typeof files>['store'];

describe('a modified Date in development', () => {
  it.each<[string, (store: Store) => unknown]>([
    ['get', (store) => modify(store.now().files.get(1))],
    ['a scan', (store) => [...store.now().files.scan()].map(modify)],
    ['a page', (store) => store.now().files.page({ limit: 1 }).rows.map(modify)],
    ['a filter', (store) => store.now().files.count({ filter: (row) => modify(row) > 0 })],
    ['insert', (store) => store.transact((tx) => modify(tx.files.insert(file(2))))],
    ['transactAsync', (store) => store.transactAsync((tx) => modify(tx.files.insert(file(2))))],
    ['a batch', (store) => modify(store.batch(1).changes[0]!.after)],
    ['a stream', (store) => store.changes({ from: 1 }).subscribe(({ changes }) => void modify(changes[0]!.after))],
    ['a query', (store) => queryOn(tables)('files')(store.now()).map(modify)],
    ['a live query', (store) => store.live(queryOn(tables)('files')).subscribe((rows) => void rows.map(modify))],
  ])('is reported, and not stored, if it is from %s', async (_, act) => {
    const { store, warnings } = files();
    expect(await warnings()).toEqual([]);
    await act(store);
    expect(await warnings()).toMatchObject([AT]);
    expect(store.now().files.get(1)).toEqual(file());
  });

  it('is reported at the next read if it was modified later, and so are nested bytes', async () => {
    const { store, warnings } = files();
    const row = store.now().files.get(1)!;
    await warnings();
    modify(row);
    row.parts[0]!.fill(0);
    store.now().files.get(1);
    expect(await warnings()).toMatchObject([AT, { ...AT, path: 'parts' }]);
  });

  it.each<[string, (store: Store) => { readonly at: Date } | undefined]>([
    ['get', (store) => store.now().files.get(1)],
    ['a batch', (store) => store.batch(1).changes[0]!.after],
  ])('is reported without another read if it is from %s and modified after a wait', async (_, read) => {
    const { store, warnings } = files();
    await warnings();
    const row = read(store);
    await warnings();
    for (const same of [row, structuredClone(row)]) deepStrictEqual(same, file());
    expect(row).toStrictEqual(file());
    expect(row!.at.setUTCSeconds(1, 2)).toBe(1002);
    expect(await warnings()).toMatchObject([AT]);
  });

  it('is reported if it is from the result of transact, whose rows are those that reads return', async () => {
    const { store, warnings } = files();
    const { changes } = store.transact((tx) => void tx.files.insert(file(2)));
    expect([changes, changes[0]].every((part) => Object.isFrozen(part))).toBe(true);
    expect(changes[0]!.after).toBe(store.now().files.get(2));
    expect(await warnings()).toEqual([]);
    modify(changes[0]!.after);
    expect(await warnings()).toMatchObject([AT]);
  });

  it('is reported if the callback of an index has modified it', async () => {
    const { warnings } = files({
      tables: { files: table(File, { primaryKey: 'id', indexes: { day: { by: (row) => [modify(row)] } } }) },
    });
    expect(await warnings()).toMatchObject([AT]);
  });

  it('is reported if a fold has modified an event', async () => {
    const days = table(t.strict({ id: t.number }), { primaryKey: 'id' });
    const seen = projection({
      name: 'seen',
      tables: { days },
      events,
      on: { Seen: (tx, { data }) => void tx.days.put({ id: modify(data) }) },
    });
    const { store, warnings } = files({ projections: [seen] });
    store.transact((tx) => tx.emit('Seen', { at: new Date(5) }));
    expect(await warnings()).toMatchObject([{ reason: 'StoredValueModified', projection: 'seen', path: 'data' }]);
  });

  it('is reported if an upgrade has modified an old row', async () => {
    const snapshot = await readSnapshot(await files().store.snapshot().toBytes());
    const upgrades = [upgrade({ name: 'days', from: tables, to: tables, run: (old) => void modify(old.files.get(1)) })];
    expect(await files({ snapshot, upgrades }).warnings()).toMatchObject([AT]);
  });

  it('is not reported if it is a copy in production, too', async () => {
    const { store, warnings } = files();
    const batch = store.transact(
      (tx) => {
        tx.files.update(1, (row) => ({ ...row, at: new Date(modify(row)) }));
        tx.emit('Seen', { at: new Date(5) });
      },
      { meta: { at: new Date(5) } },
    );
    modify(batch.events[0]!.data);
    modify(store.batch(2).meta as { at: Date });
    store.batch(2);
    expect(await warnings()).toEqual([]);
  });
});
