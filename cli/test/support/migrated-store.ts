import * as t from 'io-ts';
import { table } from 'memoir';
import { groupBy, sum } from 'memoir/folds';

export const modulePath = import.meta.filename;

const orders = table(t.strict({ id: t.number, customer: t.string, price: t.number }), { primaryKey: 'id' });

export const tables = { orders };
export const projections = [groupBy({ name: 'totals', of: tables, by: 'customer', measures: { price: sum('price') } })];
export const projectionPast = 'recorded';
export const migrate = { orders: { 2: (row: { price: number }) => ({ ...row, price: row.price * 100 }) } };
