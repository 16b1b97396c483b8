import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { createStore, json, openStore, readSnapshot } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { eraseSome } from '../../compatibility/golden/generators/formats/erased-history.js';
import {
  eventsInMemory,
  eventTables,
  goldenEvents,
} from '../../compatibility/golden/generators/formats/event-history.js';
import { goldenTables, inMemory } from '../../compatibility/golden/generators/formats/history.js';
import { streamOptions } from '../../compatibility/golden/generators/formats/stream-history.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const golden = join(root, 'test/compatibility/golden');
const CURRENT_FORMAT = 'format-2';
const formats = readdirSync(golden).filter((name) => name.startsWith('format-'));
const cases = formats.flatMap((format) => [avro, json].map((codec) => [format, codec.name, codec] as const));

const folder = suiteFolder();

it('the folders of all formats exist', () => {
  expect(readdirSync(golden)).toEqual(
    expect.arrayContaining(['format-1', 'format-2', 'events-1', 'events-2', 'ids-2', 'erased-3']),
  );
});

describe.each(cases)('a folder of %s with rows as %s', (format, name, codec) => {
  const expected = inMemory();

  it.each([
    ['its snapshot', true],
    ['only its log', false],
  ])('is read completely from %s', async (_, withSnapshot) => {
    const dir = join(folder, `${format}-${name}-${withSnapshot}`);
    cpSync(join(golden, format, name), dir, { recursive: true });
    const snapshots = readdirSync(dir).filter((file) => file.startsWith('snapshot-'));
    expect(snapshots.length).toBe(1);
    if (!withSnapshot) rmSync(join(dir, snapshots[0]!));
    const store = await openStore({ tables: goldenTables, log: fileLog({ dir, codec }) });
    expect(store.head).toBe(expected.head);
    expect([...store.now().everything.scan()]).toStrictEqual([...expected.now().everything.scan()]);
    expect([...store.now()['odd-name'].scan()]).toStrictEqual([...expected.now()['odd-name'].scan()]);
    for (let offset = 1; offset <= expected.head; offset++)
      expect(await store.batch(offset)).toStrictEqual(expected.batch(offset));
    expect(await store.transact((tx) => tx.nextId('s'))).toMatchObject({ result: 3 });
    expect(await store.transact(() => undefined, { id: 'step 1' })).toMatchObject({ repeated: true, offset: 2 });
    store.check();
    await store.close();
  });

  if (format === CURRENT_FORMAT)
    it('has a snapshot that the current code writes byte for byte', async () => {
      const [file] = readdirSync(join(golden, format, name)).filter((path) => path.startsWith('snapshot-'));
      const bytes = new Uint8Array(readFileSync(join(golden, format, name, file!)));
      const { lineage } = await readSnapshot(bytes, { codec });
      const again = inMemory({ codec, lineage, steps: 3 });
      expect(await again.snapshot().toBytes()).toEqual(bytes);
    });

  it('has a snapshot that a store in memory can load', async () => {
    const [file] = readdirSync(join(golden, format, name)).filter((path) => path.startsWith('snapshot-'));
    const bytes = new Uint8Array(readFileSync(join(golden, format, name, file!)));
    const store = createStore({ tables: goldenTables, snapshot: await readSnapshot(bytes, { codec }) });
    expect([...store.now().everything.scan()]).toStrictEqual([...expected.asOf(3).everything.scan()]);
  });
});

describe.each([
  ['events-1', 'avro', avro],
  ['events-1', 'json', json],
  ['events-2', 'avro', avro],
  ['events-2', 'json', json],
])('a folder of %s with rows as %s', (format, name, codec) => {
  const expected = eventsInMemory();

  it.each([
    ['its snapshot', true],
    ['only its log', false],
  ])('is read completely from %s', async (_, withSnapshot) => {
    const dir = join(folder, `${format}-${name}-${withSnapshot}`);
    cpSync(join(golden, format, name), dir, { recursive: true });
    const snapshot = readdirSync(dir).find((file) => file.startsWith('snapshot-'))!;
    if (!withSnapshot) rmSync(join(dir, snapshot));
    const store = await openStore({ tables: eventTables, events: goldenEvents, log: fileLog({ dir, codec }) });
    for (let offset = 1; offset <= expected.head; offset++)
      expect(await store.batch(offset)).toStrictEqual(expected.batch(offset));
    for (const stream of ['order o', '__proto__'])
      expect(await Array.fromAsync(store.stream(stream).read())).toStrictEqual([...expected.stream(stream).read()]);
    const next = await store.transact((tx) => tx.emit('Empty', {}, { stream: 'order o' }).position);
    expect(next).toMatchObject({ offset: expected.head + 1, result: 3 });
    store.check();
    await store.close();
  });

  it('has a snapshot that contains the newest position of each stream and the recent ids', async () => {
    const dir = join(golden, format, name);
    const snapshot = readdirSync(dir).find((file) => file.startsWith('snapshot-'))!;
    const verified = await readSnapshot(new Uint8Array(readFileSync(join(dir, snapshot))), { codec });
    const store = createStore({ tables: eventTables, events: goldenEvents, snapshot: verified });
    expect(store.transact((tx) => tx.emit('Empty', {}, { stream: '__proto__' }).position)).toMatchObject({ result: 2 });
    expect(store.transact(() => undefined, { id: 'step 1' })).toMatchObject({ repeated: true, offset: 2 });
  });
});

it.each([avro, json])(
  'a folder with generated ids and rows as $name recognizes repeated transactions',
  async (codec) => {
    const dir = join(folder, `ids-${codec.name}`);
    cpSync(join(golden, 'ids-2', codec.name), dir, { recursive: true });
    await using store = await openStore({ tables: eventTables, log: fileLog({ dir, codec }) });
    const batches = await Array.fromAsync([1, 2, 3, 4], (offset) => store.batch(offset));
    expect(batches.map(({ hasGeneratedId }) => hasGeneratedId)).toEqual([undefined, true, true, undefined]);
    for (const { id, offset, changes } of batches)
      expect(await store.transact(() => undefined, { id: id! })).toMatchObject({ repeated: true, offset, changes });
  },
);

it.each([avro, json])(
  'a folder with erased values and rows as $name is read completely, and supports further erasures',
  async (codec) => {
    const dir = join(folder, `erased-${codec.name}`);
    cpSync(join(golden, 'erased-3', codec.name), dir, { recursive: true });
    const log = fileLog({ dir, codec });
    expect(await log.verify()).toMatchObject({ isWhole: true, isClean: true, head: 8 });
    expect((await log.inspect()).files[0]).toMatchObject({ kind: 'segment', format: '3' });
    const expected = inMemory();
    await eraseSome(expected, (body, options) => expected.transact(body, options));
    await using store = await openStore({ tables: goldenTables, log });
    for (let offset = 1; offset <= 8; offset++) {
      const { id, hasGeneratedId = false, ...batch } = await store.batch(offset);
      expect({ ...batch, id: hasGeneratedId ? undefined : id }).toStrictEqual(expected.batch(offset));
    }
    await store.erase({ table: 'everything', key: 'one' }, { keep: ['everything', 'odd-name', 'all:meta', 'all:ids'] });
    await store.transact((tx) => tx['odd-name'].delete(['last', 1]));
    store.check();
    await store.close();
    expect(await log.verify()).toMatchObject({ isWhole: true, isClean: true, head: 10 });
  },
);

describe.each(['4', '5'].flatMap((format) => [avro, json].map((codec) => [format, codec.name, codec] as const)))(
  'a folder of streams-%s with rows as %s',
  (format, name, codec) => {
    it.each([
      ['its snapshot', true],
      ['only its log', false],
    ])('is read completely from %s, and continued in the current format', async (_, withSnapshot) => {
      const dir = join(folder, `streams-${format}-${name}-${withSnapshot}`);
      cpSync(join(golden, `streams-${format}`, name), dir, { recursive: true });
      const filesOf = (kind: string) => readdirSync(dir).filter((file) => file.startsWith(kind));
      if (!withSnapshot) for (const file of filesOf('snapshot-')) rmSync(join(dir, file));
      const store = await openStore({ ...streamOptions, log: fileLog({ dir, codec }) });
      const to = format === '4' ? 'ada@example.org' : 'gone';
      const events = [2, 3, 4].map((n) => ({ position: n, meta: { actor: 'cron' }, data: { to, n } }));
      expect(await Array.fromAsync(store.stream('mail-1').read())).toMatchObject(events);
      expect([store.stream('mail-2').head, await store.stream('mail-2').floor]).toEqual([1, 2]);
      await store.transact((tx) => tx.stream('mail-1').delete());
      await store.saveSnapshot();
      store.check();
      await store.close();
      const formatOf = (file: string) => /memoir\.format.(\d+)/s.exec(readFileSync(join(dir, file), 'latin1'))![1];
      expect(filesOf('log-').map(formatOf).at(-1)).toBe(format === '4' ? '10' : '11');
      expect(new Set(filesOf('snapshot-').map(formatOf))).toEqual(new Set(['4']));
      expect(await fileLog({ dir, codec }).verify()).toMatchObject({ isWhole: true });
    });
  },
);
