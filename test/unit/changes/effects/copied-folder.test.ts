import { join } from 'node:path';

import { expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { events, mailsTo, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { copyFolder } from '../../../support/logs/copy-folder.js';

const errors: unknown[] = [];

const openIn = (dir: string, handler: Handler) =>
  openStore({
    tables,
    events,
    log: fileLog({ dir }),
    onError: (error: unknown) => void errors.push(error),
    effects: [mailsTo(handler, { retry: { firstMs: 1e6, maxMs: 1e6 } })],
    environment: 'test',
  });

it('an effect is paused in a copy of the folder, and keeps running in the original', async () => {
  const root = testFolder();
  const [dir, copied] = [join(root, 'original'), join(root, 'copy')];
  const down = await openIn(dir, () => {
    throw new Error('down');
  });
  await down.transact((tx) => tx.emit('Opened', { id: 'a1' }));
  await down.close();
  await copyFolder(dir, copied);

  const calls: string[] = [];
  const original = await openIn(dir, (id) => void calls.push(`original ${id}`));
  await original.effects.idle();
  await original.close();
  expect([calls.splice(0), errors]).toEqual([['original a1'], []]);

  const copy = await openIn(copied, (id) => void calls.push(`copy ${id}`));
  await copy.transact((tx) => tx.emit('Opened', { id: 'a2' }));
  expect(copy.stats().effects).toMatchObject([{ state: 'waiting', due: 2 }]);
  expect(errors).toMatchObject([{ code: 'LineageChanged' }]);
  await copy.effects.resume('mails', { from: 'latest' });
  await copy.transact((tx) => tx.emit('Opened', { id: 'a3' }));
  await copy.effects.idle();
  await copy.close();
  expect(calls).toEqual(['copy a3']);
});
