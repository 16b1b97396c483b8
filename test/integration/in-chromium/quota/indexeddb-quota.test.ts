// In a project of its own, and so on its own origin: a quota holds for all pages of a site, and Chromium remembers for
// a while that a site has room.
import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';
import { cdp } from 'vitest/browser';

import { openStore, table } from '../../../../src/entries/index.js';
import { indexedDbLog } from '../../../../src/entries/log-indexeddb.js';

const page = globalThis as unknown as { location: { origin: string } };
const tables = { notes: table(t.strict({ id: t.string, text: t.string, edits: t.number }), { primaryKey: 'id' }) };

async function open(name: string) {
  const store = await openStore({ tables, log: indexedDbLog({ name }), onError: () => {} });
  onTestFinished(() => store.close().catch(() => {}));
  return store;
}

it('says that the quota is used up, and keeps what was acknowledged', async () => {
  const limitTo = async (quotaSize?: number) => {
    const { origin } = page.location;
    await cdp().send('Storage.overrideQuotaForOrigin', quotaSize === undefined ? { origin } : { origin, quotaSize });
  };
  await limitTo(2 ** 20);
  onTestFinished(() => limitTo());
  const store = await open('full');
  const add = (id: number) => {
    const text = crypto.getRandomValues(new Uint8Array(50_000)).join('');
    return store.transact((tx) => tx.notes.insert({ id: String(id), text, edits: 0 }));
  };
  let added = 0;
  const fill = async () => {
    for (; added < 200; added++) await add(added);
  };
  await expect(fill()).rejects.toMatchObject({ code: 'LogRefused', message: expect.stringContaining('quota') });
  await limitTo();
  expect(added).toBeGreaterThan(0);
  expect((await open('full')).now().notes.size).toBe(added);
});
