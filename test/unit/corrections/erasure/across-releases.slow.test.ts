import avsc from 'avsc';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event } from '../../../../src/entries/index.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';
import type { Row, Store } from '../../../random/model/harness/store-types.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';
import { eraseAsAdvised, refusedPlaces } from '../../../support/stores/erase-as-advised.js';

openAsRollbacks();

// A stored field that is added again, to declare it as personal, causes `NameSuspicious`.
allowWarnings('NameSuspicious');

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const erase = (options?: object) => (store: Store) => eraseAsAdvised(store, { table: 'users', key: 'u1' }, options);
const impersonal = { personal: [] };
const save = (store: Store) => store.saveSnapshot();

describe.each([
  ['without snapshots', false],
  ['with a snapshot of each release', true],
])('an erasure, %s', (_, snapshots) => {
  it('finds a field under its old name, and in rows written by a release that does not define it', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    await run(users({ n: z.int() }), put('users', { id: 'u0', n: 0 }));
    await run(
      users({ n: z.int(), born: z.date().optional(), tel: text }),
      put('users', { id: 'u1', n: 1, tel: 'SECRET-1', born: new Date(5) }),
    );
    await run(users({ n: z.int() }), put('users', { id: 'u1', n: 2 }));
    await run(
      users({ n: z.int(), born: z.date().optional(), phone: text }, { fields: { phone: { aliases: ['tel'] } } }),
    );
    const last = users({ n: z.int(), born: z.date().optional(), phone: text });
    await run(last, erase({ fields: { phone: 'none', born: undefined } }));
    expect(bytes()).not.toContain('SECRET');
    const versions = await run(last, async (store) => (await store.history('users', 'u1')).map((one) => one.after));
    expect(versions.slice(0, 2)).toEqual([1, 2].map((n) => ({ id: 'u1', n, phone: 'none' })));
  });

  it('removes unknown fields nested in an erased field, and copies of its text in removed fields', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const newer = users({ home: z.object({ city: text, street: text }), label: text });
    await run(
      newer,
      put('users', { id: 'u1', home: { city: 'SECRET city', street: 'SECRET street' }, label: 'in SECRET city' }),
    );
    await run(users({ home: z.object({ city: text }) }), erase({ fields: { home: {} } }), save);
    expect(bytes()).not.toContain('SECRET');
    expect(await run(newer, rowsOf('users'))).toEqual([{ id: 'u1', home: {}, label: 'in erased' }]);
  });

  it.each([
    ['removed', {}],
    ['dropped', { drop: ['users.name'] }],
  ])('removes short texts from a field of the row that was %s, but not from other rows', async (_how, more) => {
    const { run, bytes } = releaseFolder(snapshots);
    const rows = put('users', { id: 'u1', first: 'Ada', name: 'Ada SELF' }, { id: 'u2', name: 'Ada OTHER' });
    await run(users({ first: text, name: text }), rows);
    await run({ ...users({ first: text }), ...more }, erase({ fields: { first: 'x' } }), save);
    expect(bytes()).not.toContain('Ada SELF');
    expect(bytes()).toContain('Ada OTHER');
  });

  it('rewrites the current row even if only fields that this release does not define change', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const newer = users({ name: text, label: text });
    await run(newer, put('users', { id: 'u1', name: 'SECRET', label: 'of SECRET' }));
    await run(
      users({ name: text }),
      put('users', { id: 'u1', name: 'none' }),
      erase({ fields: { name: 'none' } }),
      save,
    );
    expect(bytes()).not.toContain('SECRET');
    expect(await run(newer, rowsOf('users'))).toEqual([{ id: 'u1', name: 'none', label: 'of none' }]);
  });

  it.each([
    ['removed', {}],
    ['dropped', { drop: ['users.street', 'users.city'] }],
    ['migrated away', { migrate: { users: { 2: ({ id }: Row) => ({ id }) } } }],
  ])('of a row searches for the texts of a field that was %s, unless another row shares them', async (_how, more) => {
    const { run } = releaseFolder(snapshots);
    const rows = put('users', { id: 'u1', street: 'Mill Lane 4', city: 'York' }, { id: 'u2', city: 'York' });
    const note = (value: string) => (store: Store) =>
      store.transact(() => undefined, { evenEmpty: true, meta: { note: value } });
    await run(users({ street: text, city: text }), rows, note('Mill Lane 4'), note('York'));
    expect(await run({ ...users({}), ...more }, erase())).toMatchObject({
      kept: [{ place: 'all:meta', offsets: [2] }],
    });
  });

  it('is refused unless a field and the copy that an alias makes of it get the same replacement', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    await run(users({ mail: text }), put('users', { id: 'u1', mail: 'SECRET' }));
    const newer = users({ mail: text, login: text }, { fields: { login: { aliases: ['mail'] } } });
    for (const fields of [{ login: 'gone' }, { mail: 'gone' }, { mail: 'none', login: 'gone' }])
      await expect(run(newer, erase({ fields }))).rejects.toThrow('Give the field and its copy the same value');
    await run(newer, erase({ fields: { mail: 'gone', login: 'gone' } }));
    expect(bytes()).not.toContain('SECRET');
    expect(await run(newer, rowsOf('users'))).toEqual([{ id: 'u1', mail: 'gone', login: 'gone' }]);
  });

  it('is refused if a personal field is an alias copy of a field that is not declared personal', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const Sent = z.object({ who: z.string(), mail: z.string() });
    await run(
      { ...users({}), events: { Sent } },
      put('users', { id: 'u1' }),
      emit('Sent', { who: 'u1', mail: 'SECRET' }),
    );
    const declaring = (fields: { to: string; mail?: string }) => {
      const personal = { table: 'users', key: 'who', fields } as const;
      const options = { fields: { to: { aliases: ['mail'] } }, personal };
      return { ...users({}), events: { Sent: event(Sent.extend({ to: z.string() }), options) } };
    };
    await expect(run(declaring({ to: 'gone' }), erase())).rejects.toThrow('Declare that field, too');
    const both = declaring({ to: 'gone', mail: 'gone' });
    await run(both, erase());
    expect(bytes()).not.toContain('SECRET');
    expect(await run(both, dataIn('s'))).toEqual([{ who: 'erased', mail: 'gone', to: 'gone' }]);
  });

  it('of a row whose key was migrated is refused, and does not advise to erase the whole row', async () => {
    const { run } = releaseFolder(snapshots);
    await run(users({}), put('users', { id: '1' }));
    const migrate = { users: { 2: ({ id }: { id: string }) => ({ id: `u${id}` }) } };
    await expect(run({ ...users({}), migrate }, erase())).rejects.toThrow(
      /changes the key. Nothing was erased. To erase/,
    );
  });

  it('erases unknown fields of events that are stored with streamsAsState', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const withType = (data: z.ZodObject) => ({
      ...users({ name: text }),
      streamsAsState: true,
      events: { Sent: event(data, impersonal) },
    });
    await run(
      withType(z.object({ to: text })),
      put('users', { id: 'u1', name: 'SECRET' }),
      emit('Sent', { to: 'SECRET' }),
    );
    await run(
      withType(z.object({})),
      erase({ texts: ['SECRET'], eraseIn: [{ place: 'all:undefined', by: 'to' }] }),
      save,
    );
    expect(bytes()).not.toContain('SECRET');
    expect(await run(withType(z.object({ to: text })), dataIn('s'))).toEqual([{ to: 'erased' }]);
  });

  describe.each([false, true])('with streams as state: %s', (streamsAsState) => {
    const withTypes = (events: object) => ({
      ...users({ name: text }),
      streamsAsState,
      events: { Other: event(z.object({}), impersonal), ...events },
    });

    it('is refused if a migration step reads an erased value, or the release lacks the step', async () => {
      const { run, bytes } = releaseFolder(snapshots);
      const url = 'https://example.org/ada';
      await run(
        withTypes({ Linked: z.object({ url: z.string() }) }),
        put('users', { id: 'u1', name: url }),
        emit('Linked', { url }),
      );
      const Linked = event(z.object({ host: z.string() }), {
        migrate: { 2: (data: { url: string }) => ({ host: new URL(data.url).host }) },
        ...impersonal,
      });
      const refused = (store: Store) => refusedPlaces(store.erase({ table: 'users', key: 'u1' }, {}));
      expect(await run(withTypes({ Linked }), refused)).toEqual({ 'all:undefined': 'keep' });
      await expect(
        run(withTypes({}), erase({ texts: [url], eraseIn: [{ place: 'all:undefined', by: 'url' }] })),
      ).rejects.toMatchObject({
        reason: 'ReleaseTooOld',
        event: 'Linked',
      });
      expect(bytes()).not.toContain('"erased"');
      expect(await run(withTypes({ Linked }), dataIn('s'))).toEqual([{ host: 'example.org' }]);
    });

    it('is refused if a migration step would rebuild an erased text from parts that are not erased', async () => {
      const { run } = releaseFolder(snapshots);
      const greet = emit('Greeted', { first: 'Ada', last: 'Lovelace' });
      await run(
        withTypes({ Greeted: z.object({ first: text, last: text }) }),
        put('users', { id: 'u1', name: 'Ada Lovelace' }),
        greet,
      );
      const Greeted = event(z.object({ name: text }), {
        migrate: { 2: ({ first, last }: Record<string, string>) => ({ name: `${first} ${last}` }) },
        ...impersonal,
      });
      await expect(run(withTypes({ Greeted }), erase({ texts: ['Ada Lovelace'] }))).rejects.toThrow(
        'computes a personal field',
      );
      expect(await run(withTypes({ Greeted }), dataIn('s'))).toEqual([{ name: 'Ada Lovelace' }]);
    });

    describe('of a personal field that a migration step computes', () => {
      const REFUSAL = /computes a personal field. Nothing was erased. Declare the stored fields that the step reads/;
      const who = z.string();
      const joined = (shape: z.ZodRawShape, step: (data: never) => Row, fields: Row, from?: Row) => {
        const personal = { table: 'users', key: 'who', fields, from };
        return withTypes({ Joined: event(z.object({ who, ...shape }), { migrate: { 2: step }, personal } as never) });
      };
      /** No row has the values of the events, so a search for texts cannot find them. */
      async function folderWith(shape: z.ZodRawShape, own: Row, others: Row) {
        const folder = releaseFolder(snapshots);
        const older = withTypes({ Joined: z.object({ who, ...shape }) });
        const events = [emit('Joined', { who: 'u1', ...own }), emit('Joined', { who: 'u2', ...others })];
        await folder.run(older, put('users', { id: 'u1', name: 'nickname' }), ...events);
        return folder;
      }

      it.each([
        ['the row', {}, 'erased'],
        ['a field', { fields: { name: 'none' } }, 'u1'],
      ])('is refused for %s until all fields that the step reads are declared', async (_what, options, key) => {
        const parts = { first: text, last: text };
        const own = { first: 'SECRET-1', last: 'SECRET-2' };
        const { run, bytes } = await folderWith(parts, own, { first: 'Bob', last: 'Kahn' });
        const step = (data: Record<string, string>) => ({ ...data, name: `${data['first']} ${data['last']}` });
        const name = { name: 'a b' };
        const computing = (data: Record<string, string>) => ({ who: data['who'], name: step(data).name });
        await expect(run(joined({ name: text }, computing, name), erase(options))).rejects.toThrow(REFUSAL);
        const shape = { name: text, ...parts };
        const half = joined(shape, step, { ...name, first: 'a' }, { first: 'name' });
        await expect(run(half, erase(options))).rejects.toThrow(REFUSAL);
        expect(bytes()).toContain('SECRET-1');

        const whole = joined(shape, step, { ...name, first: 'a', last: 'b' }, { first: 'name', last: 'name' });
        expect(await run(whole, erase(options))).toMatchObject({ kept: [] });
        expect(bytes()).not.toContain('SECRET');
        expect(await run(whole, dataIn('s'))).toMatchObject([{ who: key, name: 'a b' }, { name: 'Bob Kahn' }]);
      });

      it('is refused if the step fails on a replacement', async () => {
        const { run, bytes } = await folderWith({ url: text }, { url: 'https://SECRET.org' }, { url: 'https://b.org' });
        const step = (data: Row) => ({ who: data['who'], host: new URL(data['url'] as string).host });
        const declaring = (url: string) => joined({ host: text, url: text }, step, { host: 'none', url });
        await expect(run(declaring('none'), erase())).rejects.toThrow(REFUSAL);
        await run(declaring('https://none'), erase());
        expect(bytes()).not.toContain('SECRET');
      });

      it('erases a number that the step does not pass on', async () => {
        const { run, bytes } = await folderWith({ grams: z.int() }, { grams: 71_234_000 }, { grams: 80_000 });
        const step = (data: { who: string; grams: number }) => ({ who: data.who, kg: data.grams / 1000 });
        await expect(run(joined({ kg: z.int() }, step, { kg: 0 }), erase())).rejects.toThrow(REFUSAL);
        const stored = streamsAsState
          ? '71234000'
          : avsc.Type.forSchema('long').toBuffer(71_234_000).toString('latin1');
        expect(bytes()).toContain(stored);
        const declared = joined({ kg: z.int(), grams: z.int().optional() }, step, { kg: 0, grams: 0 });
        expect(await run(declared, erase(), dataIn('s'))).toMatchObject([{ kg: 0 }, { kg: 80 }]);
        expect(bytes()).not.toContain(stored);
      });

      it('erases a field that was required only with a replacement other than `undefined`', async () => {
        const { run, bytes } = await folderWith({ first: z.string() }, { first: 'SECRET' }, { first: 'Bob' });
        const step = (data: Row) => ({ who: data['who'], name: data['first'] });
        const declaring = (by?: string) => joined({ name: text, first: text }, step, { name: by, first: by });
        await expect(run(declaring(undefined), erase())).rejects.toThrow('does not allow one of the new values');
        expect(await run(declaring(''), erase(), dataIn('s'))).toMatchObject([{ name: '' }, { name: 'Bob' }]);
        expect(bytes()).not.toContain('SECRET');
      });

      it('erases a field whose type the step changes, with a replacement of the stored type', async () => {
        const { run, bytes } = await folderWith({ home: text }, { home: 'SECRET' }, { home: 'Rome' });
        const step = (data: Row) => (data['home'] === '' ? data : { ...data, home: { city: data['home'] } });
        const home = z.object({ city: text });
        await expect(run(joined({ home }, step, { home: {} }), erase())).rejects.toThrow(REFUSAL);
        const declared = joined({ home: z.union([home, z.string()]) }, step, { home: '' });
        expect(await run(declared, erase(), dataIn('s'))).toMatchObject([{ home: '' }, { home: { city: 'Rome' } }]);
        expect(bytes()).not.toContain('SECRET');
      });
    });
  });
});
