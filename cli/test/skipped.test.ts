import { join } from 'node:path';

import * as t from 'io-ts';
import { createStore, json, openStore, valueProjection } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { fileLogs, openStores } from 'memoir/stores';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, valuesIn } from './support/memoir.js';
import { modulePath, openTasks, tables, writeTasks } from './support/task-store.js';

const part = (count: number) => ({ shop: 'paris', part: 17, count });
const skipped = [{ reason: 'NotRetained', message: 'batches 1 to 3, which the log no longer has', from: 1, to: 3 }];
const line = `memoir: skipped ${skipped[0]!.message}\n`;

/** A folder with the batches 4 and 5. */
async function shortened(): Promise<string> {
  const dir = join(testFolder(), 'data');
  using store = createStore({ tables });
  for (const count of [1, 2, 3, 4, 5]) store.transact((tx) => tx.stock.put(part(count)));
  store.compact(4);
  await (await store.fork()).save(fileLog({ dir }));
  return dir;
}

it('names the batches that the log no longer has, and succeeds', async () => {
  const dir = await shortened();
  const reports = [
    ['verify', dir],
    ['plan', dir, '--definitions', modulePath],
    ['backup', dir, `${dir}-backup`],
    ['restore', dir, `${dir}-restored`, '--at', '4'],
  ];
  for (const args of reports) {
    const ended = await memoir(...args, '--json');
    expect([ended.code, ended.err, valuesIn(ended)]).toMatchObject([0, line, [{ skipped }]]);
  }
  expect(await memoir('log', dir, '--last', '3')).toMatchObject({ code: 0, err: line });
  expect((await memoir('log', dir, '--last', '2')).err).toBe('');
});

it.each([['history', 'stock', 'paris', '17'], ['log'], ['log', '--format', 'debezium']])(
  'refuses %s without the first batches, unless --from leaves them out',
  async (command, ...args) => {
    const read = [command, await shortened(), ...args];
    const refusal = { code: 2, out: '', err: expect.stringContaining('--from 4') };
    for (const more of [[], ['--from', '3'], ['--from', '2001-01-01']])
      expect(await memoir(...read, ...more)).toMatchObject(refusal);
    expect(await memoir(...read, '--from', '4')).toMatchObject({ code: 0, err: '' });
  },
);

it('refuses a series without the first batches, unless --from leaves them out', async () => {
  const series = ['sql', await shortened(), 'select count(*) from stock', '--every', '1d'];
  expect(await memoir(...series)).toMatchObject({ code: 2, out: '', err: expect.stringContaining('--from 4') });
  expect((await memoir(...series, '--from', '2001-01-01')).code).not.toBe(0);
  expect((await memoir(...series, '--from', '4')).code).toBe(0);
});

it('counts the stores whose first batches a plan could not try', async () => {
  const [dir, root] = [await shortened(), testFolder()];
  await using stores = await openStores({ tables, logs: fileLogs({ dir: root }) });
  await stores.import('a', dir);
  const ended = await memoir('plan', root, '--definitions', modulePath, '--json');
  expect(valuesIn(ended)).toMatchObject([{ skipped: [{ reason: 'NotRetained' }] }]);
  expect(ended.err).toContain('skipped the batches');
});

it('reports nothing skipped for a complete log, except erased data in a diff', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const verified = await memoir('verify', dir, '--json');
  expect([verified.err, valuesIn(verified)[0]!['skipped']]).toEqual(['', undefined]);
  await using store = await openTasks(dir);
  await store.erase({ table: 'tasks', key: 't1' });
  expect((await memoir('diff', dir, '1', '3', '--table', 'tasks')).err).toBe('');
  expect((await memoir('diff', dir, '1', '3')).err).toContain('skipped the table perQueue');
  expect((await memoir('diff', dir, '3')).err).toContain('skipped what batch 4 has erased');
});

it('names a snapshot whose rows it cannot decode', async () => {
  const dir = join(testFolder(), 'data');
  await using store = await openStore({ tables, log: fileLog({ dir, codec: { ...json, name: 'mine' } }) });
  await store.transact((tx) => tx.stock.put(part(1)));
  await store.saveSnapshot();
  expect((await fileLog({ dir }).verify()).skipped).toMatchObject([{ reason: 'UnknownFormat' }]);
});

it('verifies a projection with batches that only the folder has', async () => {
  let step = 1;
  const on = { changes: { stock: (sum: number) => sum + step } };
  const sources = { stock: tables.stock };
  const projections = [valueProjection({ name: 'writes', sources, value: t.number, initial: 0, on })];
  const log = fileLog({ dir: join(testFolder(), 'data') });
  await using store = await openStore({ tables, projections, log, keep: { batches: 1 }, retain: 'all' });
  for (const count of [1, 2, 3]) await store.transact((tx) => tx.stock.put(part(count)));
  store.check();
  step = 2;
  expect(() => store.check()).toThrow('differs from a new fold');
});
