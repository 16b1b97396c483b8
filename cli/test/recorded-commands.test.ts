import * as t from 'io-ts';
import { openStore } from 'memoir';
import { commandOn } from 'memoir/commands';
import { fileLog } from 'memoir/log/file';
import { serve, sessionTables } from 'memoir/server';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { recordedShop } from '../../test/support/servers/recorded-shop.js';
import { memoir, memoirIn } from './support/memoir.js';

it('memoir log shows a recorded command in a line of its own', async () => {
  const dir = testFolder();
  await using store = await openStore({ tables: sessionTables(), log: fileLog({ dir }) });
  const login = commandOn({})(t.strict({ mail: t.string, pin: t.number }), () => 0, { allow: true, omit: ['pin'] });
  const handler = serve(store, { commands: { login }, authenticate: () => ({ user: { id: 'ada' } }), record: true });
  const body = JSON.stringify({ id: '1', name: 'login', input: { mail: 'a@example.org', pin: 1234 } });
  const headers = { 'content-type': 'application/json' };
  await handler(new Request('http://shop.test/commands', { method: 'POST', headers, body }));

  const [head, record] = (await memoir('log', dir)).out.split('\n');
  expect(head).toMatch(/actor ada {2}command login$/);
  expect(record).toMatch(/user .*ada.* input .*a@example.org.* incomplete: omitted$/);
});

async function twoAccounts(): Promise<string> {
  const dir = testFolder();
  const { store, send } = recordedShop();
  for (const id of ['a', 'b']) await send('open', id);
  await (await store.fork()).save(fileLog({ dir }));
  return dir;
}

it('memoir history names the command, only at a terminal', async () => {
  const args = ['history', await twoAccounts(), 'accounts', 'a'];
  expect((await memoirIn({ columns: 120 }, ...args)).out).toContain('Z  ada  open  insert accounts');
  expect((await memoir(...args)).out).toContain('Z  ada  insert accounts');
});

it('memoir diff prints system rows last, only as text at a terminal', async () => {
  const args = ['diff', await twoAccounts(), '0'];
  const systemRowFirst = /memoir\.sessions.*accounts/s;
  const { out } = await memoirIn({ columns: 120 }, ...args);
  expect(out).toMatch(/^(insert accounts .*\n){2}(insert memoir\..*\n)+$/);
  expect((await memoir(...args)).out).toMatch(systemRowFirst);
  expect((await memoirIn({ columns: 120 }, ...args, '--json')).out).toMatch(systemRowFirst);
});
