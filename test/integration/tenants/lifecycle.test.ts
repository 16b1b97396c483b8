import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { fileLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { describe, expect, it } from 'vitest';

import { createDatabase } from '../../support/databases/shared-postgres.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { openTeams, until } from '../../support/stores/teams.js';

const databaseUrl = await createDatabase();

describe.each([
  ['folders', () => fileLogs({ dir: testFolder() })],
  ['PostgreSQL', () => postgresLogs({ connectionString: databaseUrl, name: randomUUID() })],
])('many stores in %s', (_kind, newLogs) => {
  it('creates a store only when told to, and opens it once for all callers', async () => {
    const { teams, add, ids } = await openTeams(newLogs());
    await expect(ids('a')).rejects.toMatchObject({ code: 'StoreNotFound', reason: 'StoreNotFound' });
    expect(await teams.has('a')).toBe(false);
    await Promise.all(['1', '2', '3'].map((id) => add('a', id)));
    expect([await ids('a'), teams.stats().opened, await teams.create('a')]).toEqual([['1', '2', '3'], 1, false]);
  });

  it('ignores later changes to the objects in its options', async () => {
    const keep = { batches: 10 };
    const { add, ids } = await openTeams(newLogs(), { keep, retain: keep });
    keep.batches = -1;
    await add('a', '1');
    expect(await ids('a')).toEqual(['1']);
  });

  it('keeps all names apart, and lists them in order', async () => {
    const { teams, add, ids, remind } = await openTeams(newLogs(), { idleMs: 0 });
    const names = ['%41', "'; --", '..', '../a', 'A', 'NULL', 'a', 'con', 'e\u0301', 'é', '\uffee', '😀'.repeat(20)];
    for (const name of names) await Promise.all([add(name, name), remind(name, 'late', 8e15)]);
    for (const name of names) expect(await ids(name)).toEqual([name]);
    const listed = [];
    for await (const name of teams.list({ after: names[0] })) listed.push(name);
    expect(listed).toEqual(names.slice(1));
    for (const bad of ['', 'a\0', '\ud800', 'é'.repeat(41), 7])
      await expect(teams.create(bad as string)).rejects.toMatchObject({ code: 'OptionInvalid', path: 'name' });
  });

  it('closes the least recently used store, but none with a caller', async () => {
    const { teams, add, ids, open } = await openTeams(newLogs(), { openMax: 3 });
    using held = await teams.hold('held', { create: true });
    for (const [i, name] of ['a', 'b', 'a', 'c'].entries()) await add(name, String(i));
    expect(open()).toEqual(['a', 'c', held.name]);
    expect(await ids('b')).toEqual(['1']);
  });

  it('keeps to a limit of memory, and lets no oversized store close all others', async () => {
    const { teams, add, open, errors } = await openTeams(newLogs(), { memoryBytesMax: 3e6 });
    for (const name of 'abcdef') await add(name, '1', 'x'.repeat(500_000));
    expect(open()).toEqual(['e', 'f']);
    await teams.use('huge', () => Promise.all([...'1234'].map((id) => add('huge', id, 'x'.repeat(5e5)))), {
      create: true,
    });
    await add('small', '1');
    expect(open()).toEqual(expect.arrayContaining(['huge', 'small']));
    expect(errors).toMatchObject([[{ path: 'memoryBytesMax' }, 'huge']]);
  });

  it('wakes closed stores for timers and expiry after a restart, and no others', async () => {
    const logs = newLogs();
    const first = await openTeams(logs);
    for (const name of ['quiet', 'timer', 'expiry']) await first.add(name, '1');
    await first.remind('timer', 't', 2000);
    await first.teams.use('expiry', (store) =>
      store.transact((tx) => tx.invites.insert({ id: 'i', until: tx.at + 2000 })),
    );
    await first.teams.close();
    const { teams, delivered, errors } = await openTeams(logs);
    await until(() => expect(teams.stats()).toMatchObject({ woken: 2, open: 0 }));
    expect([delivered, errors, await teams.use('expiry', (store) => store.head)]).toEqual([['timer t'], [], 3]);
  });

  it('does not evict a recently used store to make room for one that a timer wakes', async () => {
    const { add, remind, open, delivered } = await openTeams(newLogs(), { openMax: 1 });
    await add('used', '1');
    await remind('sleeping', 't', 3000);
    await add('used', '2');
    await until(() => expect([delivered, open()]).toEqual([['sleeping t'], ['used']]));
  });

  it('stays open between the attempts of a delivery, and goes on after a restart', async () => {
    const logs = newLogs();
    let attempts = 0;
    const first = await openTeams(logs, { idleMs: 0 }, ({ attempt }) =>
      Promise.reject(new Error(`${(attempts = attempt)}`)),
    );
    await first.emit('a', 'e');
    await until(() => expect(attempts).toBeGreaterThan(5));
    await first.teams.close();
    const { delivered } = await openTeams(logs);
    await until(() => expect(delivered).toEqual(['a e']));
  });

  it('gives the deliveries of equal batches in two stores different keys', async () => {
    const keys = new Set();
    const now = Date.now();
    const { emit } = await openTeams(newLogs(), { clock: () => now }, ({ key }) => keys.add(key));
    await Promise.all([emit('a', 'same'), emit('b', 'same')]);
    await until(() => expect(keys.size).toBe(2));
  });

  it('deletes a store when its callers have left', async () => {
    const { teams, add, ids } = await openTeams(newLogs());
    await add('a', 'old');
    const hold = await teams.hold('a');
    const deleted = teams.delete('a');
    await until(() => expect(hold.signal.aborted).toBe(true));
    await expect(ids('a')).rejects.toMatchObject({ reason: 'StoreNotFound' });
    await expect(teams.create('a')).rejects.toMatchObject({ code: 'LogLocked' });
    await hold.store.transact((tx) => tx.notes.delete('old'));
    hold.release();
    expect(await deleted).toBe(true);
    expect([await teams.has('a'), await teams.delete('none'), await teams.create('none')]).toEqual([
      false,
      false,
      true,
    ]);
  });

  it('gives the name of a deleted store only to an import, also in a later process', async () => {
    const logs = newLogs();
    const first = await openTeams(logs);
    await first.add('ä', 'old');
    const { dir } = await first.teams.export('ä', join(testFolder(), 'copy'));
    await first.teams.delete('ä');
    await first.teams.close();
    const { teams, add, ids } = await openTeams(logs);
    const refusal = { code: 'StoreDeleted', reason: 'StoreDeleted' };
    await expect(teams.import('ä', testFolder())).rejects.toThrow();
    await expect(teams.create('ä')).rejects.toMatchObject(refusal);
    await expect(add('ä', 'new')).rejects.toMatchObject(refusal);
    expect([await teams.has('ä'), await teams.delete('ä'), await teams.create('Ä')]).toEqual([false, false, true]);
    await teams.import('ä', dir);
    await add('ä', 'new');
    expect([await ids('ä'), await teams.create('ä'), await teams.delete('ä')]).toEqual([['new', 'old'], false, true]);
    await expect(teams.create('ä')).rejects.toMatchObject(refusal);
  });

  it('opens a store again that a caller has closed', async () => {
    const { teams, add, ids } = await openTeams(newLogs());
    await add('a', '1');
    using old = await teams.hold('a');
    await old.store.close();
    using fresh = await teams.hold('a');
    expect([await ids('a'), old.signal.aborted, fresh.signal.aborted]).toEqual([['1'], true, false]);
  });

  it('lets a running effect use stores during shutdown, and defers new deliveries to the next start', async () => {
    const logs = newLogs();
    let closed: Promise<void> | undefined;
    const first = await openTeams(logs, {}, async (): Promise<void> => {
      await sleep(1);
      closed = first.teams.close();
      await sleep(50);
      await first.add('a', 'sent');
      await first.emit('b', 'next');
    });
    await first.emit('a', 'e');
    await until(() => expect(closed).toBeDefined());
    await closed;
    const { delivered, ids } = await openTeams(logs);
    await until(() => expect(delivered).toEqual(['b next']));
    expect([first.delivered, await ids('a')]).toEqual([['a e'], ['sent']]);
  });

  it('limits how many stores it wakes beyond `openMax` while their effects are slow', async () => {
    const logs = newLogs();
    const first = await openTeams(logs, { openMax: 2 });
    await Promise.all(Array.from({ length: 40 }, (_, i) => first.remind(`s${i}`, 't', 100_000)));
    await first.teams.close();
    let peak = 0;
    const { teams, delivered } = await openTeams(logs, { openMax: 2, clock: () => Date.now() + 100_000 }, async () => {
      await sleep(1500);
      peak = Math.max(peak, teams.stats().open);
    });
    await until(() => expect(delivered).toHaveLength(40));
    expect(peak).toBeLessThan(25);
  });

  it('waits for its callers when it closes, and refuses new ones', async () => {
    const { teams, ids } = await openTeams(newLogs());
    await teams.create('a');
    const late = teams.use('a', async (store) => {
      await sleep(100);
      return store.transact((tx) => tx.notes.insert({ id: '1', text: '' }));
    });
    const closed = teams.close();
    await expect(ids('a')).rejects.toMatchObject({ code: 'StoreClosed' });
    await closed;
    expect([(await late).offset, teams.stats().open]).toEqual([1, 0]);
  });
});
