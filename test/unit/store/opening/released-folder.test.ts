import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { shop } from '../../../compatibility/golden/generators/releases/shop-b1932b6.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

function folderOf08(): string {
  const dir = join(testFolder(), 'data');
  cpSync(join(import.meta.dirname, '../../../compatibility/golden/shop-b1932b6'), dir, { recursive: true });
  return dir;
}

const contentOf = (dir: string, names = readdirSync(dir)) =>
  Object.fromEntries(names.map((name) => [name, readFileSync(join(dir, name), 'base64')]));

const logIn = (dir: string) => fileLog({ dir, fsync: 'never', segmentBytes: 1, isCopy: false });

it('leaves a folder of 0.8 untouched if a required option is missing', async () => {
  const dir = folderOf08();
  const before = contentOf(dir);
  const opening = openStore({ ...shop(() => undefined), log: logIn(dir) });
  await expect(opening).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'retain' });
  expect(contentOf(dir)).toEqual(before);
});

it('opens a folder of 0.8 with all its history, and continues it', async () => {
  const dir = folderOf08();
  const segments = readdirSync(dir).filter((name) => name.startsWith('log-'));
  const before = contentOf(dir, segments);
  const mailed: number[] = [];
  const options = { ...shop((id) => void mailed.push(id)), retain: 'all' } as const;

  const first = await openStore({ ...options, log: logIn(dir) });
  const { lineage } = first;
  expect(first.head).toBe(4);
  await first.transact(() => undefined, { id: 'empty' });
  await first.saveSnapshot();
  await first.close();
  expect(contentOf(dir, segments)).toEqual(before);

  await using store = await openStore({ ...options, log: logIn(dir) });
  expect([store.lineage, store.head, store.retainedFrom]).toEqual([lineage, 5, 1]);
  expect((await store.history('orders', 1, { from: 1 })).map(({ offset }) => offset)).toEqual([1, 4]);
  expect(await store.transact(() => undefined, { id: 'empty' })).toMatchObject({ repeated: true, offset: 5 });
  await store.transact((tx) => {
    tx.orders.update(2, ({ id }) => ({ id }));
    tx.emit('Placed', { id: 2 });
  });
  await expect.poll(() => mailed).toEqual([2]);
});
