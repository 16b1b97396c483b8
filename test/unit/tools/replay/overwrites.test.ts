import { createStore, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { replay } from 'memoir/replay';
import { serve, sessionTables } from 'memoir/server';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { Account, command, commands, recordedShop } from '../../../support/servers/recorded-shop.js';
import { doubling, replayed } from '../../../support/servers/replayed-shop.js';

const save = command(Account, (tx, form) => void tx.accounts.put(form), { allow: true });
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
  it('is reported as overwriting the corrected field, and refuses the merge until that is accepted', async () => {
    const store = await withSavedForm(edit);
    const { report, onto } = await replayed(store, fixed);
    expect(report.overwrites).toEqual([
      { offset: 3, command: 'save', table: 'accounts', key: 'a', field: 'balance', corrected: 20, written: 10 },
    ]);
    expect(report).toMatchObject({ counts: { overwrites: 1 }, warnings: [{ kind: 'overwrite', offset: 3 }] });
    await expect(store.merge(onto)).rejects.toMatchObject({ reason: 'ReplayWarning', offset: 3 });
    await store.merge(onto, { ignoreWarnings: ['overwrite'] });
  });

  it('refuses a merge that catches up with it', async () => {
    const store = await withSavedForm(edit);
    const { onto } = await replayed(store, fixed, { to: 2 });
    const refusal = { warnings: [{ kind: 'overwrite', offset: 3 }] };
    await expect(store.merge(onto, { catchUp: true })).rejects.toMatchObject(refusal);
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

it('lists each overwrite once earlier ones are excluded, but no command that reads the corrected row', async () => {
  const rename = command(Account, (tx, { id, owner }) => void tx.accounts.put({ ...tx.accounts.get(id)!, owner }), {
    allow: true,
  });
  const { store, send } = recordedShop({}, { commands: { ...commands, save, rename } });
  const submit = (name: string, owner: string) => send(name, { ...store.now().accounts.get('a'), owner });
  await send('open', 'a');
  await send('add', { id: 'a', amount: 10 });
  for (const owner of ['bob', 'eve', 'eve']) await submit('save', owner);
  await submit('rename', 'joe');
  await send('add', { id: 'a', amount: 1 });
  await submit('save', 'kim');
  const excluded: number[] = [];
  const again = () => replayed(store, { ...fixed, rename }, { exclude: ({ offset }) => excluded.includes(offset) });
  for (const offset of [3, 4, 5, 8]) {
    expect((await again()).report.overwrites?.[0]).toMatchObject({ offset });
    excluded.push(offset);
  }
  const { onto, report } = await again();
  expect(report).not.toHaveProperty('overwrites');
  await store.merge(onto);
  expect(store.now().accounts.get('a')).toMatchObject({ owner: 'kim', balance: 22 });
});

it('lists nested fields, whose corrections need `exclude` and `resolve`', async () => {
  const Order = z.object({ id: z.int(), parcels: z.array(z.object({ fee: z.int(), city: z.string() })) });
  const tables = { orders: table(Order, { primaryKey: 'id' }), ...sessionTables() };
  const order = (fee: number, city: string) => ({ id: 1, parcels: [{ fee, city }] });
  const charging = (fee: number) => ({
    place: commandOn(tables)(z.string(), (tx, city) => void tx.orders.insert(order(fee, city)), { allow: true }),
    save: commandOn(tables)(Order, (tx, form) => void tx.orders.put(form), { allow: true }),
  });
  using store = createStore({ tables });
  const caller = { user: { id: 'ada' } };
  const server = serve(store, { commands: charging(50), record: true, authenticate: () => caller });
  await server.run('place', 'A', caller);
  for (const city of ['B', 'C']) await server.run('save', order(50, city), caller);
  using first = await store.fork({ at: 0 });
  const { overwrites } = await replay(store, { onto: first, commands: charging(5) });
  expect(overwrites).toMatchObject([{ offset: 2, field: 'parcels.0.fee', corrected: 5 }]);
  using onto = await store.fork({ at: 0 });
  await replay(store, {
    onto,
    commands: charging(5),
    exclude: ({ offset }) => offset > 1,
    resolve: ({ theirs }) => order(5, Order.parse(theirs).parcels[0]!.city),
  });
  await store.merge(onto);
  expect(store.now().orders.get(1)).toEqual(order(5, 'C'));
});
