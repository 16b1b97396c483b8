import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { count, groupBy, join, max, sum, topN, window } from '../../../../src/entries/folds.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import {
  createStore,
  effects,
  event,
  openReplica,
  openStore,
  readSnapshot,
  table,
} from '../../../../src/entries/index.js';
import { valueProjection } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { userSchemas } from '../../../support/codecs/schema-libraries.js';
import { errorOf, rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const users = table(userSchemas.zod, { primaryKey: 'id', indexes: { byAge: ['age'] } });
const ada = { id: 'u1', name: ' Ada Lovelace ', email: 'ada@example.org', age: 36 };
const stored = { ...ada, name: 'Ada Lovelace', role: 'user' };

/** Does not accept its own output, as the schema of an event or a command need not. */
const Paid = z.object({ euros: z.string().transform(Number), currency: z.string().default('EUR') });
const paid = { euros: 2.5, currency: 'EUR' };

it('runs a schema for each write, and never in replay, restore or on a replica', async () => {
  let runs = 0;
  const Counted = z.object({ id: z.string() }).refine(() => ++runs > 0);
  const options = {
    tables: { items: table(Counted, { primaryKey: 'id' }) },
    events: { Counted },
    streamsAsState: true,
  };
  const medium = new MemoryMedium();
  const writer = await openStore({ ...options, log: medium.plan() });
  await writer.transact((tx) => [tx.items.put({ id: 'a' }), tx.emit('Counted', { id: 'a' }, { stream: 's' })]);
  await writer.transact((tx) => [tx.items.put({ id: 'b' }), tx.emit('Counted', { id: 'b' })]);
  // Each row is validated twice, and each event once.
  expect(runs).toBe(6);
  await writer.close();

  await using store = await openStore({ ...options, log: medium.plan() });
  const copy = createStore({ ...options, snapshot: await readSnapshot(await store.snapshot().toBytes()) });
  const replica = openReplica({ ...options, lineage: store.lineage });
  for (const offset of [1, 2]) replica.apply(await store.batch(offset));
  for (const one of [store, copy, replica.store]) {
    expect([one.now().items.size, (await Array.fromAsync(one.stream('s').read())).length]).toEqual([2, 1]);
    one.check();
  }
  expect(runs).toBe(6);
});

describe('an event', () => {
  const events = { Paid, Refunded: event(Paid, { aliases: ['Returned'] }) };

  it('has the output of its schema, in a stream and for an effect, also after reopening', async () => {
    const sent: unknown[] = [];
    const send = effects({ name: 'send', events, on: { Paid: ({ data }) => void sent.push(data) } });
    const medium = new MemoryMedium();
    const open = () =>
      openStore({
        tables: { users },
        events,
        effects: [send],
        environment: 'test',
        streamsAsState: true,
        log: medium.plan(),
      });
    const first = await open();
    await first.transact((tx) => tx.emit('Refunded', { euros: '2.5' }, { stream: 's' }));
    await first.transactAsync(async (tx) => tx.emit('Paid', { euros: await Promise.resolve('2.5') }, { stream: 's' }));
    await first.effects.idle();
    await first.close();
    await using store = await open();
    expect(await Array.fromAsync(store.stream('s').read(), ({ data }) => data)).toEqual([paid, paid]);
    expect(sent).toEqual([paid]);
  });

  it('is refused with the path', () => {
    const store = createStore({ tables: { users }, events });
    const emit = (data: object) => errorOf(() => store.transact((tx) => tx.emit('Paid', data as never)));
    expect(emit({ euros: 1 })).toMatchObject({ code: 'EventInvalid', event: 'Paid', path: 'euros' });
    expect(emit({ euros: '1', curency: 'CHF' })).toMatchObject({ code: 'EventInvalid', path: 'curency' });
    expect(errorOf(() => createStore({ tables: { users }, events: { Paid: z.string() } })).path).toBe('events.Paid');
  });

  it('may rename its fields', () => {
    const Renamed = z
      .object({ user_id: z.string() })
      .transform((data) => ({ user: data.user_id }))
      .pipe(z.object({ user: z.string() }));
    const store = createStore({ tables: { users }, events: { Renamed } });
    expect(store.transact((tx) => tx.emit('Renamed', { user_id: 'u1' })).result.data).toEqual({ user: 'u1' });
  });
});

describe('a row that the store writes', () => {
  const Session = z.object({
    id: z.string(),
    user: z.string().nullable(),
    until: z.date(),
    isGuest: z.boolean().default(true),
  });
  const sessions = table(
    Session.refine(({ user, isGuest }) => isGuest || user !== null, 'a member needs a user'),
    {
      primaryKey: 'id',
      expires: 'until',
      references: { user: { fields: ['user'], to: () => users, onDelete: 'setNull' } },
    },
  );

  it('passes the schema for setNull, and expires', () => {
    let now = 0;
    const store = createStore({ tables: { users, sessions }, clock: () => now });
    store.transact((tx) => [
      tx.users.insert(ada),
      tx.sessions.insert({ id: 'guest', user: 'u1', until: new Date(9e6) }),
      tx.sessions.insert({ id: 'member', user: 'u1', until: new Date(5e6), isGuest: false }),
    ]);
    expect(errorOf(() => store.transact((tx) => tx.users.delete('u1'))).message).toContain('a member needs a user');
    now = 6e6;
    store.transact((tx) => tx.users.delete('u1'));
    expect([...store.now().sessions.scan()]).toEqual([
      { id: 'guest', user: null, until: new Date(9e6), isGuest: true },
    ]);
  });

  it('passes the schema for undo', async () => {
    const medium = new MemoryMedium();
    const first = await openStore({ tables: { users }, log: medium.plan() });
    for (const age of [3, 36, 37]) await first.transact((tx) => tx.users.put({ ...ada, age }));
    await first.close();
    const adults = table(userSchemas.zod.extend({ age: z.number().min(18) }), { primaryKey: 'id' });
    await using store = await openStore({ tables: { users: adults }, log: medium.plan() });
    await store.undo(3);
    expect(store.now().users.get('u1')).toEqual(stored);
    expect(await rejectionOf(store.undo(2))).toMatchObject({ code: 'RowInvalid', path: 'age' });
  });

  it('passes the schema in a table that was added', () => {
    const store = createStore({ tables: { users } });
    const more = store.addTable('others', table(userSchemas.valibot, { primaryKey: 'id' }));
    expect(more.transact((tx) => tx.others.insert(ada)).result).toEqual(stored);
  });
});

describe('transactAsync', () => {
  const Tag = z.object({
    id: z
      .string()
      .toLowerCase()
      .default(() => crypto.randomUUID()),
    n: z.int().default(0),
    user: z.string().trim().nullable().default(null),
  });
  const tags = table(Tag, { primaryKey: 'id', references: { user: { fields: ['user'], to: () => users } } });

  it('finds rows by keys that the schema has transformed, and commits the generated default it returned', async () => {
    const store = createStore({ tables: { users, tags } });
    store.transact((tx) => [tx.users.insert(ada), tx.tags.insert({ id: 'a' })]);
    const { result } = await store.transactAsync(async (tx) => {
      await Promise.resolve();
      expect(errorOf(() => tx.tags.insert({ id: 'A' })).code).toBe('UniqueViolation');
      tx.tags.put({ id: 'A', n: 1, user: ' u1 ' });
      expect([...tx.tags.scan(), tx.tags.size]).toEqual([{ id: 'a', n: 1, user: 'u1' }, 1]);
      return tx.tags.insert({});
    });
    expect([store.now().tags.get(result.id), store.now().tags.size]).toEqual([result, 2]);
  });
});

describe('an erasure', () => {
  const personal = { table: 'users', key: 'user', fields: { euros: 0 } } as const;
  const eventsWith = (to: string) => ({
    Mailed: event(z.object({ user: z.string(), to: z.email() }), {
      personal: { table: 'users', key: 'user', fields: { to }, from: { to: 'email' } },
    }),
    Paid: event(Paid.extend({ user: z.string() }), { personal }),
  });

  function filled(to = 'erased@example.org') {
    const store = createStore({ tables: { users }, events: eventsWith(to) });
    store.transact((tx) => [tx.users.insert(ada), tx.emit('Mailed', { user: 'u1', to: ada.email })]);
    store.transact((tx) => [tx.users.update('u1', { age: 37 }), tx.emit('Paid', { user: 'u1', euros: '2.5' })]);
    return store;
  }

  it("writes the schema's output for the replacement values, in all versions of the row", async () => {
    const store = filled();
    await eraseAsAdvised(
      store,
      { table: 'users', key: 'u1' },
      { fields: { name: ' nobody ', email: 'erased@example.org' } },
    );
    for (const offset of [1, 2, 3])
      expect(store.asOf(offset).users.get('u1')).toMatchObject({ name: 'nobody', email: 'erased@example.org' });
    expect(store.batch(1).events[0]?.data).toEqual({ user: 'u1', to: 'erased@example.org' });
  });

  it('is refused if a schema does not accept a replacement, and replaces declared fields', async () => {
    const store = filled();
    const row = { table: 'users', key: 'u1' } as const;
    expect(await rejectionOf(eraseAsAdvised(store, row, { fields: { email: 'erased' } }))).toMatchObject({
      code: 'RowInvalid',
    });
    await expect(async () => eraseAsAdvised(filled('erased'), row)).rejects.toThrow('Mailed would not fit');
    await eraseAsAdvised(store, row, { fields: { email: 'erased@example.org' } });
    await eraseAsAdvised(store, row);
    expect(store.batch(2).events[0]?.data).toEqual({ user: 'erased', euros: 0, currency: 'EUR' });
  });
});

describe('a projection', () => {
  it('has a value that its schema validates', () => {
    const value = z.object({ total: z.number().max(4), last: z.string().trim() });
    const options = { name: 'sales', events: { Paid }, value } as const;
    const sales = valueProjection({
      ...options,
      initial: { total: 0, last: ' none ' },
      on: { Paid: ({ total }, { data }) => ({ total: total + data.euros, last: ` ${data.currency}` }) },
    });
    const store = createStore({ tables: { users }, events: { Paid }, projections: [sales] });
    const pay = () => store.transact((tx) => tx.emit('Paid', { euros: '2.5' }));
    expect(store.read(sales.read)).toEqual({ total: 0, last: 'none' });
    pay();
    expect(store.read(sales.read)).toEqual({ total: 2.5, last: 'EUR' });
    expect(errorOf(pay)).toMatchObject({ code: 'ProjectionFailed', cause: { code: 'RowInvalid', path: 'total' } });
    const invalid = errorOf(() =>
      valueProjection({ ...options, initial: { total: 5, last: '' }, on: { Paid: (old) => old } }),
    );
    expect(invalid).toMatchObject({
      code: 'DefinitionInvalid',
      message: expect.stringMatching(/^initial: .*total is invalid/),
    });
  });

  it('works with each built-in fold, and is not rebuilt when the schema library changes', async () => {
    const medium = new MemoryMedium();
    const teams = table(z.object({ role: z.enum(['user', 'admin']), label: z.string() }), { primaryKey: 'role' });
    const events = { Tipped: event(z.object({ cents: z.int().default(50) }), {}) };
    const open = (schema: unknown) => {
      const own = table(schema as typeof userSchemas.zod, {
        primaryKey: 'id',
        indexes: { byAge: ['age'], byRole: ['role'] },
      });
      const of = { users: own };
      const labels = join({
        name: 'labels',
        left: of,
        right: { teams },
        on: ['byRole', 'primaryKey'],
        row: z.object({ id: z.string().toUpperCase(), label: z.string(), seen: z.boolean().default(false) }),
        primaryKey: 'id',
        select: ({ id }, { label }) => ({ id, label }),
      });
      const roles = groupBy({ name: 'roles', of, by: 'role', measures: { n: count(), oldest: max('age') } });
      const oldest = topN({ name: 'oldest', of, index: 'byAge', n: 1, reverse: true });
      const tips = window({ name: 'tips', of: events, every: 1000, measures: { cents: sum('cents') } });
      const projections = [labels, roles, oldest, tips] as const;
      return openStore({ tables: { ...of, teams }, events, projections, log: medium.plan(), clock: () => 1 });
    };
    const first = await open(userSchemas.zod);
    await first.transact((tx) => [
      tx.teams.insert({ role: 'user', label: 'Users' }),
      tx.users.insert(ada),
      tx.users.insert({ ...ada, id: 'u2', age: 80 }),
      tx.emit('Tipped', {}),
    ]);
    await first.close();
    await using store = await open(userSchemas.arktype);
    await store.transact((tx) => tx.users.delete('u2'));
    const db = store.now();
    expect([...db.labels.scan()]).toEqual([{ id: 'U1', label: 'Users', seen: false }]);
    expect(db.roles.get('user')).toEqual({ role: 'user', n: 1, oldest: 36 });
    expect(db.oldest.get(1)?.row).toEqual(stored);
    expect([db.tips.get(0)?.cents, store.head]).toEqual([50, 2]);
    store.check();
  });
});

describe('a state machine', () => {
  const Stamp = z.object({
    id: z.string().default(() => crypto.randomUUID()),
    at: z.number().default(() => Date.now()),
  });
  const tables = {
    stamps: table(Stamp, { primaryKey: 'id' }),
    maps: table(z.object({ id: z.string().trim(), by: z.record(z.string(), z.int()) }), { primaryKey: 'id' }),
  };
  const command = commandOn(tables);
  const commands = {
    pay: command(Paid, (_, input) => input),
    proposed: command(Stamp, (tx, row) => tx.stamps.insert(row)),
    applied: command(z.object({ id: z.string().optional(), at: z.number().optional() }), (tx, row) =>
      tx.stamps.insert(row),
    ),
    map: command(t.strict({}), (tx) => tx.maps.put({ id: ' a ', by: { y: 1, x: 2 } })),
  };
  const machine = () => createFsm({ tables, commands });
  const entry = (data: Uint8Array) => ({ index: 1, term: 1, data });

  it('runs the schema of a command once, when it is encoded', () => {
    expect(machine().apply(entry(machine().encode('pay', { euros: '2.5' })))).toMatchObject({ value: paid });
    expect(errorOf(() => machine().encode('pay', { euros: 1 } as never))).toMatchObject({
      code: 'RowInvalid',
      path: 'euros',
    });
    const data = machine().encode('proposed', {});
    const [one, other] = [machine().apply(entry(data)), machine().apply(entry(data))];
    expect(one).toMatchObject({ status: 'accepted', value: { id: expect.stringContaining('-') } });
    expect(other).toEqual(one);
  });

  it('halts when the default of a table uses crypto.randomUUID', () => {
    const error = errorOf(() => machine().apply(entry(machine().encode('applied', { at: 1 }))));
    expect(error).toMatchObject({ code: 'ImpureFold', message: expect.stringContaining('crypto.randomUUID') });
  });

  it("gives the entry's time to the default of a table, and warns", () => {
    const errors: unknown[] = [];
    const fsm = createFsm({ tables, commands, onError: (error) => void errors.push(error) });
    expect(fsm.apply(entry(fsm.encode('applied', { id: 'a' }, { at: 7 })))).toMatchObject({ value: { at: 7 } });
    expect(errors).toMatchObject([{ reason: 'ImpureFunction', table: 'stamps' }]);
  });

  it('sorts the names of maps in the output of a schema', () => {
    const fsm = machine();
    fsm.apply(entry(fsm.encode('map', {})));
    expect(Object.keys(fsm.store.now().maps.getOrThrow('a').by)).toEqual(['x', 'y']);
  });

  it('converts an older input without running a schema', () => {
    const Old = z.object({ cents: z.string().transform(Number) });
    const old = createFsm({ tables, commands: { pay: command(Old, () => 0) } });
    const to = ({ cents }: z.output<typeof Old>) => ({ euros: cents / 100, currency: 'EUR' });
    const pay = command(Paid, (_, input) => input, { version: 2, upcasts: { 1: { codec: Old, to } } });
    expect(createFsm({ tables, commands: { pay } }).apply(entry(old.encode('pay', { cents: '250' })))).toMatchObject({
      value: paid,
    });
  });
});
