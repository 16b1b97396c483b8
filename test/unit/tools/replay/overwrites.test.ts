import { describe, expect, it } from 'vitest';

import { Account, command, commands, recordedShop } from '../../../support/servers/recorded-shop.js';
import { doubling, replayed } from '../../../support/servers/replayed-shop.js';

const save = command(Account, (tx, form) => void tx.accounts.put(form));
const fixed = { ...doubling, save };

/** The balance is 10, and the fixed handlers make it 20. */
async function withSavedForm(edit: object) {
  const { store, send } = recordedShop({}, { commands: { ...commands, save } });
  await send('open', 'a');
  await send('add', { id: 'a', amount: 10 });
  await send('save', { ...store.now().accounts.get('a'), ...edit });
  return store;
}

describe.each([{ owner: 'bob' }, {}])('a form that is saved with the edit %o', (edit) => {
  it('is reported for the corrected field, and does not refuse the merge', async () => {
    const store = await withSavedForm(edit);
    const { report, onto } = await replayed(store, fixed);
    expect(report.overwrites).toEqual([
      { offset: 3, command: 'save', table: 'accounts', key: 'a', field: 'balance', corrected: 20, written: 10 },
    ]);
    expect(report).toMatchObject({ counts: { overwrites: 1 }, warnings: [] });
    await store.merge(onto);
  });

  it('keeps its edit and the correction if it is excluded', async () => {
    const store = await withSavedForm(edit);
    const { report, onto } = await replayed(store, fixed, { exclude: ({ offset }) => offset === 3 });
    expect(report).not.toHaveProperty('overwrites');
    await store.merge(onto);
    expect(store.now().accounts.get('a')).toMatchObject({ ...edit, balance: 20 });
  });

  it.each(['accounts', 'accounts.balance'])('is not reported if %s is ignored', async (name) => {
    const { report } = await replayed(await withSavedForm(edit), fixed, { ignore: [name] });
    expect(report).not.toHaveProperty('overwrites');
  });
});

it('does not report a field that the user has changed', async () => {
  expect((await replayed(await withSavedForm({ balance: 7 }), fixed)).report).not.toHaveProperty('overwrites');
});
