import { join } from 'node:path';

import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { openStore, readLog, storedDefinitions, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { SimulatedDisk } from '../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../support/logs/simulated-host.js';

const older = { tasks: table(t.strict({ id: t.string, name: t.string, level: t.string }), { primaryKey: 'id' }) };
const tables = { tasks: table(t.strict({ id: t.string, title: t.string, level: t.number }), { primaryKey: 'id' }) };
const migrate = { tasks: { 2: ({ id, name }: { id: string; name: string }) => ({ id, title: name, level: 1 }) } };

let dir: string;
beforeEach(async () => {
  dir = testFolder();
  const store = await openStore({ tables: older, log: fileLog({ dir }) });
  await store.transact((tx) => tx.tasks.insert({ id: 'a', name: 'mail', level: 'high' }));
  await store.close();
});

const open = () => openStore({ tables, migrate, log: fileLog({ dir }), onError: () => undefined });
const insert = (store: Awaited<ReturnType<typeof open>>, id: string) =>
  store.transact((tx) => tx.tasks.insert({ id, title: 'print', level: 3 }));

describe('readLog', () => {
  it('reads the batches of a log that is written to, under the present definitions', async () => {
    const store = await open();
    await insert(store, 'b');
    const batches = [];
    for await (const batch of readLog({ tables, migrate, log: fileLog({ dir }) })) batches.push(batch);
    expect(batches).toEqual([await store.batch(1), await store.batch(2)]);
    for await (const batch of readLog({ tables, migrate, log: fileLog({ dir }), from: 2 }))
      expect(batch.offset).toBe(2);
    await store.close();
  });

  it('goes on with new batches until it is aborted', async () => {
    const store = await open();
    const stop = new AbortController();
    const offsets = [];
    await insert(store, 'b');
    for await (const { offset } of readLog({
      tables,
      migrate,
      log: fileLog({ dir }),
      follow: true,
      signal: stop.signal,
    })) {
      offsets.push(offset);
      if (offset === 2) await insert(store, 'c');
      if (offset === 3) setTimeout(() => stop.abort(), 20);
    }
    expect(offsets).toEqual([1, 2, 3]);
    await store.close();
  });

  it('begins with the oldest batch that is left if the writer removes older ones meanwhile', async () => {
    const log = new SimulatedHost().plan(new SimulatedDisk());
    const store = await openStore({ tables, log, retain: { batches: 2 } });
    const write = async () => {
      for (let i = 0; i < 10; i++) await insert(store, `${store.head}`);
      await store.saveSnapshot();
    };
    await write();
    const follow = async () => {
      const reader = await log.follow();
      for (let i = 0; i < 3; i++) await write();
      return reader;
    };
    const offsets: number[] = [];
    for await (const { offset } of readLog({ tables, log: { ...log, follow } })) offsets.push(offset);
    const [first = 0] = offsets;
    expect(first).toBeGreaterThan(10);
    expect(offsets).toEqual(Array.from({ length: store.head + 1 - first }, (_, i) => first + i));
    await store.close();
  });

  it('refuses a log without the first batch, and invalid options', async () => {
    const log = fileLog({ dir });
    const first = (from: unknown) => readLog({ tables, migrate, log, from: from as number }).next();
    await expect(first(9)).rejects.toMatchObject({ code: 'OffsetInFuture' });
    await expect(first('1')).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'from' });
    await expect(readLog({ tables, log: { ...log, follow: undefined } as never }).next()).rejects.toMatchObject({
      path: 'log',
    });
  });
});

describe('inspect', () => {
  it('tells what a folder holds, and gives the schemas to read it without its program', async () => {
    const store = await open();
    await insert(store, 'b');
    const log = fileLog({ dir });
    const summary = await log.inspect();
    expect(summary).toMatchObject({ floor: 1, head: 2, isClean: false, writer: { pid: process.pid, isRunning: true } });
    expect(summary.files.map(({ kind, offset, format }) => [kind, offset, format])).toEqual([
      ['segment', 1, '10'],
      ['segment', 2, '10'],
    ]);
    const definitions = storedDefinitions(summary.files.map(({ schema }) => schema!));
    const reader = await openStore({ ...definitions, log, readOnly: true });
    expect([...reader.now()['tasks']!.scan()]).toEqual([
      { id: 'a', name: 'mail', level: 'high' },
      { id: 'b', title: 'print', level: 3 },
    ]);
    await reader.close();
    await store.saveSnapshot();
    await store.close();
    expect(await log.inspect()).toMatchObject({ head: 2, isClean: true, lineage: store.lineage });
    expect((await log.inspect()).files.at(-1)).toMatchObject({ kind: 'snapshot', offset: 2 });
  });

  it('finds nothing in an empty folder, and rejects for one that is not there', async () => {
    const empty = join(dir, 'empty');
    await (await fileLog({ dir: empty }).open()).close();
    expect(await fileLog({ dir: empty }).inspect()).toMatchObject({ floor: 1, head: 0, files: [] });
    await expect(fileLog({ dir: join(dir, 'missing') }).inspect()).rejects.toMatchObject({ code: 'Damaged' });
  });
});

describe('the options of fileLog', () => {
  it('takeOver opens a folder that another store has open, which then writes no more', async () => {
    const store = await open();
    await insert(store, 'b');
    await expect(fileLog({ dir }).open()).rejects.toMatchObject({ code: 'LogLocked' });
    await (await fileLog({ dir, takeOver: true }).open()).close();
    await expect(insert(store, 'c')).rejects.toMatchObject({ name: 'MemoirError' });
    await store.close().catch(() => undefined);
    const next = await open();
    expect(next.now().tasks.size).toBe(2);
    await next.close();
  });

  it('onRead tells how many bytes are read', async () => {
    let bytes = 0;
    const log = fileLog({ dir, onRead: (count) => (bytes += count) });
    const [{ bytes: size } = { bytes: 0 }] = (await log.verify()).files;
    expect(bytes).toBeGreaterThanOrEqual(size);
    expect(() => fileLog({ dir, onRead: 1 as never })).toThrow('onRead of fileLog must be a function');
  });
});
