import { expect, it } from 'vitest';

import type { Store } from '../../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsWith, text } from '../../../../support/stores/releases.js';
import { subscribe } from '../../../../support/stores/subscribers.js';

/** Lines refer to orders, orders to users, and users to each other. One table has a new field. */
function release(widened?: string) {
  const child = (name: string, parent: string) =>
    rowsWith(
      { parent: text, ...(name === widened && { text }) },
      { references: { parent: { fields: ['parent'], to: (): unknown => tables[parent], onDelete: 'cascade' } } },
    );
  const tables: Record<string, unknown> = {
    orders: child('orders', 'users'),
    users: child('users', 'users'),
    lines: child('lines', 'orders'),
    notes: rowsWith(),
  };
  return { tables, environment: 'test' };
}

const ALL = ['orders', 'users', 'lines', 'notes'];
const gets =
  (tables: readonly string[], ...expected: string[]) =>
  (store: Store) =>
    subscribe(store, { name: 'copy', initial: true, tables }).gets(...expected);

async function loadedFolder() {
  const folder = releaseFolder();
  const fill = [put('users', { id: 'u' }), put('orders', { id: 'o', parent: 'u' })];
  const load = gets(ALL, 'reset lines,orders,users,notes', 'rows u', 'rows o', 'loaded users,orders,lines,notes');
  await folder.run(release(), ...fill, load);
  return folder;
}

it('resets the tables that refer to a table, children first, and loads parents first', async () => {
  const load = gets(ALL, 'reset lines,orders,users', 'rows u', 'rows o', 'loaded users,orders,lines');
  await (await loadedFolder()).run(release('users'), load);
});

it('follows no reference of a table that is not subscribed', async () => {
  await (await loadedFolder()).run(release('users'), gets(['users', 'lines'], 'reset users', 'rows u', 'loaded users'));
});

it('does not reload a parent table that is up to date', async () => {
  const load = gets(ALL, 'reset lines,orders', 'rows o', 'loaded orders,lines', '3: insert n');
  await (await loadedFolder()).run(release('orders'), put('notes', { id: 'n' }), load);
});

it('loads a parent whose new rows the copy lacks', async () => {
  const fill = [put('users', { id: 'v' }), put('orders', { id: 'p', parent: 'v' })];
  const load = gets(ALL, 'reset lines,orders,users', 'rows u,v', 'rows o,p', 'loaded users,orders,lines');
  await (await loadedFolder()).run(release('lines'), ...fill, load);
});

it('resets the children of a table with a row that was erased while nobody subscribed', async () => {
  const folder = await loadedFolder();
  await folder.run(release(), put('users', { id: 'ada lovelace' }), async (store) => {
    const one = subscribe(store, { name: 'copy', initial: true, tables: ALL });
    await one.gets('3: insert ada lovelace');
    one.unsubscribe();
    await store.erase({ table: 'users', key: 'ada lovelace' });
    const again = subscribe(store, { name: 'copy', initial: true, tables: ALL }, { copy: one.copy });
    await again.gets('reset lines,orders,users', 'rows u', 'rows o', 'loaded users,orders,lines', '4: ');
    expect([...one.copy.keys()]).toEqual(['users u', 'orders o']);
  });
});
