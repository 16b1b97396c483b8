import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event, table } from '../../../../../src/entries/index.js';
import type { Row, Store } from '../../../../random/model/harness/store-types.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../../../support/stores/releases.js';
import { openAsRollbacks } from '../../../../support/stores/omissions.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

openAsRollbacks();
/** Shows that a release without `users` belongs to the same program. */
const events = { Noted: event(z.object({}), { personal: [] }) };
const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) }, events });
const erase = (options?: object) => (store: Store) =>
  eraseAsAdvised(store, { table: 'users', key: 'u1' }, { eraseIn: [{ place: 'all:meta', by: 'about' }], ...options });
/** Writes a text about the row into `meta`. */
const note = (said: string) => (store: Store) =>
  store.transact(() => undefined, { evenEmpty: true, meta: { note: said, about: 'u1' } });
const notesAt =
  (...offsets: number[]) =>
  (store: Store) =>
    Array.fromAsync(offsets, async (offset) => (await store.batch(offset)).meta['note']);
const save = (store: Store) => store.saveSnapshot();

describe.each([false, true])('an erasure after a drop, with snapshots: %s', (snapshots) => {
  describe.each([
    ['a row', undefined, 'erased'],
    ['a field', { fields: { mail: 'gone' } }, 'gone'],
  ])('of %s', (_, options, by) => {
    const release = users({ mail: text });

    it('reaches each dropped table of that name, and searches for its texts', async () => {
      const { run, bytes } = releaseFolder(snapshots);
      for (const mail of ['SECRET-1', 'SECRET-2']) {
        await run(release, put('users', { id: 'u1', mail }, { id: 'u2', mail: 'OTHER' }), note(mail));
        await run({ events }, put('other', { id: mail.slice(-1) }));
        await run({ tables: { [`t${mail.slice(-1)}`]: rowsWith() }, events, drop: ['users'] });
      }
      const receipt = await run(release, put('users', { id: 'u1' }), erase(options));
      expect(receipt).toMatchObject({ batches: expect.arrayContaining([1, 2, 4, 5]) as unknown });
      expect(bytes()).not.toContain('SECRET');
      expect(bytes()).toContain('OTHER');
      expect(await run(release, notesAt(2, 5))).toEqual([by, by]);
    });

    it('erases a dropped field of the same name, even in rows written by a release that lacked it', async () => {
      const { run, bytes } = releaseFolder(snapshots);
      await run(users({ mail: z.string(), n: z.int() }), put('users', { id: 'u1', mail: 'SECRET', n: 1 }));
      await run(users({ n: z.int() }), put('users', { id: 'u1', n: 2 }), note('to SECRET'));
      await run({ ...users({ n: z.int() }), drop: ['users.mail'] });
      await run(release, erase(options));
      expect(bytes()).not.toContain('SECRET');
      expect(await run(users({ n: z.int() }), notesAt(3))).toEqual([`to ${by}`]);
    });
  });

  it('finds a key that was a literal in the dropped table, and leaves tables of other names', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const literal = table(z.object({ id: z.enum(['u1', 'u2']), tag: z.string() }), { primaryKey: 'id' });
    const tables = { users: literal, pets: rowsWith({ name: text }) };
    await run({ tables }, put('users', { id: 'u1', tag: 'SECRET' }), put('pets', { id: 'u1', name: 'OTHER' }));
    await run({ drop: ['users', 'pets'] });
    await run({ tables: { users: rowsWith(), other: rowsWith() } }, erase());
    expect(bytes()).not.toContain('SECRET');
    expect(bytes()).toContain('OTHER');
  });

  it('empties a required field of any type, whatever the present codec says', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const home = z.object({
      names: z.array(z.string()),
      byName: z.record(z.string(), z.int()),
      pair: z.tuple([z.string(), z.boolean(), z.bigint(), z.date(), z.number()]),
      kind: z.enum(['a', 'b']),
      either: z.union([z.int(), z.object({ door: z.string() })]),
      maybe: z.string().nullable(),
      more: text,
    });
    const pair = ['SECRET', true, 5n, new Date(5), 0.5];
    const parts = { names: ['SECRET'], byName: { SECRET: 1 }, pair, kind: 'b', either: { door: 'SECRET' } };
    const row = { id: 'u1', mail: 'SECRET@example.org', home: { ...parts, maybe: 'SECRET', more: 'SECRET' } };
    await run(users({ mail: z.string(), home }), put('users', row));
    await run({ ...users({}), drop: ['users.mail', 'users.home'] });
    const last = users({ post: z.email().optional(), mail: z.email().optional(), home: z.any().optional() });
    await run(last, erase({ fields: { mail: undefined, home: undefined } }));
    expect(bytes()).not.toContain('SECRET');
    expect(await run(last, async (store) => (await store.batch(1)).changes[0]!.after)).toEqual({ id: 'u1' });
    expect(await run(users({}), rowsOf('users'))).toEqual([{ id: 'u1' }]);
  });

  it.each([false, true])(
    'reaches a dropped field of a declared event; streams as state: %s',
    async (streamsAsState) => {
      const { run, bytes } = releaseFolder(snapshots);
      const release = (shape: z.ZodRawShape, fields: Row) => {
        const personal = { table: 'users', key: 'who', fields };
        const Seen = event(z.object({ who: z.string(), n: z.int(), ...shape }), { personal } as never);
        return { ...users({}), streamsAsState, events: { Seen } };
      };
      await run(release({ ip: z.string() }, { ip: '' }), emit('Seen', { who: 'u1', n: 1, ip: 'SECRET' }));
      await run(release({}, { n: 0 }), save);
      await run({ ...release({}, { n: 0 }), drop: ['Seen.ip'] });
      expect(await run(release({ ip: text }, { ip: undefined }), erase(), dataIn('s'))).toEqual([
        { who: 'erased', n: 1 },
      ]);
      expect(bytes()).not.toContain('SECRET');
    },
  );
});
