import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { createStore, effects, openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { serve } from '../../../../src/entries/server.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  authenticate,
  bankCommands as commands,
  poster,
  servedTables as tables,
} from '../../../support/servers/served-bank.js';

const user = { id: 'ada' };
const OPEN = { id: 'c1', name: 'open', input: 'remote' };

it('refuses requests, but runs the commands of the program until it closes', async () => {
  const store = createStore({ tables });
  const handler = serve(store, { commands, authenticate });
  const running = handler.run('open', 'a', { user });
  handler.drain();
  expect(await poster(handler)(OPEN)).toMatchObject({ status: 503, body: { code: 'StoreClosed' } });
  await running;
  await handler.run('open', 'b', { user });
  handler.close();
  await expect(handler.run('open', 'c', { user })).rejects.toMatchObject({ code: 'StoreClosed' });
  expect([...store.now().accounts.scan()].map(({ id }) => id)).toEqual(['a', 'b']);
});

it('answers a request that waits for its login', async () => {
  const handler = serve(createStore({ tables }), { commands, authenticate: () => new Promise<never>(() => {}) });
  onTestFinished(() => handler.close());
  const waiting = poster(handler)(OPEN);
  handler.drain();
  expect(await waiting).toMatchObject({ status: 503, body: { code: 'StoreClosed' } });
});

it('ends streams', async () => {
  const handler = serve(createStore({ tables }), { authenticate, access: { accounts: { read: true, past: true } } });
  onTestFinished(() => handler.close());
  const headers = { authorization: 'Bearer ada', accept: 'text/event-stream' };
  const response = await handler(new Request('http://bank.test/changes?tables=accounts', { headers }));
  expect(response.status).toBe(200);
  handler.drain();
  await response.text();
});

it('lets an effect run a command while the store closes', async () => {
  const started = Promise.withResolvers<void>();
  const charged = Promise.withResolvers<void>();
  const events = { Ordered: t.strict({}) };
  const charge = effects({
    name: 'charge',
    events,
    on: {
      async Ordered(): Promise<void> {
        started.resolve();
        await charged.promise;
        await handler.run('open', 'paid', { user });
      },
    },
  });
  const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'test' });
  const store = await openStore({ tables, events, effects: [charge], log, retain: 'all', environment: 'test' });
  const handler = serve(store, { commands, authenticate });
  onTestFinished(() => handler.close());
  await store.transact((tx) => tx.emit('Ordered', {}));
  await started.promise;
  handler.drain();
  const closing = store.close({ handover: true });
  charged.resolve();
  await closing;
  expect(store.now().accounts.get('paid')).toBeDefined();
});
