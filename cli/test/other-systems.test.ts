import { join } from 'node:path';

import * as t from 'io-ts';
import { bytes, date, openStore, table } from 'memoir';
import { toCloudEvents, toDebezium } from 'memoir/formats';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, memoirIn, valuesIn } from './support/memoir.js';
import { openTasks, writeTasks } from './support/task-store.js';

describe('memoir log --format', () => {
  it('prints what the program would publish, with the same ids, and takes the filters', async () => {
    const dir = join(testFolder(), 'data');
    await writeTasks(dir);
    await using store = await openTasks(dir);
    const { lineage } = store;
    const batches = await Array.fromAsync([1, 2, 3], (offset) => store.batch(offset));
    const changes = batches.flatMap((batch) => toDebezium(batch, { lineage }));
    const printed = async (...args: string[]) => valuesIn(await memoir('log', dir, '--format', ...args));
    expect(await printed('debezium')).toEqual(changes);
    expect(await printed('debezium', '--table', 'stock')).toEqual([
      changes.find(({ source }) => source.table === 'stock'),
    ]);
    expect(await printed('debezium', '--actor', 'ada')).toMatchObject([{ op: 'u', key: 't1' }]);
    expect(await printed('cloudevents')).toEqual([toCloudEvents(batches[1]!, { lineage })[0]]);
    expect(await memoir('log', dir, '--format', 'debezium', '--json')).toMatchObject({ code: 2, out: '' });
  });

  it('follows the log', async () => {
    const dir = join(testFolder(), 'data');
    await writeTasks(dir);
    await using store = await openTasks(dir);
    const stop = new AbortController();
    const onWrite = (text: string): void => {
      if (text.includes('"t2"')) void store.transact((tx) => tx.emit('Shipped', { task: 't1' }));
      if (text.includes('"t1"')) stop.abort();
    };
    const ended = await memoirIn({ signal: stop.signal, onWrite }, 'log', dir, '--follow', '--format', 'cloudevents');
    expect(valuesIn(ended).map(({ data }) => data)).toEqual([{ task: 't2' }, { task: 't1' }]);
  });
});

describe('memoir export --plain', () => {
  async function exported(Row: t.Mixed, rows: readonly object[], ...args: string[]) {
    const dir = join(testFolder(), 'data');
    const tables = { all: table(Row as t.Type<{ id: string }>, { primaryKey: 'id' }) };
    await using store = await openStore({ tables, log: fileLog({ dir }) });
    await store.transact((tx) => rows.map((row) => tx.all.insert(row as { id: string })));
    return await memoir('export', dir, 'all', '--plain', ...args);
  }

  it('leaves text as it is, and tells null from the empty text', async () => {
    const Row = t.strict({ id: t.string, '=text': t.union([t.string, t.null, t.undefined]) });
    const texts = ['-12.50', "'=1", '\\N', '', null, undefined, ' a', 'a,"b"\r\n'];
    const { out } = await exported(
      Row,
      texts.map((text, i) => ({ id: String(i), '=text': text })),
    );
    expect(out).toBe('id,=text\n0,-12.50\n1,\'=1\n2,\\N\n3,""\n4,\n5,\n6," a"\n7,"a,""b""\r\n"\n');
  });

  it('quotes the line that ends the data of COPY', async () => {
    expect((await exported(t.strict({ id: t.string }), [{ id: '\\.' }])).out).toBe('id\n"\\."\n');
  });

  it('writes other values as PostgreSQL reads them', async () => {
    const Row = t.strict({ id: t.string, at: date, big: t.bigint, bytes, list: t.array(t.string), n: t.number });
    const row = { id: 'a', at: new Date(0), big: -5n, bytes: Uint8Array.of(0, 255), list: ['x'], n: NaN };
    expect((await exported(Row, [row])).out).toContain('\na,1970-01-01T00:00:00.000Z,-5,\\x00ff,"[""x""]",NaN\n');
  });

  it.each([['--bom'], ['--format', 'json']])('is refused with %s', async (...args) => {
    expect(await memoir('export', 'data', 'all', '--plain', ...args)).toMatchObject({
      code: 2,
      err: expect.stringContaining('--plain'),
    });
  });
});
