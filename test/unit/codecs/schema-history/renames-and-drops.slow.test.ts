import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event, projection, upgrade } from '../../../../src/entries/index.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';
import type { Row, Store, Tx } from '../../../random/model/harness/store-types.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();
allowWarnings('NameSuspicious');

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const aliases = (...names: string[]) => ({ aliases: names });

describe.each([
  ['without snapshots', false],
  ['with a snapshot of each release', true],
])('%s', (_, snapshots) => {
  describe('a rename', () => {
    it('of a field keeps its values when the store goes back and forward', async () => {
      const { run } = releaseFolder(snapshots);
      const [first, second] = [users({ tel: text }), users({ phone: text }, { fields: { phone: aliases('tel') } })];
      await run(first, put('users', { id: 'a', tel: '1' }));
      await run(second, put('users', { id: 'b', phone: '2' }));
      const seen = await run(first, put('users', { id: 'c', tel: '3' }), rowsOf('users'));
      expect(seen.map((row) => row['tel'])).toEqual(['1', '2', '3']);
      expect((await run(second, rowsOf('users'))).map((row) => row['phone'])).toEqual(['1', '2', '3']);
    });

    it('of a table and its key is known to releases without the alias, also if it wrote nothing', async () => {
      const { run } = releaseFolder(snapshots);
      const tasks = (options = {}) => ({
        tables: { tasks: rowsWith({ no: z.int() }, { primaryKey: 'no', ...options }) },
      });
      const jobs = { tables: { jobs: rowsWith({ n: z.int() }, { primaryKey: 'n' }) } };
      await run(jobs, put('jobs', { id: 'a', n: 1 }));
      await run(tasks({ aliases: ['jobs'], fields: { no: aliases('n') } }));
      await run(jobs, put('jobs', { id: 'b', n: 2 }));
      expect(
        await run(tasks(), async (store) => [
          rowsOf('tasks')(store).length,
          (await store.history('tasks', 1 as never)).length,
        ]),
      ).toEqual([2, 1]);
    });

    it('within objects, lists and recursive types applies at its own place only', async () => {
      const { run } = releaseFolder(snapshots);
      const Place = z.object({ zip: text });
      const tree = (name: string): z.ZodType => {
        const Tree: z.ZodType = z.object({ [name]: z.string(), parts: z.array(z.lazy(() => Tree)) });
        return Tree;
      };
      const first = users({ home: Place, work: Place, tree: tree('label') });
      const fields = { 'home.code': aliases('zip'), 'tree.title': aliases('label') };
      const second = users({ home: z.object({ code: text }), work: Place, tree: tree('title') }, { fields });
      const treeWith = (name: string) => ({ [name]: 'top', parts: [{ [name]: 'leaf', parts: [] }] });
      const old = { id: 'a', home: { zip: '1' }, work: { zip: '2' }, tree: treeWith('label') };
      await run(first, put('users', old));
      const renamed = { ...old, home: { code: '1' }, tree: treeWith('title') };
      expect(await run(second, put('users', { ...renamed, id: 'b' }), rowsOf('users'))).toEqual([
        renamed,
        { ...renamed, id: 'b' },
      ]);
      expect(await run(first, rowsOf('users'))).toEqual([old, { ...old, id: 'b' }]);
    });

    it('frees the old name for a new field', async () => {
      const { run } = releaseFolder(snapshots);
      const first = users({ name: text });
      await run(first, put('users', { id: 'a', name: 'old' }));
      await run(users({ title: text }, { fields: { title: aliases('name') } }));
      const third = users({ title: text, name: z.int().optional() });
      await run(third, put('users', { id: 'b', title: 'new', name: 7 }));
      expect(await run(first, put('users', { id: 'b', name: 'newer' }), rowsOf('users'))).toEqual([
        { id: 'a', name: 'old' },
        { id: 'b', name: 'newer' },
      ]);
      expect(await run(third, rowsOf('users'))).toEqual([
        { id: 'a', title: 'old' },
        { id: 'b', title: 'newer', name: 7 },
      ]);
    });

    it('of a table that the release lacks keeps one row for each key', async () => {
      const { run } = releaseFolder(snapshots);
      const other = rowsWith();
      await run(
        { tables: { other, notes: rowsWith({ a: text }) } },
        put('notes', { id: '1', a: 'x' }, { id: '2', a: 'x' }),
      );
      const memos = rowsWith({ b: text }, { aliases: ['notes'], fields: { b: aliases('a') } });
      await run({ tables: { other, memos } }, put('memos', { id: '1', b: 'y' }));
      await run({ tables: { other } }, put('other', { id: 'o' }));
      const expected = [
        { id: '1', b: 'y' },
        { id: '2', b: 'x' },
      ];
      expect(await run({ tables: { other, memos } }, rowsOf('memos'))).toEqual(expected);
      expect(
        await run(
          { tables: { other } },
          (store) => store.addTable('memos', memos),
          put('other', { id: 'p' }),
          rowsOf('memos'),
        ),
      ).toEqual(expected);
    });
  });

  describe('an alias whose two names both have data', () => {
    const Sum = z.object({ cents: z.int() });

    it.each([false, true])('merges event types, with streams as state: %s', async (streamsAsState) => {
      const { run } = releaseFolder(snapshots);
      const both = { streamsAsState, events: { Old: Sum, Paid: Sum } };
      await run(both, emit('Old', { cents: 1 }), emit('Paid', { cents: 2 }));
      const merged = { streamsAsState, events: { Paid: event(Sum, aliases('Old')) } };
      expect(await run(merged, dataIn('s'))).toEqual([{ cents: 1 }, { cents: 2 }]);
      await expect(run(both)).rejects.toMatchObject({ code: 'SchemaIncompatible', reason: 'ReleaseTooOld' });
    });

    it('merges tables with different keys, and is refused by name otherwise', async () => {
      for (const id of ['b', 'a']) {
        const { run, bytes } = releaseFolder(snapshots);
        const both = { tables: { jobs: rowsWith({ n: text }), tasks: rowsWith({ n: text }) } };
        await run(both, put('jobs', { id: 'a', n: '1' }), put('tasks', { id, n: '2' }));
        const before = bytes();
        const merging = run({ tables: { tasks: rowsWith({ n: text }, aliases('jobs')) } }, rowsOf('tasks'));
        const outcome = await merging.catch((error) => [error.message, bytes() === before]);
        const refusal = [expect.stringContaining('table tasks: its alias jobs gives two rows'), true];
        expect(outcome).toEqual(
          id === 'a'
            ? refusal
            : [
                { id: 'a', n: '1' },
                { id: 'b', n: '2' },
              ],
        );
      }
    });

    it('merges fields, and prefers the value under the new name', async () => {
      const { run } = releaseFolder(snapshots);
      await run(users({ tel: text }), put('users', { id: 'a', tel: '1' }, { id: 'b', tel: '2' }));
      await run(users({ phone: text }), put('users', { id: 'b', phone: '3' }));
      const rows = await run(users({ phone: text }, { fields: { phone: aliases('tel') } }), rowsOf('users'));
      expect(rows.map((row) => row['phone'])).toEqual(['1', '3']);
    });
  });

  describe('a default', () => {
    const withLevel = (level: z.ZodType, value?: number, more = {}) =>
      users({ level, ...more }, value === undefined ? {} : { fields: { level: { default: value } } });
    const levels = (store: Store) => rowsOf('users')(store).map((row) => row['level']);

    it('keeps its first value for old rows, even if later releases change or omit it', async () => {
      const { run } = releaseFolder(snapshots);
      await run(users({}), put('users', { id: 'a' }));
      await run(withLevel(z.int(), 1));
      await run(users({}), put('users', { id: 'b' }));
      expect(await run(withLevel(z.int(), 2), levels)).toEqual([1, 1]);
      expect(await run(withLevel(z.int()), levels)).toEqual([1, 1]);
    });

    it('does not fill an optional field that was left out on purpose', async () => {
      const { run } = releaseFolder(snapshots);
      await run(users({}), put('users', { id: 'a' }));
      await run(withLevel(z.int().optional(), 1), put('users', { id: 'b' }));
      await run(users({}), put('users', { id: 'c' }));
      expect(await run(withLevel(z.int(), 1), levels)).toEqual([1, 1, 1]);
      expect(await run(withLevel(z.int().optional(), 1, { more: text }), levels)).toEqual([1, undefined, 1]);
    });

    it('that is added to an optional field fills the rows that lack it, whichever release saved them', async () => {
      const { run } = releaseFolder(snapshots);
      const withOther = ({ tables }: { tables: object }) => ({ tables: { ...tables, other: rowsWith() } });
      await run(withOther(users({})), put('users', { id: 'a' }));
      await run(withOther(withLevel(z.int().optional())), put('users', { id: 'b' }));
      await run(withOther(withLevel(z.int().optional(), 1)), put('users', { id: 'c' }));
      await run({}, put('other', { id: 'o' }));
      expect(await run(withLevel(z.int().optional()), levels)).toEqual([1, 1, undefined]);
    });

    it('applies within lists', async () => {
      const { run } = releaseFolder(snapshots);
      await run(users({ items: z.array(z.object({ sku: text })) }), put('users', { id: 'a', items: [{}] }));
      const items = z.array(z.object({ sku: text, n: z.int() }));
      await expect(run(users({ items }))).rejects.toThrow("in the option `fields`: { 'items.n': { default: … } }");
      const next = users({ items }, { fields: { 'items.n': { default: 1 } } });
      expect(await run(next, rowsOf('users'))).toEqual([{ id: 'a', items: [{ n: 1 }] }]);
    });
  });

  describe('a drop', () => {
    it('lets a table of any type reuse the name, without old rows in its history or in projections', async () => {
      const { run } = releaseFolder(snapshots);
      const [other, notes] = [rowsWith(), rowsWith({ level: z.int().optional() })];
      await run({ tables: { other, notes: rowsWith({ level: text }) } }, put('notes', { id: 'a', level: 'high' }));
      await run({ tables: { other }, drop: ['notes'] });
      const mirror = projection({
        name: 'mirror',
        version: 1,
        sources: { notes },
        tables: { mirror: rowsWith() },
        on: { changes: { notes: (tx, { key }) => void tx.mirror.put({ id: key }) } },
      });
      const seen = await run({ tables: { other, notes }, projections: [mirror] }, async (store) => [
        rowsOf('notes')(store),
        rowsOf('mirror')(store),
        (await store.batch(1)).changes,
      ]);
      expect(seen).toEqual([[], [], []]);
    });

    it('takes effect once, so going back to its release destroys nothing newer', async () => {
      const { run } = releaseFolder(snapshots);
      const first = users({ home: z.object({ zip: text }) });
      const second = { ...users({ home: z.object({}) }), drop: ['users.home.zip'] };
      await run(first, put('users', { id: 'a', home: { zip: '1' } }));
      await run(second);
      await run(first, put('users', { id: 'b', home: { zip: '2' } }));
      await run(second, put('users', { id: 'c', home: {} }));
      expect((await run(first, rowsOf('users'))).map((row) => row['home'])).toEqual([{}, { zip: '2' }, {}]);
    });

    it('of the first release does not remove fields that a later release adds', async () => {
      const { run } = releaseFolder(snapshots);
      await run({ ...users({}), drop: ['users.tel'] }, put('users', { id: 'a' }));
      await run(users({ tel: text }), put('users', { id: 'a', tel: '1' }));
      await run({ ...users({}), drop: ['users.tel'] });
      expect(await run(users({ tel: text }), rowsOf('users'))).toEqual([{ id: 'a', tel: '1' }]);
    });

    it.each([false, true])('frees the name of an event type, with streams as state: %s', async (streamsAsState) => {
      const { run } = releaseFolder(snapshots);
      const Kept = z.object({});
      await run({ streamsAsState, events: { Kept, Paid: z.object({ sum: z.string() }) } }, emit('Paid', { sum: 'x' }));
      await run({ streamsAsState, events: { Kept }, drop: ['Paid'] });
      const third = { streamsAsState, events: { Kept, Paid: z.object({ sum: z.int() }) } };
      await run(third, emit('Paid', { sum: 1 }));
      expect(await run(third, async (store) => [await dataIn('s')(store), store.stream('s').head])).toEqual([
        [{ sum: 1 }],
        2,
      ]);
    });

    it('waits for the upgrades of its release', async () => {
      const { run } = releaseFolder(snapshots);
      const first = users({ tel: text });
      await run(first, put('users', { id: 'a', tel: '1' }, { id: 'b', tel: '2' }));
      const tables = { users: rowsWith(), phones: rowsWith() };
      const moving = (failsAt: number) => {
        let calls = 0;
        const move = (_old: unknown, tx: Tx, rows: readonly Row[]) => {
          if (++calls === failsAt) throw new Error('interrupted');
          for (const { tel } of rows) tx['phones']!.put({ id: tel });
        };
        const portions = { of: 'users', rows: 1 } as const;
        const upgrades = [upgrade({ name: 'phones', from: first.tables, to: tables, portions, run: move as never })];
        return { tables, upgrades, drop: ['users.tel'] };
      };
      // The first two calls are the rehearsal.
      await expect(run(moving(4))).rejects.toThrow('interrupted');
      expect(await run(first, put('users', { id: 'c', tel: '3' }), rowsOf('users'))).toMatchObject([
        { tel: '1' },
        {},
        {},
      ]);
      expect(await run(moving(0), rowsOf('phones'))).toEqual([{ id: '1' }, { id: '2' }, { id: '3' }]);
      expect(await run(first, rowsOf('users'))).toEqual([{ id: 'a' }, { id: 'b' }, { id: 'c' }]);
    });
  });
});

describe('the format', () => {
  it('keeps its version if definitions are unchanged, or only gain fields', async () => {
    const { run, formats, bytes } = releaseFolder(true);
    for (const id of ['a', 'b']) await run(users({}), put('users', { id }));
    expect(bytes()).not.toContain('memoir.history');
    await run(users({ tel: text }), put('users', { id: 'c', tel: '1' }));
    expect(await formats()).toEqual(['10', '2']);
  });

  it('is 6 after a rename, whose record takes no offset and leaves the state hash as it is', async () => {
    const { run, formats } = releaseFolder(true);
    const state = (store: Store) => [store.head, store.stateHash()];
    const before = await run({ ...users({ tel: text }), stateHash: true }, put('users', { id: 'a' }), state);
    const renamed = users({ phone: text }, { fields: { phone: aliases('tel') } });
    expect(await run({ ...renamed, stateHash: true }, state)).toEqual(before);
    expect(await formats()).toContain('6');
  });
});

it.each([
  [{ 'home.street': { default: '' } }, 'tables.users.fields.home.street', 'is not a field'],
  [{ 'home.zip': { default: 1 } }, 'tables.users.fields.home.zip.default', 'must have the type of the field'],
])('refuses the nested options %j', async (fields, path, message) => {
  const opening = releaseFolder().run(users({ home: z.object({ zip: text }) }, { fields }));
  await expect(opening).rejects.toMatchObject({
    code: 'DefinitionInvalid',
    path,
    message: expect.stringContaining(message),
  });
});
