import { expect, it } from 'vitest';

import { schedule } from '../../../../src/entries/index.js';
import { inspector } from '../../../../src/entries/inspector.js';
import { recordedShop } from '../../../support/servers/recorded-shop.js';
import { open, queue, servedBank } from '../../../support/servers/served-bank.js';
import { serve } from '../../../support/stores/inspected-store.js';

it('the inspector shows a recorded command apart from the meta of its batch', async () => {
  const { store, post } = servedBank({ record: true });
  await post(queue(1, [open('savings')]));
  const { ask } = await serve(inspector(store));
  const { command, meta } = JSON.parse((await ask('/api/batch?at=1')).text);
  expect(JSON.stringify(command)).toContain('savings');
  expect(JSON.stringify(meta)).not.toContain('memoirRecord');
});

it('the inspector shows the system rows of a batch last, across pages', async () => {
  const { store } = recordedShop();
  store.transact((tx) => {
    schedule(tx, 'Reminded', { text: 'soon' }, { at: tx.at + 100 });
    for (let i = 0; i < 100; i++) tx.accounts.insert({ id: `a${i}`, owner: 'ada', balance: 0 });
  });
  const { ask } = await serve(inspector(store));
  expect((await ask('/api/batch?at=1')).text).not.toContain('memoir.timers');
  expect(JSON.parse((await ask('/api/batch?at=1&from=100')).text).shown).toMatchObject([{ table: 'memoir.timers' }]);
});
