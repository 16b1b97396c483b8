import { cpSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { json, openStore, table } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';

import { systemDisk } from '../../../../src/storage/file/host/node-host.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';

const tables = { items: table(t.strict({ id: t.Int, text: t.string }), { primaryKey: 'id' }) };
const events = { Made: t.strict({ id: t.Int }) };

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

/** The batches with even offsets have an id that the caller gave. */
async function write(log: ReturnType<typeof fileLog>) {
  let now = 0;
  const store = await openStore({ tables, events, log, clock: () => now, onError: () => undefined });
  for (let id = 1; id <= 30; id++) {
    now = id === 11 ? 9e12 : 1000 * id;
    const body = (tx: Parameters<Parameters<typeof store.transact>[0]>[0]) => {
      tx.items.insert({ id, text: `text ${id}` });
      tx.emit('Made', { id }, { stream: `s${id % 3}` });
    };
    await store.transact(body, id % 2 === 0 ? { id: `id ${id}` } : {});
    if (id % 12 === 0) await store.saveSnapshot();
  }
  await store.close();
  return store;
}

describe('a repair with the option latest', () => {
  it.each([avro, json])('gives future-dated batches the time `latest`, with rows as $name', async (codec) => {
    const log = fileLog({ dir, codec, segmentBytes: 3000 });
    const before = await write(log);
    expect((await before.batch(30)).at).toBe(9e12);
    const { after, aside } = await log.repair({ latest: new Date(40_000) });
    expect(after).toMatchObject({ isWhole: true, isClean: true, head: 30, floor: 1 });

    await using store = await openStore({ tables, events, log, clock: () => 50_000 });
    expect(store.lineage).not.toBe(before.lineage);
    for (let offset = 1; offset <= 30; offset++) {
      const at = offset <= 10 ? 1000 * offset : 40_000;
      expect(await store.batch(offset)).toEqual({ ...(await before.batch(offset)), at });
    }
    expect(await store.transact(() => undefined, { id: 'id 14' })).toMatchObject({ repeated: true, offset: 14 });
    expect(await store.transact((tx) => tx.items.delete(1))).toMatchObject({ at: 50_000 });
    store.check();

    const original = await fileLog({ dir: aside!, codec }).verify();
    expect(original).toMatchObject({ isWhole: true, head: 30, lineage: before.lineage });
  });

  it('is atomic if it is interrupted', async () => {
    const log = fileLog({ dir, segmentBytes: 3000 });
    const before = await write(log);
    const original = testFolder();
    cpSync(dir, original, { recursive: true });
    await log.repair({ latest: new Date(40_000) });
    const names = readdirSync(dir).filter((name) => /^(log|snapshot|clean)/.test(name));
    for (const [isCommitted, moved] of [
      [false, 0],
      [true, 0],
      [true, 3],
      [true, names.length],
    ] as const) {
      const copy = testFolder();
      cpSync(original, copy, { recursive: true });
      const folder = join(copy, `replace-${'a'.repeat(32)}${isCommitted ? '' : '.tmp'}`);
      cpSync(dir, folder, { recursive: true, filter: (path) => !/lock|aside/.test(path) });
      for (const name of names.slice(0, moved)) renameSync(join(folder, name), join(copy, name));
      const store = await openStore({ tables, events, log: fileLog({ dir: copy, isCopy: false }) });
      expect(await store.batch(30)).toEqual({ ...(await before.batch(30)), at: isCommitted ? 40_000 : 9e12 });
      store.check();
      await store.close();
      expect(readdirSync(copy).filter((name) => name.startsWith('replace'))).toEqual([]);
    }
  });

  it('keeps releases that know only format 1 from appending to files that are still to be replaced', async () => {
    cpSync(join(import.meta.dirname, '../../../compatibility/golden/format-1/avro'), dir, { recursive: true });
    let isDead = false;
    const rename = async (from: string, to: string) => {
      if (isDead) throw new Error('the process has died');
      await systemDisk().rename(from, to);
      isDead = /replace-[0-9a-f]{32}$/.test(to);
    };
    const latest = new Date(1000);
    const dying = fileLog({ dir, host: { disk: { ...systemDisk(), rename } } });
    await expect(dying.repair({ latest })).rejects.toThrow('the process has died');
    const formats = readdirSync(dir).flatMap((name) => {
      // The number has a length before it.
      const text = name.startsWith('log-') ? readFileSync(join(dir, name), 'latin1') : '';
      return /memoir\.format.(\d)/s.exec(text)?.[1] ?? [];
    });
    expect(formats).toEqual(['1', '2']);

    const schema = schemaOf('a');
    const log = await fileLog({ dir, isCopy: false }).open();
    const { head } = log;
    await log.append(bodiesAfter(head, 2), schema);
    await log.close();
    expect(await fileLog({ dir }).verify()).toMatchObject({ isWhole: true, isClean: true, head: head + 2 });
  });

  it('refuses an invalid date', async () => {
    await expect(fileLog({ dir }).repair({ latest: new Date(Number.NaN) })).rejects.toMatchObject({ path: 'latest' });
  });
});
