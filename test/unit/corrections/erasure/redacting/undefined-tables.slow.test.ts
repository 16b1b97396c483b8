import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, effects, event, projection, readSnapshot, table } from '../../../../../src/entries/index.js';
import { emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../../../support/stores/releases.js';
import type { Store } from '../../../../random/model/harness/store-types.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../../support/stores/omissions.js';
import { eraseAsAdvised, refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

openAsRollbacks();
allowWarnings('EffectMissing');

const users = table(z.object({ id: z.string(), mail: z.string() }), { primaryKey: 'id' });
const ada = put('users', { id: 'u1', mail: 'SECRET@example.org' });
const erase = (store: Store) => eraseAsAdvised(store, { table: 'users', key: 'u1' });
const save = (store: Store) => store.saveSnapshot();

describe.each([false, true])('an erasure, with snapshots: %s', (snapshots) => {
  describe('by a release without an effect', () => {
    const personal = { table: 'users', key: 'who', fields: { street: '' } } as const;
    const events = { Moved: event(z.object({ who: z.string(), street: z.string() }), { personal }) };
    const older = { tables: { users }, events };
    const newer = (Moved: () => void) => ({
      ...older,
      onError: () => undefined,
      effects: [effects({ name: 'report', events, retry: { firstMs: 100_000 }, on: { Moved } })],
    });
    const failing = newer(() => {
      throw new Error('down');
    });
    const move = (who: string) => emit('Moved', { who, street: who === 'u1' ? 'SECRET Lane' : 'OTHER Lane' });
    const idle = (store: unknown) => (store as { effects: { idle(): Promise<void> } }).effects.idle();

    it.each([
      ['with the effect', failing],
      ['that drops the deliveries', { ...older, drop: ['memoir.deliveries'] }],
    ])('is refused if a due delivery has the values, but succeeds in a release %s', async (_, release) => {
      const { run, bytes } = releaseFolder(snapshots);
      await run(failing, ada, move('u1'));
      await expect(run(older, erase)).rejects.toMatchObject({ code: 'SchemaIncompatible', table: 'memoir.deliveries' });
      expect(await run(older, rowsOf('users'))).toHaveLength(1);
      await run(release, erase, save);
      expect(bytes()).not.toContain('SECRET');
    });

    it('reaches deliveries that several releases have written', async () => {
      const { run } = releaseFolder(snapshots);
      const wider = { Moved: z.object({ who: z.string(), street: z.string(), zip: text }) };
      const on = { Moved: () => Promise.reject(new Error('down')) };
      const first = {
        ...failing,
        events: wider,
        effects: [effects({ name: 'report', events: wider, retry: { firstMs: 100_000 }, on })],
      };
      await run({ ...first, effects: [] }, ada);
      await run(first, emit('Moved', { who: 'u2', street: 'OTHER Lane', zip: '1' }));
      await run(failing, move('u2'));
      expect(await run(older, save, erase, rowsOf('users'))).toEqual([]);
    });

    it('reaches past deliveries, and keeps the due ones of others', async () => {
      const { run, bytes } = releaseFolder(snapshots);
      await run(
        newer(() => undefined),
        ada,
        move('u1'),
        idle,
      );
      await run(failing, move('u2'));
      await run(older, erase, save);
      expect(bytes()).not.toContain('SECRET');
      let calls = 0;
      await run(
        newer(() => void calls++),
        idle,
      );
      expect(calls).toBe(1);
    });
  });

  describe('by a release without a projection', () => {
    const logins = projection({
      name: 'logins',
      version: 1,
      sources: { users },
      tables: { cards: table(z.object({ login: z.string() }), { primaryKey: 'login' }) },
      on: { changes: { users: (tx, { after }) => void (after && tx.cards.put({ login: after.mail.split('@')[0]! })) } },
    });
    const older = { tables: { users } };
    const newer = { ...older, projections: [logins] };

    it('is refused, also as a dry run', async () => {
      const { run, bytes } = releaseFolder(snapshots);
      await run(newer, ada);
      await expect(run(older, erase)).rejects.toThrow(/cards.*projection logins. Nothing was erased/);
      const dryRun = (store: Store) => eraseAsAdvised(store, { table: 'users', key: 'u1' }, { dryRun: true });
      await expect(run(older, dryRun)).rejects.toMatchObject({ table: 'cards' });
      await run(newer, erase);
      expect(bytes()).not.toContain('SECRET');
    });

    it('removes the rows of its dropped tables, so that it can be built again', async () => {
      const { run, bytes } = releaseFolder(snapshots);
      await run(older, ada, put('users', { id: 'u2', mail: 'bob@example.org' }));
      await run(newer);
      expect(await run({ ...older, drop: ['cards'] }, erase)).toMatchObject({ isFound: true });
      expect(bytes()).not.toContain('SECRET');
      expect(await run(newer, rowsOf('cards'))).toEqual([{ login: 'bob' }]);
    });

    it('is refused in memory, too', async () => {
      const source = createStore(newer);
      source.transact((tx) => tx.users.insert({ id: 'u1', mail: 'SECRET@example.org' }));
      const store = createStore({ ...older, snapshot: await readSnapshot(await source.snapshot().toBytes()) });
      await expect(eraseAsAdvised(store, { table: 'users', key: 'u1' })).rejects.toMatchObject({ table: 'cards' });
    });
  });

  it("names a table that is not defined, and removes the person's rows once it is dropped", async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const notes = put(
      'notes',
      { id: 'n1', user: 'u1', text: 'to SECRET@example.org' },
      { id: 'n2', user: 'u2', text: 'OTHER' },
    );
    await run({ tables: { users, notes: rowsWith({ user: text, text }) } }, ada, notes);
    const target = { table: 'users', key: 'u1' };
    const places = await run({ tables: { users } }, (store) => refusedPlaces(store.erase(target, {})));
    expect(places).toEqual({ 'all:undefined': 'keep' });
    const options = { eraseIn: [{ place: 'all:undefined', by: 'user' }] };
    await run({ tables: { users }, drop: ['notes'] }, (store) => store.erase(target, options));
    expect(bytes()).not.toContain('SECRET');
    expect(bytes()).toContain('OTHER');
  });
});
