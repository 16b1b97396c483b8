import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { effects, openStore, projection } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';

import { golden, memoir, memoirIn } from '../../../../cli/test/support/memoir.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople, people, textIn } from '../../../support/logs/backups.js';
import { readNamedUpTo } from '../../../support/stores/named-reader.js';

let data: string;
let backup: string;
let restored: string;
beforeEach(() => {
  const root = testFolder();
  [data, backup, restored] = [join(root, 'data'), join(root, 'backup'), join(root, 'restored')];
});

const logIn = (dir: string) => fileLog({ dir, fsync: 'never', segmentBytes: 100 });
const update = () => logIn(data).updateBackup(backup);
const restore = (at?: number | Date) => logIn(restored).restore(backup, { at });
const segmentsOf = (dir: string) =>
  readdirSync(dir)
    .filter((name) => name.startsWith('log-'))
    .map((name) => join(dir, name));

async function addTo(dir: string, count: number, name?: string): Promise<void> {
  await using program = await openPeople(logIn(dir));
  await program.add(count, name);
}

/** Leaves a snapshot and the newest batch. */
async function compact(): Promise<void> {
  const { store } = await openPeople(logIn(data));
  await store.saveSnapshot();
  await store.close();
  for (const file of segmentsOf(data).slice(0, -1)) rmSync(file);
}

function damageNewest(): void {
  const file = segmentsOf(data).at(-1)!;
  writeFileSync(file, readFileSync(file, 'latin1').replace('Person', 'Parson'), 'latin1');
}

describe('an update', () => {
  it('reads only the ends of the source and of an earlier backup', async () => {
    await addTo(data, 40, 'x'.repeat(50_000));
    await logIn(data).backup(backup);
    await addTo(data, 2);
    let read = 0;
    const done = await fileLog({ dir: data, onRead: (bytes) => (read += bytes) }).updateBackup(backup);
    expect(done).toEqual({ dir: backup, floor: 1, head: 42, copied: 2, isReplaced: false });
    expect(read).toBeLessThan(500_000);
    expect(await idsIn(logIn(backup))).toHaveLength(42);
  });

  it('keeps what the source removes, until an erasure replaces all files', async () => {
    await addTo(data, 3);
    await logIn(data).backup(backup);
    await addTo(data, 1);
    await compact();
    expect(await update()).toMatchObject({ floor: 1, head: 4 });
    await using program = await openPeople(logIn(data));
    await program.store.erase({ table: 'people', key: 1 });
    const refusal = { code: 'OffsetCompacted', message: expect.stringContaining('lose the batches 1 to 3') };
    await expect(logIn(data).updateBackup(backup, { keepHistory: true })).rejects.toMatchObject(refusal);
    expect(textIn(backup)).toContain('Person 1.');
    expect(await update()).toMatchObject({ floor: 4, head: 5, isReplaced: true, lost: { from: 1, to: 3 } });
    expect(textIn(backup)).not.toContain('Person 1.');
    for (let i = 0; i < 4; i++) {
      await program.add(1);
      await program.store.saveSnapshot();
      expect(await update()).toMatchObject({ copied: 1, isReplaced: false });
    }
    await expect(restore(2)).rejects.toThrow('the offsets 3 to 9 can be restored');
    await restore(4);
    expect(await idsIn(logIn(restored))).toEqual([2, 3, 4]);
  });

  it('reports the batches that an erasure removes from the backup, or refuses with --keep-history', async () => {
    await addTo(data, 3);
    await update();
    await erase();
    expect(await memoirIn({}, 'backup', data, backup, '--update', '--keep-history')).toMatchObject({
      code: 0,
      err: '',
    });
    await compact();
    await using program = await openPeople(logIn(data));
    await program.store.erase({ table: 'people', key: 2 });
    const refused = await memoirIn({}, 'backup', data, backup, '--update', '--keep-history');
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('would lose the batches 1 to 4') });
    const replaced = await memoirIn({}, 'backup', data, backup, '--update');
    expect(replaced).toMatchObject({ code: 0, err: expect.stringContaining('has lost the batches 1 to 4') });
  });

  const empty = () => {
    for (const name of readdirSync(data)) rmSync(join(data, name));
  };
  const crash = () => rmSync(join(data, 'clean'));
  const loseBatch = () => rmSync(segmentsOf(data).at(-1)!);
  const grow = () => addTo(data, 2);
  const erase = async () => {
    await using program = await openPeople(logIn(data));
    await program.store.erase({ table: 'people', key: 1 });
    await program.add(1);
  };

  it.each<[string, string, (() => unknown)[]]>([
    ['is empty', 'LineageChanged', [empty]],
    ['is another log', 'LineageChanged', [empty, grow, grow, erase]],
    ['was restored', 'LineageChanged', [empty, () => logIn(data).restore(backup), grow]],
    ['was repaired', 'LineageChanged', [damageNewest, () => logIn(data).repair(), grow]],
    ['has lost a batch', 'LineageChanged', [crash, loseBatch]],
    ['has another batch', 'LineageChanged', [crash, loseBatch, () => addTo(data, 2, 'Other')]],
    ['is damaged', 'Damaged', [grow, damageNewest]],
    ['is damaged after an erasure', 'Damaged', [erase, () => rmSync(segmentsOf(data)[0]!)]],
    ['has removed batches too early', 'OffsetCompacted', [grow, compact]],
    ['lacks what was written to the backup', 'LineageChanged', [() => addTo(backup, 1), grow, erase]],
  ])('changes nothing if the source %s', async (_, code, steps) => {
    await addTo(data, 3);
    await update();
    for (const step of steps) await step();
    const before = textIn(backup);
    await expect(update()).rejects.toMatchObject({ code });
    expect(textIn(backup)).toBe(before);
  });

  it('continues after a crash that has lost nothing', async () => {
    await grow();
    await update();
    crash();
    await grow();
    expect(await update()).toMatchObject({ head: 4, copied: 2 });
  });

  it('refuses a folder that is not a backup, and a second update at once', async () => {
    await grow();
    const outcomes = await Promise.allSettled([update(), update()]);
    expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([
      { reason: { code: 'LogLocked', message: expect.stringMatching(/being updated .* finished$/) as string } },
    ]);
    await restore();
    for (const dir of [data, restored])
      await expect(logIn(backup).updateBackup(dir)).rejects.toMatchObject({ code: 'LogNotEmpty' });
  });

  it.each(['backup', 'updateBackup'] as const)('passes an erasure on to the %s of a backup', async (create) => {
    await grow();
    await update();
    await logIn(backup)[create](restored);
    for (const step of [grow, erase, grow]) {
      await step();
      const { head, isReplaced } = await update();
      expect(await logIn(backup).updateBackup(restored)).toMatchObject({ head, isReplaced });
    }
    expect(textIn(restored)).not.toContain('Person 1.');
  });

  it('continues a stored backup', async () => {
    const dir = golden('backup-of');
    const done = await logIn(join(dir, 'data')).updateBackup(join(dir, 'backup'));
    expect(done).toMatchObject({ head: 3, copied: 1 });
  });

  it('checks a stored backup against its manifest', async () => {
    const dir = join(golden('backup-of'), 'with-manifest');
    expect(await logIn(dir).verify()).toMatchObject({ isWhole: true });
    const last = readdirSync(dir).findLast((name) => name.startsWith('log-'))!;
    rmSync(join(dir, last));
    expect((await logIn(dir).verify()).missing).toContain(last);
  });

  it('goes on through restarts of the program, and ends with a signal', async () => {
    await grow();
    const stop = new AbortController();
    let out = '';
    const running = memoirIn(
      { signal: stop.signal, onWrite: (text) => (out += text) },
      'backup',
      data,
      backup,
      '--every',
      '0.001',
    );
    for (const step of [grow, erase, grow, grow]) await step();
    await expect.poll(() => out, { timeout: 10_000 }).toContain('batches 1 to 10');
    stop.abort();
    expect(await running).toMatchObject({ code: 0, err: '' });
    expect(textIn(backup)).not.toContain('Person 1.');
  });
});

describe('a restore', () => {
  it.each([
    ['0', []],
    ['2', [1, 2]],
    ['1970-01-01T00:00:01.5', [1]],
    ['1970-01-01 01:00:02+01', [1, 2]],
    ['1970-01-01T00:00:03', [1, 2, 3]],
  ])('has the history up to %s', async (at, ids) => {
    await addTo(data, 3);
    expect(await memoir('restore', data, `${restored}/`, '--at', at)).toMatchObject({ code: 0, err: '' });
    expect(await idsIn(logIn(restored))).toEqual(ids);
  });

  it.each([
    ['4', 'does not exist yet'],
    ['1970-01-01', 'does not reach back'],
    ['2026-04-31T10:00', 'neither an offset nor a time'],
    ['noon', 'neither an offset nor a time'],
  ])('refuses the moment %s', async (at, text) => {
    await addTo(data, 3);
    const { code, err } = await memoir('restore', data, restored, '--at', at);
    expect([code, err, readdirSync(join(data, '..'))]).toEqual([2, expect.stringContaining(text), ['data']]);
  });

  it('warns if the backup ends before the time', async () => {
    await addTo(data, 3);
    const { code, err } = await memoir('restore', data, restored, '--at', '2100-01-01');
    expect([code, err]).toEqual([0, expect.stringContaining('batch 3 at 1970-01-01T00:00:03.000Z, before 2100')]);
    expect(await idsIn(logIn(restored))).toEqual([1, 2, 3]);
  });

  it('returns the moment that it has reached', async () => {
    await addTo(data, 3);
    expect(await logIn(backup).restore(data)).toMatchObject({ head: 3, lastBatchAt: new Date(3000) });
    const past = await logIn(restored).restore(data, { at: new Date(2500) });
    expect(past).toMatchObject({ head: 2, lastBatchAt: new Date(2000) });
  });

  it('prints the time of the last batch', async () => {
    await addTo(data, 3);
    expect((await memoir('restore', data, backup)).out).toContain('last batch at 1970-01-01T00:00:03.000Z');
    const { out } = await memoir('restore', data, restored, '--at', '2', '--json');
    expect(JSON.parse(out)).toMatchObject({ lastBatchAt: '1970-01-01T00:00:02.000Z' });
  });

  it('refuses a backup that has lost its end', async () => {
    await addTo(data, 3);
    await update();
    const file = segmentsOf(backup).at(-1)!;
    truncateSync(file, readFileSync(file).length - 30);
    await expect(restore()).rejects.toMatchObject({ code: 'Damaged' });
  });

  it.each([undefined, 2])('at %s refuses old positions, and makes effects wait', async (at) => {
    const events = { Joined: t.strict({}) };
    const mails = effects({ name: 'mails', events, on: { Joined: () => Promise.resolve() } });
    const open = (dir: string) =>
      openStore({
        tables: { people },
        events,
        effects: [mails],
        environment: 'test',
        log: logIn(dir),
        onError: () => undefined,
      });
    const original = await open(data);
    for (let i = 0; i < 3; i++) await original.transact((tx) => tx.emit('Joined', {}));
    await readNamedUpTo(original, { name: 'search', from: 1 }, 2);
    const position = { lineage: original.lineage, offset: 1 };
    await original.close();
    await logIn(data).backup(backup);
    await restore(at);
    await using store = await open(restored);
    const changed = { code: 'LineageChanged' };
    await expect(store.asOf(position)).rejects.toThrow(expect.objectContaining(changed));
    await expect(readNamedUpTo(store, { name: 'search', from: 1 })).rejects.toMatchObject(changed);
    await store.transact((tx) => tx.emit('Joined', {}));
    await expect(store.effects.idle()).rejects.toMatchObject(changed);
  });

  it('can discard a release that was deployed after the restored point in time', async () => {
    await addTo(data, 2);
    await update();
    const next = await openStore({ tables: { teams: people }, drop: ['people'], log: logIn(data) });
    await next.saveSnapshot();
    await next.close();
    await update();
    expect(textIn(backup)).toContain('teams');
    await expect(restore(2)).rejects.toMatchObject({ code: 'OptionInvalid' });
    await logIn(restored).restore(backup, { at: 2, laterReleases: 'forget' });
    expect(textIn(restored)).not.toContain('teams');
    expect(await idsIn(logIn(restored))).toEqual([1, 2]);
  });

  it('brings no erased values back, and names the projections to rebuild', async () => {
    const roster = projection({
      name: 'roster',
      version: 1,
      sources: { people },
      tables: { roster: people },
      on: {
        changes: {
          people: (tx, { after }) =>
            void tx.roster.put({ id: 0, name: `${tx.roster.get(0)?.name ?? ''}${after?.name ?? ''}` }),
        },
      },
    });
    const open = (dir: string) => openStore({ tables: { people }, projections: [roster], log: logIn(dir) });
    await using original = await open(data);
    for (const id of [1, 2]) await original.transact((tx) => tx.people.insert({ id, name: `Person ${id}.` }));
    await original.erase({ table: 'people', key: 1 });
    await update();
    expect(await restore(2)).toMatchObject({ head: 2, staleProjections: ['roster'] });
    expect(textIn(restored)).not.toContain('Person 1.');
    await using store = await open(restored);
    await store.rebuild(roster);
    expect(store.now().roster.get(0)?.name).toBe('Person 2.');
  });

  it.each(['format-1/avro', 'format-2/json', 'erased-3/avro'])('cuts the history of %s', async (path) => {
    cpSync(golden(path), data, { recursive: true });
    await update();
    await restore(3);
    const rows = await memoir('rows', restored, 'everything', '--json');
    expect(rows).toEqual({ ...(await memoir('rows', data, 'everything', '--json', '--at', '3')), code: 0 });
  });
});
