import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { replay } from '../../../../src/entries/replay.js';
import { command, commands, recordedShop } from '../../../support/servers/recorded-shop.js';
import { doubling, replayed, withDeposits } from '../../../support/servers/replayed-shop.js';
import { erasableShop } from '../../../support/stores/erasable-shop.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const UNDOABLE = { allow: true, canUndo: () => true } as const;

/** A payment changes one account, and in the mended release a second one, too. */
function release(isMended: boolean) {
  const pay = command(
    t.string,
    (tx, id) => {
      for (const key of isMended ? [id, 'bank'] : [id])
        tx.accounts.put({ id: key, owner: '', balance: (tx.accounts.get(key)?.balance ?? 0) + (isMended ? 1 : 10) });
    },
    UNDOABLE,
  );
  return { pay, close: command(t.string, (tx, id) => void tx.accounts.delete(id), UNDOABLE) };
}

async function shopAfter(steps: string, isMended: boolean) {
  const { store, send } = recordedShop({}, { commands: release(isMended) });
  for (const name of steps.split(' ')) await (name.endsWith('do') ? send(`memoir.${name}`) : send(name, 'a'));
  return store;
}

it.each(['pay undo', 'pay close undo', 'pay pay undo undo redo', 'pay close pay undo undo redo undo pay'])(
  'corrects "%s" to the rows of a store that never had the bug',
  async (steps) => {
    const [store, right] = [await shopAfter(steps, false), await shopAfter(steps, true)];
    using onto = await store.fork({ at: 0 });
    // It shifts the offsets of the fork.
    onto.transact((tx) => tx.holds.insert({ id: 'own', until: 1e9 }));
    await replay(store, { onto, commands: release(true) });
    await store.merge(onto);
    expect([...store.now().accounts.scan()]).toEqual([...right.now().accounts.scan()]);
  },
);

it('warns of an undo with `compensate` or a range if the replay has changed the undone batches', async () => {
  for (const target of [2, { from: 2, actor: 'ada' }]) {
    const { store } = await withDeposits(10);
    store.undo(target as number, { merge: true, compensate: (tx) => tx.emit('Added', { id: 'a', amount: -10 }) });
    expect((await replayed(store)).report.warnings).toEqual([]);
    expect((await replayed(store, doubling)).report.warnings).toMatchObject([{ kind: 'undo' }, { kind: 'conflict' }]);
  }
});

it('recognizes an undo as a built-in command even after an erasure of its row', async () => {
  const { store, send } = erasableShop();
  await send('open', 'a');
  await send('rename', 'a');
  await send('memoir.undo');
  await eraseAsAdvised(store, { table: 'accounts', key: 'a' });
  expect((await replayed(store, commands)).report.merged.at(-1)).toMatchObject({ reason: 'builtIn' });
});

async function correctedCommand() {
  const rename = command(
    t.string,
    (tx, id, info) => {
      commands.rename.handler(tx, id, info);
      tx.accounts.insert({ id: 'fee', owner: '', balance: 1 });
    },
    { allow: true },
  );
  const shop = await withDeposits();
  await shop.send('rename', 'a');
  const owners = () => Array.from(shop.store.now().accounts.scan(), ({ id, owner }) => `${id}:${owner}`);
  return { ...shop, owners, ...(await replayed(shop.store, { rename })) };
}

it('refuses a merge until the replay has caught up with an undo', async () => {
  const { store, send, onto, owners } = await correctedCommand();
  await send('memoir.undo');
  await expect(store.merge(onto)).rejects.toMatchObject({ reason: 'ReplayWarning', offset: 3 });
  await replay(store, { onto, commands });
  await store.merge(onto);
  expect(owners()).toEqual(['a:ada']);
});

it('refuses to undo half of a corrected command, but undoes the correction', async () => {
  const { store, send, onto, owners } = await correctedCommand();
  const { offset } = await store.merge(onto);
  await send('memoir.undo');
  expect(() => store.undo(2)).toThrow('may have corrected it');
  expect(owners()).toEqual(['a:clerk', 'fee:']);
  store.undo(offset);
  expect(owners()).toEqual(['a:clerk']);
});
