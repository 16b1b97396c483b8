import { expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { decideOn, decider, projection } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { emit, openRelease, put, rowsWith, type Release } from '../../../../support/stores/releases.js';
import { poster, queue } from '../../../../support/servers/served-bank.js';

const jobs = rowsWith();
const copies = rowsWith();
const tables = { jobs, ...sessionTables() };
const events = { Paid: z.object({}) };
const payer = decider({ initialState: () => 0, evolve: (n: number) => n, decide: () => [] });
const command = commandOn({ ...tables, copies }, events);
const commands = {
  pay: command(z.null(), (tx) => void decideOn(tx as never, 's', payer, undefined), { allow: true }),
  count: command(z.null(), (tx) => tx.copies.size, { allow: true }),
};

const withVersion = (version: number) => ({
  projections: [
    projection({
      name: 'copies',
      version,
      sources: { jobs },
      tables: { copies },
      on: { changes: { jobs: (tx) => void tx.copies.put({ id: `${version}` }) } },
    }),
  ],
});

/** Two processes on one log. The newer one has joined after a write of the older one. */
async function overlap(first: Release, second: Release) {
  const medium = new BlockMedium();
  const join = async (release: Release) => {
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });
    const store = await openRelease({ tables, events, retain: 'all', onError: vi.fn(), ...release }, log);
    onTestFinished(() => store.close());
    return store;
  };
  const older = await join(first);
  await put('jobs', { id: 'j' })(older);
  const newer = await join(second);
  await older.sync();
  return { older, newer };
}

function handlerOf(store: object, options: object = {}) {
  const authenticate = () => ({ user: { id: 'ada' } });
  const handler = serve(store as never, { commands, authenticate, onError: vi.fn(), ...options } as never);
  onTestFinished(() => handler.close());
  return handler;
}

it('serves a store with a stale projection, and answers 503 only for that', async () => {
  const { older } = await overlap(withVersion(1), withVersion(2));
  const handler = handlerOf(older, { access: { jobs: { read: true }, copies: { read: true } } });
  const statusOf = async (from: string) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } };
    const body = JSON.stringify({ query: { from } });
    return (await handler(new Request('http://app.test/query', { ...init, body }))).status;
  };
  expect([await statusOf('jobs'), await statusOf('copies')]).toEqual([200, 503]);
});

it('answers 503 to a command that only the newer release can run, so that it can be retried there', async () => {
  const { older, newer } = await overlap({}, { events: { ...events, Noted: z.object({}) } });
  await emit('Noted', {})(newer);
  await older.sync();
  const onError = vi.fn();
  const request = queue(1, [{ name: 'pay', input: null }]);
  expect(await poster(handlerOf(older, { onError }))(request)).toMatchObject({ status: 503 });
  expect(onError.mock.calls).toMatchObject([[{ reason: 'ReleaseTooOld' }]]);
  expect(await poster(handlerOf(newer))(request)).toMatchObject({ body: { outcomes: [{ status: 'accepted' }] } });
});

it('answers 503 to a command that reads a stale projection, so that it can be retried elsewhere', async () => {
  const { older, newer } = await overlap(withVersion(1), withVersion(2));
  const request = queue(1, [{ name: 'count', input: null }]);
  expect(await poster(handlerOf(older))(request)).toMatchObject({ status: 503 });
  expect(await poster(handlerOf(newer))(request)).toMatchObject({ body: { outcomes: [{ value: 1 }] } });
});
