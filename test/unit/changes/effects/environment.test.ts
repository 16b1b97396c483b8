import { expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, readSnapshot, type MemoirError } from '../../../../src/entries/index.js';
import { FOR_TOOL } from '../../../../src/entries/internal.js';
import { sharedLog, type Writers } from '../../../../src/storage/blocks/shared-log.js';
import { events, mailsTo, settle, tables } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const logOn = (medium: BlockMedium, writers: Writers = 'many') =>
  sharedLog(() => Promise.resolve(medium.open()), { name: 'test', takeoverMs: 120, writers });
const retain = 'all';

/** A copy that cannot be detected is the same log to memoir, so these tests open one log under several names. */
async function open(medium: BlockMedium, environment: string, writers?: Writers) {
  const sent: string[] = [];
  const errors: MemoirError[] = [];
  const onError = (error: unknown) => void errors.push(error as MemoirError);
  const effects = [mailsTo((id) => void sent.push(id))];
  const store = await openStore({ tables, events, effects, environment, onError, log: logOn(medium, writers), retain });
  onTestFinished(() => store.close());
  const emit = (id: string) => store.transact((tx) => tx.emit('Opened', { id }));
  return { store, errors, sent, emit, delivered: () => store.effects.idle().then(() => sent) };
}

/** A log with a mail that is due. Without an environment, it is written as by 0.12, which did not require one. */
async function logOf(environment: string | undefined, writers?: Writers): Promise<BlockMedium> {
  const medium = new BlockMedium();
  const effects = [mailsTo(() => Promise.reject(new Error('down')), { retry: { firstMs: 1e6, maxMs: 1e6 } })];
  const log = logOn(medium, writers);
  const options = { tables, events, effects, environment, log, retain, onError: () => undefined } as const;
  await using store = await openStore({ ...options, [FOR_TOOL]: environment === undefined } as typeof options);
  await store.transact((tx) => tx.emit('Opened', { id: 'due' }));
  return medium;
}

it('runs no effects of a production log if opened as staging', async () => {
  const medium = await logOf('production');
  const other = await open(medium, 'staging');
  await other.emit('later');
  await expect(other.delivered()).rejects.toThrow('the log belongs to the environment "production"');
  await expect(other.store.effects.resume('mails', { from: 'latest' })).rejects.toThrow('confirmEnvironment');
  await settle();
  expect(other.errors).toMatchObject([{ code: 'Warning', reason: 'EnvironmentDiffers', isWarning: true }]);
  expect(other.store.stats().effects).toMatchObject([{ state: 'waiting', due: 2 }]);

  const own = await open(medium, 'production');
  expect([await own.delivered(), own.errors, other.sent]).toEqual([['due', 'later'], [], []]);
});

it.each(['one', 'many'] as const)('records the environment in an existing log with %s writers', async (writers) => {
  const medium = await logOf(undefined, writers);
  const withoutEffects = { tables, events, onError: () => undefined };
  await (
    await openStore({ ...withoutEffects, environment: 'production', log: logOn(medium, writers), retain })
  ).close();
  const staging = await open(medium, 'staging', writers);
  await expect(staging.delivered()).rejects.toMatchObject({ code: 'LineageChanged' });
  await staging.store.close();
  const own = await open(medium, 'production', writers);
  expect([await own.delivered(), own.errors]).toEqual([['due'], []]);
});

it('refuses effects without an `environment`', async () => {
  await expect(open(await logOf('production'), undefined as never)).rejects.toThrow('is required for effects');
});

it.each([
  { name: 'staging', from: 'latest', wanted: ['new'] },
  { name: 'renamed', from: 'earliest', wanted: ['due', 'new'] },
] as const)('pauses effects as in a copy once the environment $name is confirmed', async ({ name, from, wanted }) => {
  const medium = await logOf('production');
  await using script = await openStore({ tables, events, environment: name, log: logOn(medium), retain });
  await script.confirmEnvironment();
  const first = await open(medium, name);
  await expect(first.delivered()).rejects.toThrow('store.effects.resume');
  await first.store.effects.resume('mails', { from });
  await first.store.confirmEnvironment();
  await first.emit('new');
  expect(await first.delivered()).toEqual(wanted);
  await first.store.close();
  const again = await open(medium, name);
  await again.emit('again');
  expect([await again.delivered(), again.errors]).toEqual([['again'], []]);
});

it("resumes from 'restore' with the deliveries that follow the confirmation of an environment", async () => {
  const staging = await open(await logOf('production'), 'staging');
  await staging.emit('unconfirmed');
  await staging.store.confirmEnvironment();
  await staging.emit('confirmed');
  await staging.store.effects.resume('mails', { from: 'restore' });
  expect(await staging.delivered()).toEqual(['confirmed']);
});

it('stores the environment in snapshots but not in the state hash, and adds no batch to a new store', async () => {
  const options = { tables, events, stateHash: true, clock: () => 1, onError: () => undefined };
  const [named, plain] = [createStore({ ...options, environment: 'production' }), createStore(options)];
  named.transact(() => undefined);
  for (const store of [named, plain]) store.transact((tx) => tx.tickets.insert({ id: 't1' }));
  expect([named.head, named.stateHash()]).toEqual([1, plain.stateHash()]);

  const copy = createStore({ ...options, effects: [mailsTo(() => undefined)], environment: 'staging' });
  await copy.restore(await readSnapshot(await named.snapshot().toBytes()), { projections: 'build' });
  await expect(copy.effects.resume('mails', { from: 'latest' })).rejects.toThrow('environment "production"');
});

it('refuses an empty name', () => {
  expect(() => createStore({ tables, environment: '' })).toThrow("must be a name such as 'production'");
});
