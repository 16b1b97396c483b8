import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { NO_OVERLAP_VARIABLE } from '../src/supervisor/release-plan.js';
import { memoir, valuesIn } from './support/memoir.js';
import { drop, modulePath, retired, tables } from './support/renamed-store.js';

const optional = t.union([t.string, t.undefined]);

/** A folder of the release before that of `renamed-store.ts`. */
async function olderFolder(name: t.Mixed = t.string, value: unknown = 'mail'): Promise<string> {
  const dir = testFolder();
  const jobs = table(t.strict({ id: t.string, name, note: optional, secret: optional }), { primaryKey: 'id' });
  await using store = await openStore({ tables: { jobs }, log: fileLog({ dir }) });
  await store.transact((tx) => tx.jobs.insert({ id: 'a', name: value, note: 'kept', secret: 'gone' }));
  return dir;
}

describe('memoir plan', () => {
  it('prints what a release changes, and whether it can be rolled back', async () => {
    const { code, out } = await memoir('plan', await olderFolder(), '--definitions', modulePath);
    expect(code).toBe(0);
    expect(out.split('\n').map((line) => line.slice(0, 42))).toEqual([
      'This release',
      '  renames the table jobs to tasks',
      '  renames the field tasks.name to title',
      '  adds the field tasks.level',
      '  removes the field tasks.note',
      '      its values are kept',
      '  drops the field tasks.secret',
      '      unsafe: its values are gone for good',
      '',
      'tried        rows: 1, batches: 1, events: ',
      'not compared the checks in schemas and the',
      'going back   unsafe',
      'overlapping  unsafe',
      '',
    ]);
  });

  it('requires a safe rollback also under the supervisor, and not for --require-equal-projections', async () => {
    vi.stubEnv(NO_OVERLAP_VARIABLE, '1');
    onTestFinished(() => void vi.unstubAllEnvs());
    const plan = ['plan', await olderFolder(), '--definitions', modulePath];
    expect(await memoir(...plan, '--require-safe')).toMatchObject({ code: 7 });
    expect(await memoir(...plan, '--require-equal-projections')).toMatchObject({ code: 0 });
  });

  it('refuses a release that omits stored data, and prints the options to paste', async () => {
    const dir = testFolder();
    const more = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    await using store = await openStore({ tables: { ...tables, more }, log: fileLog({ dir }) });
    await store.transact((tx) => tx.more.insert({ id: 'a' }));
    const { code, out } = await memoir('plan', dir, '--definitions', modulePath);
    expect([code, out]).toEqual([3, expect.stringContaining('retired: ["tasks.note","more"]')]);
  });

  it('exits with 7 if --require-safe fails, and with 3 if the release cannot read the data', async () => {
    const unsafe = await memoir('plan', await olderFolder(), '--definitions', modulePath, '--require-safe', '--json');
    expect([unsafe.code, valuesIn(unsafe)[0]!['goingBack']]).toEqual([7, 'unsafe']);
    const refused = await memoir('plan', await olderFolder(t.number, 1), '--definitions', modulePath);
    expect([refused.code, refused.out]).toEqual([
      3,
      expect.stringContaining('problem      jobs: row.title: was written as'),
    ]);
  });
});

describe.each([false, true])('without definitions, with a snapshot: %s', (hasSnapshot) => {
  async function folderOf(release: object): Promise<string> {
    const dir = await olderFolder();
    await (await openStore({ tables, drop, retired, log: fileLog({ dir }) })).close();
    await using store = await openStore({ tables, retired, ...release, log: fileLog({ dir }) });
    if (hasSnapshot) await store.saveSnapshot();
    return dir;
  }

  it('rows have their newest names and their defaults, and only dropped fields are missing', async () => {
    const dir = await folderOf({});
    const row = { id: 'a', title: 'mail', level: 1, note: 'kept' };
    expect(valuesIn(await memoir('rows', dir, 'tasks', '--json'))).toEqual([row]);
    expect(valuesIn(await memoir('log', dir, '--json'))).toMatchObject([{ changes: [{ table: 'tasks', after: row }] }]);
    expect((await memoir('info', dir)).out).toMatch(/\ntable {4}tasks: id \(key\), title, level, note\n$/);
  });

  it('rows from before a migration step are shown only as stored', async () => {
    const dir = await folderOf({ migrate: { tasks: { 2: (row: object) => ({ ...row, level: 10 }) } } });
    expect(await memoir('log', dir, '--json')).toMatchObject({ code: 2, out: '' });
    const past = await memoir('log', dir, '--json', '--as-stored');
    expect(valuesIn(past)).toMatchObject([{ changes: [{ after: { title: 'mail', level: 1 } }] }]);
  });
});
