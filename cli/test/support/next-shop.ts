// The release after that of recorded-shop.ts: it changes its definitions in every way, and one handler.

import * as t from 'io-ts';
import { table, upgrade } from 'memoir';
import { commandOn } from 'memoir/commands';
import { count, groupBy } from 'memoir/folds';

import * as shop from '../../../test/support/servers/recorded-shop.js';

const accounts = table(t.strict({ id: t.string, holder: t.string, balance: t.number, level: t.number }), {
  primaryKey: 'id',
  fields: { holder: { aliases: ['owner'] }, level: { default: 1 } },
});
const plans = table(t.strict({ id: t.string }), { primaryKey: 'id' });

export const tables = { ...shop.tables, accounts, plans };
export const { events } = shop;
export const projections = [groupBy({ name: 'levels', of: { accounts }, by: 'level', measures: { all: count() } })];
export const upgrades = [
  upgrade({
    name: 'plans',
    from: { holds: shop.tables.holds },
    to: { plans },
    run: (_old, tx) => void tx.plans.put({ id: 'free' }),
  }),
];
export const commands = {
  ...shop.commands,
  open: commandOn(tables)(t.string, (tx, id) =>
    tx.accounts.insert({ id, holder: 'ada', balance: 0, level: id.length }),
  ),
};

export const modulePath = import.meta.filename;
