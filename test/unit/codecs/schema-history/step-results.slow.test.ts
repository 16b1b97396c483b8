import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import type { Row } from '../../../random/model/harness/store-types.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { openRelease, put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();
allowWarnings('NameSuspicious');

const same = (row: Row): Row => ({ ...row });

/** A release whose steps up to `version` change nothing. */
const users = (version: 1 | 2 | 3, shape: z.ZodRawShape, fields = {}) => ({
  tables: { users: rowsWith(shape, { fields }) },
  migrate: { users: { 1: {}, 2: { 2: same }, 3: { 2: same, 3: same } }[version] },
});

const Note = z.object({ title: z.string(), tel: text });
const notes = [{ title: 'without' }, { title: 'with', tel: '1' }];
const containers: [string, z.ZodType, unknown][] = [
  ['a list', z.array(Note), notes],
  ['a map', z.record(z.string(), Note), { title: notes[0], other: notes[1] }],
  ['a tuple', z.tuple([Note, Note]), notes],
  ['a nullable object', Note.nullable(), notes[0]],
];

describe.each([
  ['without snapshots', false],
  ['with a snapshot of each release', true],
])('the result of a migration step, %s', (_, snapshots) => {
  const tel = { tel: { default: 'none' } };
  const phone = { phone: { aliases: ['tel'], default: 'none' } };
  const rows = [{ id: 'a' }, { id: 'b', tel: '1' }];

  /** Writes rows, and opens a release with a step. That saves no snapshot, so the next release runs the step again. */
  async function migrated(shape: z.ZodRawShape, fields: object, ...written: Row[]) {
    const { run, log } = releaseFolder(snapshots);
    await run(users(1, shape, fields), put('users', ...written));
    await (await openRelease(users(2, shape, fields), log)).close();
    return run;
  }

  it('gets no default for an omitted field that a later release removes', async () => {
    const run = await migrated({ tel: text }, tel, ...rows);
    await run(users(2, {}));
    expect(await run(users(2, { tel: text }, tel), rowsOf('users'))).toEqual(rows);
  });

  it('gets no default for an omitted field that a later release requires', async () => {
    const run = await migrated({ tel: text }, tel, ...rows);
    expect(await run(users(2, { tel: z.string() }, tel), rowsOf('users'))).toEqual([{ id: 'a', tel: 'none' }, rows[1]]);
    expect(await run(users(2, { tel: text }, tel), rowsOf('users'))).toEqual(rows);
  });

  it.each(containers)('gets no default inside %s that a later release removes', async (_name, type, value) => {
    const fields = { 'notes.tel': tel.tel };
    const run = await migrated({ notes: type }, fields, { id: 'a', notes: value });
    await run(users(2, {}));
    expect(await run(users(2, { notes: type }, fields), rowsOf('users'))).toEqual([{ id: 'a', notes: value }]);
  });

  it.each(containers)('gets no default inside %s that a later release renames', async (_name, type, value) => {
    const run = await migrated({ notes: type }, { 'notes.tel': tel.tel }, { id: 'a', notes: value });
    const later = users(2, { remarks: type }, { remarks: { aliases: ['notes'] }, 'remarks.tel': tel.tel });
    expect(await run(later, rowsOf('users'))).toEqual([{ id: 'a', remarks: value }]);
  });

  it('gets no default inside a branch of a union that a later release changes', async () => {
    const contact = (more = {}) =>
      z.discriminatedUnion('kind', [
        z.object({ kind: z.literal('mail') }),
        z.object({ kind: z.literal('call'), tel: text, ...more }),
      ]);
    const fields = { 'contact.tel': tel.tel };
    const mail = { id: 'a', contact: { kind: 'mail' } };
    const run = await migrated({ contact: contact() }, fields, mail, { id: 'b', contact: { kind: 'call' } });
    const later = users(2, { contact: contact({ hour: z.int() }) }, { ...fields, 'contact.hour': { default: 9 } });
    expect(await run(later, rowsOf('users'))).toEqual([mail, { id: 'b', contact: { kind: 'call', hour: 9 } }]);
  });

  it('keeps the value of an optional field with a default that a later release renames', async () => {
    const run = await migrated({ tel: text }, tel, ...rows);
    expect(await run(users(2, { phone: text }, phone), rowsOf('users'))).toEqual([
      { id: 'a' },
      { id: 'b', phone: '1' },
    ]);
  });

  it('passes the value of such a field to the next step', async () => {
    const { run, log } = releaseFolder(snapshots);
    await run(users(1, { tel: text }, tel), put('users', ...rows));
    for (const release of [users(2, { tel: text }, tel), users(2, { phone: text }, phone)])
      await (await openRelease(release, log)).close();
    expect(await run(users(3, { phone: text }), rowsOf('users'))).toEqual([{ id: 'a' }, { id: 'b', phone: '1' }]);
  });

  it('keeps the value of a field that reuses a dropped name, and that a later release removes', async () => {
    const { run, log } = releaseFolder(snapshots);
    await run(users(1, { tel: z.int().optional() }));
    await run({ ...users(1, {}), drop: ['users.tel'] });
    await run(users(1, { tel: text }), put('users', ...rows));
    await (await openRelease(users(2, { tel: text }), log)).close();
    await run(users(2, {}));
    expect(await run(users(2, { tel: text }), rowsOf('users'))).toEqual(rows);
  });
});
