import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type OnDelete } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Item = t.strict({ id: t.string, of: t.union([t.string, t.null]), until: t.number });
const sessions = table(Item, { primaryKey: 'id', expires: 'until' });
const carts = (onDelete: OnDelete) =>
  table(Item, { primaryKey: 'id', references: { session: { fields: ['of'], to: () => sessions, onDelete } } });

describe('a table whose rows expire', () => {
  it('cannot be the target of a reference with onDelete: restrict', () => {
    const create = () => createStore({ tables: { sessions, carts: carts('restrict') } });
    expect(errorOf(create)).toMatchObject({
      code: 'DefinitionInvalid',
      message:
        "tables.carts.references.session.onDelete: must be 'cascade' or 'setNull', because rows of sessions are " +
        'deleted when sessions expire',
    });
  });

  it('cannot cascade to rows whose deletion another reference restricts', () => {
    const cascading = carts('cascade');
    const orders = table(Item, { primaryKey: 'id', references: { cart: { fields: ['of'], to: () => cascading } } });
    const message = errorOf(() => createStore({ tables: { sessions, carts: cascading, orders } })).message;
    expect(message).toContain('because rows of carts are deleted when sessions expire');
    const store = createStore({ tables: { sessions, carts: cascading } });
    expect(errorOf(() => store.addTable('orders', orders)).message).toBe(message);
  });

  it('can be the target of a reference with onDelete: setNull', () => {
    const changed = carts('setNull');
    const orders = table(Item, { primaryKey: 'id', references: { cart: { fields: ['of'], to: () => changed } } });
    expect(createStore({ tables: { sessions, carts: changed, orders } }).head).toBe(0);
  });

  it('cannot refer to itself, unless that deletes or changes its rows', () => {
    const references = { parent: { fields: ['of'], to: 'self' } } as const;
    const rows = table(Item, { primaryKey: 'id', expires: 'until', references });
    expect(errorOf(() => createStore({ tables: { rows } })).path).toBe('tables.rows.references.parent.onDelete');
  });
});
