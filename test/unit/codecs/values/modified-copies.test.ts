import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bytes, createStore, date, projection, readSnapshot, table, upgrade } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const File = t.strict({ id: t.number, at: date, parts: t.array(bytes) });
const tables = { files: table(File, { primaryKey: 'id' }) };
const events = { Seen: t.strict({ at: date, parts: t.array(bytes) }) };
const file = (id = 1) => ({ id, at: new Date(5), parts: [Uint8Array.of(1)] });
const seenFile = () => ({ at: new Date(5), parts: [Uint8Array.of(1)] });
type Value = Omit<t.TypeOf<typeof File>, 'id'>;
const AT = { reason: 'StoredValueModified', table: 'files', path: 'at' };
const PARTS = { ...AT, path: 'parts' };
const MUTABLE_DATES = olderRules({ readOnlyDates: false });

function filesWith(options: object = {}) {
  const { onError, warnings } = collectWarnings();
  const store = createStore({ tables, events, onError, ...options });
  store.transact((tx) => tx.files.put(file()));
  return { store, warnings };
}
type Store = ReturnType<typeof filesWith>['store'];

describe.each([
  ['modified byte', {}, (row: Value | undefined): number => (row!.parts[0]![0] = 0), PARTS],
  ['Date that an entry of 0.12 modifies', MUTABLE_DATES, (row: Value | undefined): number => row!.at.setTime(0), AT],
])('a %s in development', (_name, rules, modify, warning) => {
  const files = (options: object = {}) => filesWith({ ...rules, ...options });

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
    expect(await warnings()).toMatchObject([warning]);
    expect(store.now().files.get(1)).toEqual(file());
  });

  it('is reported if it is from the result of transact, whose rows are those that reads return', async () => {
    const { store, warnings } = files();
    const { changes } = store.transact((tx) => void tx.files.insert(file(2)));
    expect([changes, changes[0]].every((part) => Object.isFrozen(part))).toBe(true);
    expect(changes[0]!.after).toBe(store.now().files.get(2));
    expect(await warnings()).toEqual([]);
    modify(changes[0]!.after);
    store.now().files.get(2);
    expect(await warnings()).toMatchObject([warning]);
  });

  it('is reported if the callback of an index has modified it', async () => {
    const { warnings } = files({
      tables: { files: table(File, { primaryKey: 'id', indexes: { day: { by: (row) => [modify(row)] } } }) },
    });
    expect(await warnings()).toMatchObject([warning]);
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
    store.transact((tx) => tx.emit('Seen', seenFile()));
    expect(await warnings()).toMatchObject([{ reason: 'StoredValueModified', projection: 'seen', path: 'data' }]);
  });

  it('is not reported if it is a copy in production, too', async () => {
    const { store, warnings } = files();
    const batch = store.transact(
      (tx) => {
        tx.files.update(1, (row) => ({ ...row, at: new Date(modify(row)) }));
        tx.emit('Seen', seenFile());
      },
      { meta: seenFile() },
    );
    modify(batch.events[0]!.data);
    modify(store.batch(2).meta as Value);
    store.batch(2);
    expect(await warnings()).toEqual([]);
  });
});

it('reports at the next read the Dates and nested bytes that were modified later', async () => {
  const { store, warnings } = filesWith(MUTABLE_DATES);
  const row = store.now().files.get(1)!;
  await warnings();
  row.at.setTime(0);
  row.parts[0]!.fill(0);
  store.now().files.get(1);
  expect(await warnings()).toMatchObject([AT, PARTS]);
});

it('reports the bytes of an old row that an upgrade has modified', async () => {
  const snapshot = await readSnapshot(await filesWith().store.snapshot().toBytes());
  const upgrades = [
    upgrade({ name: 'days', from: tables, to: tables, run: (old) => void old.files.get(1)!.parts[0]!.fill(0) }),
  ];
  expect(await filesWith({ snapshot, upgrades }).warnings()).toMatchObject([PARTS]);
});
