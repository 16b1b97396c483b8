import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { json, openStore } from 'memoir';
import { avro } from 'memoir/avro';
import { openControlSocket } from 'memoir/control';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';
import { events, modulePath, tables } from './support/order-store.js';

const REFUSED = { code: 6, out: expect.stringContaining('line 1001: payment.account exceeds the 64 bits') };

/** Only the last row overflows, and it is in the second transaction. */
function importOrders(dir: string, ...flags: readonly string[]) {
  const file = join(testFolder(), 'orders.ndjson');
  const order = { status: 'PAID', paid: null, total: '1', lines: [], tags: {}, hash: 'YWI' };
  const lines = Array.from({ length: 1001 }, (_, id) =>
    JSON.stringify({
      ...order,
      id: String(id),
      payment: { account: { $bigint: String(2n ** 63n - 1000n + BigInt(id)) } },
    }),
  );
  writeFileSync(file, lines.join('\n'));
  return memoir('import', dir, 'orders', file, '--definitions', modulePath, '--create', ...flags);
}

it('refuses an integer beyond 64 bits before it writes any row', async () => {
  const dir = testFolder();
  expect(await importOrders(dir, '--dry-run')).toMatchObject(REFUSED);
  expect(await importOrders(dir)).toMatchObject(REFUSED);
  expect((await importOrders(dir, '--skip-refused')).out).toContain('orders: 1000 new');
});

it.each([
  { codec: avro, ended: REFUSED, rows: 0 },
  { codec: json, ended: { code: 0 }, rows: 1001 },
])('follows the codec of a running program: $codec.name', async ({ codec, ended, rows }) => {
  const dir = testFolder();
  await using store = await openStore({ tables, events, log: fileLog({ dir, codec }) });
  await using _control = await openControlSocket(store, { dir });
  expect(await importOrders(dir)).toMatchObject(ended);
  expect(store.read((db) => db.orders.size)).toBe(rows);
});
