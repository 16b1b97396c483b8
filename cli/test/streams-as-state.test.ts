import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';
import { events, modulePath, projections, streamsAsState, tables } from './support/stream-store.js';

it.each([{ streamsAsState }, {}])('imports and undoes, and leaves the streams of a store with %j', async (options) => {
  const [dir, file] = [testFolder(), join(testFolder(), 'stock.jsonl')];
  const open = () => openStore({ tables, events, projections, ...options, log: fileLog({ dir }) });
  const before = await open();
  await before.transact((tx) => tx.emit('Shipped', { task: 'a' }, { stream: 'cart-1' }));
  await before.close();
  writeFileSync(file, '{"shop":"paris","part":1,"count":1}\n');
  const importing = ['import', dir, 'stock', file];
  for (const args of [[...importing, '--dry-run'], importing, ['undo', dir, '2', '--dry-run'], ['undo', dir, '2']])
    expect(await memoir(...args, '--definitions', modulePath), args.join(' ')).toMatchObject({ code: 0 });
  await using after = await open();
  await after.transact((tx) => tx.emit('Shipped', { task: 'b' }, { stream: 'cart-1' }));
  expect([after.head, after.now().stock.size]).toEqual([4, 0]);
  expect(await Array.fromAsync(after.stream('cart-1').read(), ({ data }) => data.task)).toEqual(['a', 'b']);
});
