import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, effects, planRelease, readSnapshot, type LogPlan } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { FOR_TOOL } from '../../../../src/store/full-settings.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { emit, openRelease, releaseFolder, rowsWith, type Release } from '../../../support/stores/releases.js';

const events = { Ordered: z.object({ id: z.string() }), Paid: z.object({}) };
const refusal = { reason: 'WorkStranded', message: expect.stringContaining('drop: ["deliveries:mails"]') };
const dropping = { drop: ['deliveries:mails'] };

/** A release that differs from the others in the name of an empty table. */
const release = (name: string, more: Release = {}) => ({ tables: { [name]: rowsWith() }, events, ...more });

function mailing(name = 'mails', more: object = {}) {
  const sent: string[] = [];
  const on = { Ordered: ({ data }: { data: { id: string } }) => void sent.push(data.id), ...more };
  return { sent, mails: { effects: [effects({ name, events, on })] } };
}

function newSharedLog(writers: 'one' | 'many') {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers });
}

/** Runs a release, which emits an order if it gets an id, until it has nothing to deliver. */
async function deploy(log: LogPlan, one: Release, id?: string) {
  await using store = await openRelease(one, log);
  if (id !== undefined) await emit('Ordered', { id })(store);
  if ('effects' in one) await store.effects.idle();
}

describe.each<[string, () => LogPlan]>([
  ['a folder', () => releaseFolder().log],
  ['a shared log with one writer', () => newSharedLog('one')],
  ['a shared log with many writers', () => newSharedLog('many')],
])('on %s, after a release has added an effect', (_, newLog) => {
  async function withEffect() {
    const log = newLog();
    const { sent, mails } = mailing();
    await deploy(log, release('first'), 'before');
    await deploy(log, release('second', mails), 'second');
    return { log, sent, mails };
  }

  it('a hotfix without the effect is refused, also by the plan, until a rollback precedes it', async () => {
    const { log, sent, mails } = await withEffect();
    await expect(deploy(log, release('hotfix'))).rejects.toMatchObject(refusal);
    expect((await planRelease({ ...release('hotfix'), log })).problems).toEqual([refusal.message]);
    expect((await planRelease({ ...release('first'), log })).problems).toEqual([]);
    await deploy(log, release('first'), 'rollback');
    await deploy(log, release('hotfix'), 'hotfix');
    await deploy(log, release('third', mails));
    expect(sent).toEqual(['second', 'rollback', 'hotfix']);
  });

  it('`drop` ends the effect, and later releases need not repeat it', async () => {
    const { log, sent, mails } = await withEffect();
    await deploy(log, release('third', dropping), 'third');
    await deploy(log, release('fourth'), 'fourth');
    await deploy(log, release('fifth', mails), 'fifth');
    await deploy(log, release('fourth'));
    expect(sent).toEqual(['second', 'fifth']);
  });

  it('a release that renames the effect must drop the old name', async () => {
    const { log } = await withEffect();
    const renamed = release('second', mailing('letters').mails);
    await expect(deploy(log, renamed)).rejects.toMatchObject(refusal);
    await deploy(log, { ...renamed, ...dropping });
  });

  it('a write of the command line does not end the effect', async () => {
    const { log, sent, mails } = await withEffect();
    {
      await using tool = await openRelease(release('second', { [FOR_TOOL]: 'writes' }), log);
      await emit('Paid', {})(tool);
    }
    await deploy(log, release('hotfix'), 'hotfix');
    await deploy(log, release('third', mails));
    expect(sent).toEqual(['second', 'hotfix']);
  });
});

it('changes no file when it refuses, and keeps the other names in the `drop` that it suggests', async () => {
  const { log, bytes } = releaseFolder();
  await deploy(log, release('first', mailing().mails), 'a');
  const before = bytes();
  await expect(deploy(log, release('next', { drop: ['old'] }))).rejects.toThrow('drop: ["old","deliveries:mails"]');
  expect(bytes()).toBe(before);
});

it('accepts a release that removes only a handler', async () => {
  const { log } = releaseFolder();
  await deploy(log, release('first', mailing('mails', { Paid() {} }).mails), 'a');
  await expect(deploy(log, release('first', mailing().mails))).resolves.toBeUndefined();
});

it('checks a release that starts from a snapshot, but not a fork', async () => {
  await using older = createStore(release('first', mailing().mails) as never) as unknown as Store;
  await emit('Ordered', { id: 'a' })(older);
  await older.effects.idle();
  const next = release('next', { snapshot: await readSnapshot(await older.snapshot().toBytes()) });
  expect(() => createStore(next as never)).toThrow('lacks the effect mails');
  await expect(releaseFolder().run(next)).rejects.toMatchObject(refusal);
  createStore({ ...next, ...dropping }).close();
  (await older.fork(release('next', { effects: [] }))).close();
});
