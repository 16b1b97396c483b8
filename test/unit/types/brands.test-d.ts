import { either } from 'fp-ts';
import * as t from 'io-ts';
import { NonEmptyString, nonEmptyArray, option, optionFromNullable, UUID } from 'io-ts-types';
import { createStore, decideOn, decider, schedule, table, withShape, type FactOf, type Patch } from 'memoir';
import { commandOn, type InputOf } from 'memoir/commands';
import * as core from 'memoir/core';
import { count, groupBy, ofType, pipeline, put, remove, scanBy } from 'memoir/folds';
import { eitherDecider, tryDecideOn } from 'memoir/fp';
import { queryOn } from 'memoir/query';
import { map, merge } from 'rxjs';
import { expectTypeOf, it } from 'vitest';

interface ParcelIdBrand {
  readonly ParcelId: unique symbol;
}
interface UserIdBrand {
  readonly UserId: unique symbol;
}
interface GramsBrand {
  readonly Grams: unique symbol;
}
const ParcelId = t.brand(t.string, (s): s is t.Branded<string, ParcelIdBrand> => s !== '', 'ParcelId');
const UserId = t.brand(NonEmptyString, (s): s is t.Branded<NonEmptyString, UserIdBrand> => s !== '-', 'UserId');
const Grams = t.brand(t.Int, (n): n is t.Branded<t.Int, GramsBrand> => n > 0, 'Grams');
declare const parcel: t.TypeOf<typeof ParcelId>;
declare const user: t.TypeOf<typeof UserId>;
declare const grams: t.TypeOf<typeof Grams>;
declare const label: UUID;

const Parcel = t.type({ id: ParcelId, owner: UserId, label: UUID, grams: Grams, stops: t.Int, seen: t.array(UserId) });
const parcels = table(Parcel, {
  primaryKey: 'id',
  indexes: {
    byLabel: { on: ['label'], unique: true },
    byOwner: ['owner', 'stops'],
    bySeen: { each: 'seen' },
    computed: { by: (row) => [row.owner] },
  },
});
const grants = core.table(t.type({ parcel: ParcelId, user: UserId }), { primaryKey: ['parcel', 'user'] });
const tables = { parcels, grants };
const Sent = t.type({ parcel: ParcelId, user: UserId });
const Signed = t.type({ by: withShape(optionFromNullable(UserId), option(UserId)), all: nonEmptyArray(UserId) });
const events = { Sent, Signed };
const row = { id: parcel, owner: user, label, grams, stops: 2, seen: [user] };

const toParcel = () => parcel;
const toUser = () => user;
const swapped = () => ({ id: user, last: user });
const owners = pipeline({
  name: 'owners',
  version: 1,
  events,
  tables: { owners: table(t.type({ id: UserId, last: ParcelId }), { primaryKey: 'id' }) },
  pipe({ events: all, saved }) {
    const sent = all.pipe(ofType('Sent'));
    // @ts-expect-error a brand is wrong or missing
    saved.owners.get(parcel);
    // @ts-expect-error a brand is wrong or missing
    put(saved.owners, { id: parcel, last: parcel });
    // @ts-expect-error a brand is wrong or missing
    remove(saved.owners, parcel);
    // @ts-expect-error a brand is wrong or missing
    scanBy(saved.owners, toParcel, t.identity);
    // @ts-expect-error a brand is wrong or missing
    scanBy(saved.owners, toUser, swapped);
    return merge(
      sent.pipe(map(({ data }) => put(saved.owners, { id: data.user, last: data.parcel }))),
      sent.pipe(map(({ data }) => remove(saved.owners, data.user))),
    );
  },
});
const totals = groupBy({ name: 'totals', of: { parcels }, by: 'owner', measures: { parcels: count() } });
const store = createStore({ tables, events, projections: [owners, totals] });

store.transact((tx) => {
  tx.parcels.insert(row);
  tx.parcels.put(row);
  tx.parcels.update(parcel, { owner: user, stops: 3 });
  tx.parcels.update(parcel, (old) => ({ ...old, stops: old.stops + 1 }));
  tx.parcels.delete(parcel);
  tx.emit('Sent', { parcel, user });
  tx.emit('Signed', { by: { _tag: 'Some', value: user }, all: [user] });
  schedule(tx, 'Sent', { parcel, user }, { at: 1 });
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.insert({ ...row, id: user });
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.put({ ...row, seen: [parcel] });
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.put({ ...row, label: 'text' });
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.put({ ...row, grams: 5 });
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.update(user, {});
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.update(parcel, { owner: parcel });
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.update(parcel, (old) => ({ ...old, owner: parcel }));
  // @ts-expect-error a brand is wrong or missing
  tx.parcels.delete(user);
  // @ts-expect-error a brand is wrong or missing
  tx.grants.delete([user, parcel]);
  // @ts-expect-error a brand is wrong or missing
  tx.emit('Sent', { parcel: user, user: parcel });
  // @ts-expect-error a brand is wrong or missing
  tx.emit('Signed', { by: { _tag: 'Some', value: parcel }, all: [user] });
  // @ts-expect-error a brand is wrong or missing
  tx.emit('Signed', { by: { _tag: 'None' }, all: [parcel] });
  // @ts-expect-error a brand is wrong or missing
  schedule(tx, 'Sent', { parcel, user: parcel }, { at: 1 });
});

const db = store.now();
db.parcels.get(parcel);
db.grants.get([parcel, user]);
db.totals.get(user);
db.parcels.find('byLabel', label);
db.parcels.scan('byOwner', { prefix: [user, 2] });
db.parcels.scan('byOwner', { startsWith: ['a'] });
// @ts-expect-error a brand is wrong or missing
db.parcels.get(user);
// @ts-expect-error a brand is wrong or missing
db.totals.get(parcel);
// @ts-expect-error a brand is wrong or missing
db.parcels.find('byLabel', parcel);
// @ts-expect-error a brand is wrong or missing
db.parcels.scan('byOwner', { prefix: [parcel] });
// @ts-expect-error a brand is wrong or missing
db.parcels.first('bySeen', { gte: [parcel] });
// @ts-expect-error a brand is wrong or missing
db.parcels.count('computed', { prefix: [parcel] });

const query = queryOn(tables);
query('parcels', { where: { owner: user, stops: 2, grams: { gt: 5 } } });
// @ts-expect-error a brand is wrong or missing
query('parcels', { where: { owner: parcel } });

table(Sent, { primaryKey: 'user', references: { sent: { fields: ['parcel'], to: () => parcels } } });
// @ts-expect-error a brand is wrong or missing
table(Sent, { primaryKey: 'user', references: { sent: { fields: ['user'], to: () => parcels } } });

const send = commandOn(tables, events)(Sent, (tx, input) => {
  tx.emit('Sent', input);
  // @ts-expect-error a brand is wrong or missing
  return tx.parcels.get(input.user);
});

type Fact = FactOf<typeof events>;
const rules = { initialState: () => 0, evolve: (sum: number, _fact: Fact) => sum + 1 };
const right: Fact = { type: 'Sent', data: { parcel, user } };
const wrong = { type: 'Sent', data: { parcel: user, user } } as const;
store.transact((tx) => {
  decideOn(tx, 's', decider({ ...rules, decide: () => right }), null);
  tryDecideOn(tx, 's', eitherDecider({ ...rules, decide: () => either.right(right) }), null);
});
// @ts-expect-error a brand is wrong or missing
decider({ ...rules, decide: (): Fact => wrong });
// @ts-expect-error a brand is wrong or missing
store.transact((tx) => decideOn(tx, 's', { initialState: () => 0, evolve: () => 1, decide: () => wrong }, null));

type SentData = Extract<Fact, { type: 'Sent' }>['data'];

it('keeps brands in FactOf, and in the input of a command', () => {
  expectTypeOf<SentData['user']>().toEqualTypeOf<typeof user>();
  expectTypeOf<InputOf<typeof send>['user']>().toEqualTypeOf<typeof user>();
});

// @ts-expect-error a brand is wrong or missing
export const patchOfAnyBrand = <B>(): Patch<{ id: t.Branded<string, B> }> => ({ id: 'text' });
