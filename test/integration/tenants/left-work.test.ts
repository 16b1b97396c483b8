// Work that an older release or a script cannot do is done by the program, without anybody opening the store.
import { setTimeout as sleep } from 'node:timers/promises';

import { effects } from 'memoir';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { openedAfterPolls } from '../../support/stores/catalog-polls.js';
import { deployer, scheduleIn, useSets, write } from '../../support/stores/deployed-stores.js';
import { rowsOf, rowsWith, text } from '../../support/stores/releases.js';
import { until } from '../../support/stores/teams.js';

const { kinds } = useSets();

const HOUR = 3_600_000;
const tables = { tasks: rowsWith() };
const events = { Paid: z.object({}), Due: z.object({}) };
const ago = (hours: number) => ({ clock: () => Date.now() - hours * HOUR });
const dueInAnHour = scheduleIn(HOUR);
const pay = write((tx) => tx.emit('Paid', {}, {}));

function mailing() {
  const sent: string[] = [];
  const send = ({ type }: { type: string }, { store }: { store?: string }) => void sent.push(`${type} ${store}`);
  return {
    sent,
    release: { tables, events, effects: [effects({ name: 'emails', events, on: { Paid: send, Due: send } })] },
  };
}

describe.each(kinds)('a closed store in %s wakes up when the newer release is back', (_kind, newLogs) => {
  it("only if the older release has emitted events for the newer release's effects", async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy(
      { tables, events },
      ['a', 'other'],
      write((tx) => tx['tasks']!.insert({ id: 't1' })),
    );
    await deploy(release);
    await deploy(
      { tables, events },
      ['a'],
      write((tx) => tx.emit('Paid', {}, {})),
    );
    const older = await start({ tables, events });
    expect(await openedAfterPolls(older)).toBe(0);
    const newer = await start(release);
    await until(() => expect(sent).toEqual(['Paid a']));
    expect(await openedAfterPolls(newer)).toBe(1);
  });

  it('if a hotfix has emitted such events, in a store that has slept through the rollback', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    const hotfix = { tables: { ...tables, flags: rowsWith() }, events };
    await deploy({ tables, events }, ['a'], pay);
    await deploy(release);
    await deploy({ tables, events });
    await deploy(hotfix, ['a'], pay);
    await start({ ...release, ...hotfix });
    await until(() => expect(sent).toEqual(['Paid a']));
  });

  it.each([
    ['has parked', { events: { Paid: events.Paid } }],
    ['cannot see', {}],
  ])('for a timer that the older one %s', async (_, older) => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy({ tables, ...older });
    await deploy({ ...release, ...ago(4) }, ['a'], dueInAnHour);
    await deploy({ tables, ...older, ...ago(2) }, ['a'], (store) => store.fireTimers());
    await start(release);
    await until(() => expect(sent).toEqual(['Due a']));
  });

  it('for rows that only the newer one lets expire', async () => {
    const { deploy, start } = deployer(newLogs());
    const withExpiry = (options = {}) => ({ tables: { sessions: rowsWith({ until: z.number() }, options) } });
    const newer = withExpiry({ expires: 'until' });
    await deploy(withExpiry());
    await deploy(newer);
    await deploy(
      withExpiry(),
      ['a'],
      write((tx) => tx['sessions']!.insert({ id: 's', until: 0 })),
    );
    await start(newer);
    const reader = await start({ ...newer, readOnly: true });
    await until(async () => expect(await reader.use('a', rowsOf('sessions'))).toEqual([]));
  });

  it('for a timer whose function in `repeats` is its only change', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    const newer = { ...release, repeats: { never: () => null } };
    await deploy(release);
    const body = scheduleIn(HOUR, { repeat: 'never' });
    await deploy({ ...newer, ...ago(4) }, ['a'], body);
    await deploy({ ...release, ...ago(2) }, ['a'], (store) => store.fireTimers());
    expect(sent).toEqual([]);
    await start(newer);
    await until(() => expect(sent).toEqual(['Due a']));
  });
});

describe.each(kinds)('the closed stores in %s', (_kind, newLogs) => {
  const sessions = (options = {}) => rowsWith({ until: z.number() }, options);
  const keeping = { tables: { sessions: sessions() } };
  const expiring = { tables: { sessions: sessions({ expires: 'until' }) } };
  const logIn = write((tx) => tx['sessions']!.insert({ id: 's', until: Date.now() - HOUR }));

  it.each([
    ['a release adds `expires`', [], expiring],
    [
      'a release adds it to a renamed table',
      [],
      { tables: { logins: sessions({ expires: 'until', aliases: ['sessions'] }) } },
    ],
    ['a rollback brings it back', [expiring], expiring],
  ])('wake up once if %s', async (_, earlier, release) => {
    const { deploy, start } = deployer(newLogs());
    for (const one of earlier) await deploy(one);
    await deploy(keeping, ['a', 'b'], logIn);
    const teams = await start(release);
    const reader = await start({ ...release, readOnly: true });
    const rows = rowsOf(Object.keys(release.tables)[0]!);
    for (const name of ['a', 'b']) await until(async () => expect(await reader.use(name, rows)).toEqual([]));
    await reader.close();
    await teams.close();
    expect(await openedAfterPolls(await start(release))).toBe(0);
  });

  it('stay closed if only a new table has `expires`', async () => {
    const { deploy, start } = deployer(newLogs());
    await deploy(keeping, ['a'], logIn);
    const teams = await start({ tables: { ...keeping.tables, locks: sessions({ expires: 'until' }) } });
    expect(await openedAfterPolls(teams)).toBe(0);
  });
});

describe.each(kinds)('a script on stores in %s', (_kind, newLogs) => {
  it('leaves a due timer to the program if it lacks the effect, and is refused if it lacks the events', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy({ ...release, ...ago(2) }, ['a'], dueInAnHour);
    await deploy({ tables, events, wake: false }, ['a'], () => sleep(400));
    await expect(deploy({ tables, retired: ['Due'], wake: false }, ['a'])).rejects.toMatchObject({
      reason: 'WorkStranded',
    });
    await start(release);
    await until(() => expect(sent).toEqual(['Due a']));
  });

  it('sets the wake-up for a timer that it schedules, and for no other store', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy({ ...release, ...ago(3) }, ['a', 'other']);
    await deploy({ tables, events, wake: false, ...ago(2) }, ['a'], dueInAnHour);
    await deploy({ tables, events, wake: false }, ['other']);
    const teams = await start(release);
    await until(() => expect(sent).toEqual(['Due a']));
    expect(await openedAfterPolls(teams)).toBe(1);
  });

  it('leaves its events to the effects of the program, which wakes the store', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy(release, ['a']);
    await deploy({ tables, events, wake: false }, ['a'], pay);
    await start(release);
    await until(() => expect(sent).toEqual(['Paid a']));
  });

  it('emits events that the effects of a rolled-back release handle when it is deployed again', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy({ tables, events }, ['a']);
    await deploy(release);
    await deploy({ tables, events });
    await deploy({ tables: { tasks: rowsWith({ note: text }) }, events, wake: false }, ['a'], pay);
    await start(release);
    await until(() => expect(sent).toEqual(['Paid a']));
  });

  it('leaves timers to the release that was the target of a rollback', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy(release);
    await deploy({ tables: { ...tables, tags: rowsWith() }, events, drop: ['deliveries:emails'] });
    await deploy({ ...release, ...ago(2) }, ['a'], dueInAnHour);
    await deploy({ tables, events, wake: false }, ['a'], () => sleep(400));
    await start(release);
    await until(() => expect(sent).toEqual(['Due a']));
  });

  it('does not count as the previous release when the next release is checked', async () => {
    const { deploy, errors } = deployer(newLogs());
    const withNotes = { tasks: rowsWith({ note: text }) };
    await deploy(
      { tables: withNotes },
      ['a'],
      write((tx) => tx['tasks']!.insert({ id: 't1', note: 'n' })),
    );
    await deploy(
      { tables, retired: ['tasks.note'], wake: false },
      ['a'],
      write((tx) => tx['tasks']!.insert({ id: 't2' })),
    );
    await deploy({ tables: { ...withNotes, tags: rowsWith() } }, ['a']);
    expect(errors).toEqual([]);
  });

  it('fires timers if it has all effects', async () => {
    const { deploy } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy({ ...release, ...ago(2) }, ['a'], dueInAnHour);
    await deploy({ ...release, wake: false }, ['a'], () => until(() => expect(sent).toEqual(['Due a'])));
  });
});

it('wakes a store that an old process closes during a rolling deploy', async () => {
  const { start } = deployer(kinds[1]![1]());
  const { sent, release } = mailing();
  const older = await start({ tables, events });
  const newer = await start({ ...release, idleMs: 0 });
  await newer.use(
    'a',
    write((tx) => tx['tasks']!.insert({ id: 't1' })),
    { create: true },
  );
  await until(() => expect(newer.stats().open).toBe(0));
  await older.use(
    'a',
    write((tx) => tx.emit('Paid', {}, {})),
  );
  await older.close();
  await until(() => expect(sent).toEqual(['Paid a']));
});

it('a new release runs effects for a store that an old process creates during a rolling deploy', async () => {
  const { start } = deployer(kinds[1]![1]());
  const { sent, release } = mailing();
  const older = await start({ tables, events });
  await start(release);
  await older.use('new', pay, { create: true });
  await older.close();
  await until(() => expect(sent).toEqual(['Paid new']));
});

it('fires the timers of an open store once the process that wakes stores is rolled back, too', async () => {
  const { deploy, start } = deployer(kinds[1]![1]());
  const { sent, release } = mailing();
  await deploy(release);
  await deploy({ ...release, effects: [...release.effects, effects({ name: 'hooks', events, on: { Paid() {} } })] });
  const web = await start({ ...release, wake: false });
  await web.use('a', scheduleIn(0), { create: true });
  await start(release);
  await until(() => web.use('a', () => expect(sent).toEqual(['Due a'])));
});

describe.each(kinds)('a closed store in %s wakes up in its own environment', (_kind, newLogs) => {
  it('for deliveries that a process in another environment left pending', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    const production = { ...release, environment: 'production' };
    await deploy(
      production,
      ['a'],
      write((tx) => tx['tasks']!.insert({ id: 't1' })),
    );
    await deploy({ ...release, ...ago(1), environment: 'laptop', onError: () => undefined }, ['a'], pay);
    expect(sent).toEqual([]);
    await start(production);
    await until(() => expect(sent).toEqual(['Paid a']));
  });
});

it('does not start a release that lacks the function in `repeats` of a waiting timer', async () => {
  const { deploy } = deployer(kinds[0]![1]());
  await deploy({ tables, events, repeats: { never: () => null } }, ['a'], scheduleIn(HOUR, { repeat: 'never' }));
  await expect(deploy({ tables, events })).rejects.toMatchObject({ reason: 'WorkStranded' });
  await deploy({ tables, events, drop: ['timers:Due'] }, ['a']);
});

describe.each(kinds)('a hotfix in %s that lacks the effect of the current release', (_kind, newLogs) => {
  const hotfix = { tables: { ...tables, flags: rowsWith() }, events };

  it('does not start, unless it is a script or drops the deliveries', async () => {
    const { deploy } = deployer(newLogs());
    await deploy({ tables, events }, ['a', 'asleep'], pay);
    await deploy(mailing().release, ['a']);
    await expect(deploy(hotfix)).rejects.toThrow('drop: ["deliveries:emails"]');
    await deploy({ ...hotfix, wake: false }, ['a']);
    await deploy({ ...hotfix, drop: ['deliveries:emails'] });
    await deploy({ tables: { ...hotfix.tables, more: rowsWith() }, events }, ['a', 'asleep'], pay);
  });
});

describe.each(kinds)('a closed store in %s with deliveries of an effect that is gone', (_kind, newLogs) => {
  const failing = effects({ name: 'emails', events, on: { Paid: () => Promise.reject(new Error('down')) } });
  const first = { tables, events, effects: [failing], onError: () => undefined };
  const lacking = { tables, events, onError: () => undefined };
  const removed = { ...lacking, drop: ['deliveries:emails'] };

  it('refuses a new release, until that drops them', async () => {
    const { deploy } = deployer(newLogs());
    await deploy(first, ['a'], pay);
    const message = expect.stringContaining('this release does not start');
    await expect(deploy(lacking)).rejects.toMatchObject({ reason: 'WorkStranded', message });
    await deploy(removed, ['a']);
    expect(await deploy(first, ['a'], (store) => store.effects.due())).toEqual([[]]);
  });

  it('wakes up for a release that defines it again', async () => {
    const { deploy, start } = deployer(newLogs());
    const { sent, release } = mailing();
    await deploy(
      first,
      ['a'],
      write((tx) => tx['tasks']!.insert({ id: 't1' })),
    );
    await deploy(removed, ['a']);
    await deploy(lacking, ['a']);
    await deploy(first, ['a'], pay);
    await deploy(lacking, ['a']);
    await start(release);
    await until(() => expect(sent).toEqual(['Paid a']));
  });

  it('wakes up to report overdue deliveries, and again after a rollback restores the effect', async () => {
    const { deploy, start } = deployer(newLogs());
    const sent: string[] = [];
    const errors: unknown[] = [];
    await deploy(
      { ...first, ...ago(2) },
      ['a'],
      write((tx) => tx['tasks']!.insert({ id: 't1' })),
    );
    await deploy({ ...removed, ...ago(2) }, ['a']);
    await deploy({ ...lacking, ...ago(2) }, ['a']);
    await deploy({ ...first, ...ago(2) }, ['a'], pay);
    await deploy({ ...lacking, ...ago(2) }, ['a']);
    const later = await start({ ...lacking, ...ago(1), onError: (error: unknown) => void errors.push(error) });
    await until(() => expect(errors).toMatchObject([{ reason: 'EffectMissing' }]));
    await later.close();
    const corrected = effects({ name: 'emails', events, on: { Paid: ({ type }) => void sent.push(type) } });
    await start({ ...first, ...ago(-1), effects: [corrected] });
    await until(() => expect(sent).toEqual(['Paid']));
  });
});

it('a closed store wakes up to report deliveries that wait for resume', async () => {
  const { deploy, start } = deployer(kinds[0]![1]());
  const errors: unknown[] = [];
  const past = { ...mailing().release, ...ago(1), onError: () => undefined };
  await deploy({ ...past, environment: 'production' }, ['a'], pay);
  const copy = await start({ ...past, environment: 'staging' });
  await copy.use('a', async (store) => [await pay(store), await store.confirmEnvironment()]);
  await copy.close();
  await start({ ...mailing().release, environment: 'staging', onError: (error: unknown) => void errors.push(error) });
  await until(() => expect(errors).toMatchObject([{ code: 'LineageChanged' }]));
});
