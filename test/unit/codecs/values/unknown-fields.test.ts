import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import type { Store } from '../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const older = { tables: { users: rowsWith({ n: z.int() }) } };
const newer = { tables: { users: rowsWith({ n: z.int(), token: text }) } };
const row = { id: 'a', n: 1 };
const undo = (offset: number) => (store: Store) => store.undo(offset);
const reinsert = (store: Store) => store.transact((tx) => [tx['users']!.delete('a'), tx['users']!.insert(row)]);

describe.each([false, true])('rows that differ only in unknown fields, with snapshots: %s', (snapshots) => {
  it('are a change if one is deleted and the other inserted, which can be undone', async () => {
    const { run } = releaseFolder(snapshots);
    await run(older);
    await run(newer, put('users', { ...row, token: 'T' }));
    await run(older, reinsert);
    expect(await run(newer, rowsOf('users'))).toEqual([row]);
    await run(older, undo(2));
    expect(await run(newer, rowsOf('users'))).toEqual([{ ...row, token: 'T' }]);
  });

  it('are no change if a row is changed and changed back', async () => {
    const { run } = releaseFolder(snapshots);
    await run(newer, put('users', { ...row, token: 'T' }));
    expect(await run(older, put('users', { ...row, n: 2 }, row), (store) => store.head)).toBe(1);
  });

  it('are a conflict for an undo, until the later batch is undone', async () => {
    const { run } = releaseFolder(snapshots);
    await run(older, put('users', { ...row, n: 0 }), put('users', row));
    await run(newer, put('users', { ...row, token: 'T' }));
    await expect(run(older, undo(2))).rejects.toMatchObject({ code: 'Conflict', reason: 'RowsChanged' });
    expect(await run(newer, rowsOf('users'))).toEqual([{ ...row, token: 'T' }]);
    await run(older, undo(3), undo(2));
    expect(await run(newer, rowsOf('users'))).toEqual([{ ...row, n: 0 }]);
  });

  it('are a conflict for an undo if a field with a default was left out since', async () => {
    const { run } = releaseFolder(snapshots);
    const withDefault = {
      tables: { users: rowsWith({ n: z.int(), token: text }, { fields: { token: { default: 'D' } } }) },
    };
    await run(older, put('users', { ...row, n: 0 }), put('users', row));
    await run(withDefault, put('users', row));
    await expect(run(older, undo(2))).rejects.toMatchObject({ code: 'Conflict' });
  });
});
