import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, projection, readSnapshot } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { events, mailsTo, tables } from '../../../support/effects/mail-effects.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { copyFolder } from '../../../support/logs/copy-folder.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

function withEffects(names: readonly string[]) {
  const sent: string[] = [];
  const effects = names.map((name) => mailsTo((id) => void sent.push(`${name} ${id}`), { name }));
  return { sent, options: { tables, events, effects, onError: () => undefined } };
}

async function open(dir: string, ...names: readonly string[]) {
  const { sent, options } = withEffects(names);
  const store = await openStore({ ...options, log: fileLog({ dir, fsync: 'never' }), environment: 'test' });
  onTestFinished(() => store.close());
  return { store, sent, states: () => store.stats().effects.map(({ state }) => state) };
}

/** Its original has had no events, and a program without effects has opened it. */
async function copiedFolder(): Promise<string> {
  const root = testFolder();
  const { store } = await open(join(root, 'live'));
  await store.transact((tx) => tx.tickets.put({ id: 't1' }));
  await store.close();
  await copyFolder(join(root, 'live'), join(root, 'copy'));
  await (await open(join(root, 'copy'))).store.close();
  return join(root, 'copy');
}

it('an effect is paused in a copied folder, even if it had no event before the copy', async () => {
  const { store, sent } = await open(await copiedFolder(), 'mails');
  await store.transact((tx) => tx.emit('Opened', { id: 'a' }));
  await expect(store.effects.idle()).rejects.toThrow('store.effects.resume');
  expect(sent).toEqual([]);
  await store.effects.resume('mails', { from: 'earliest' });
  await store.effects.idle();
  expect(sent).toEqual(['mails a']);
});

it('an effect that is added to a copied folder starts paused, unless all others have been resumed', async () => {
  const dir = await copiedFolder();
  const first = await open(dir, 'search', 'mails');
  await first.store.effects.resume('search', { from: 'latest' });
  await first.store.close();
  const second = await open(dir, 'search', 'mails', 'calls');
  expect(second.states()).toEqual(['running', 'waiting', 'waiting']);
  for (const name of ['mails', 'calls']) await second.store.effects.resume(name, { from: 'latest' });
  await second.store.close();
  expect((await open(dir, 'mails', 'letters')).states()).toEqual(['running', 'running']);
});

it('projections are not stale if effects.resume writes the first batch of the log', async () => {
  const seen = projection({
    name: 'seen',
    version: 1,
    events,
    tables: { seen: tables.tickets },
    on: { Opened: (tx, { data }) => void tx.seen.put(data) },
  });
  const options = { ...withEffects(['mails']).options, projections: [seen] };
  const store = createStore(options);
  await store.restore(await createStore(options).snapshot().toBytes());
  await store.effects.resume('mails', { from: 'latest' });
  await expect(store.restore(await store.snapshot().toBytes())).resolves.toBeUndefined();
});

it('an effect without events is paused in a store that was restored from the snapshot of another', async () => {
  const { options } = withEffects(['mails']);
  const [live, restored] = [createStore(options), createStore(options)];
  const bytes = await live.snapshot().toBytes();
  live.transact((tx) => tx.tickets.put({ id: 't1' }));
  for (const store of [live, restored]) await store.restore(bytes);
  const started = createStore({ ...options, snapshot: await readSnapshot(bytes) });
  const states = [live, restored, started].map((store) => store.stats().effects[0]!.state);
  expect(states).toEqual(['running', 'waiting', 'waiting']);
});
