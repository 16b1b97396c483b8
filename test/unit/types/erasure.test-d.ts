import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, event, table, type ErasureReceipt } from 'memoir';
import type { ClusterNode } from 'memoir/fsm';

const Person = t.intersection([t.strict({ id: t.string, email: t.string }), t.partial({ phone: t.string })]);
const people = table(Person, { primaryKey: 'id' });
const visits = table(t.strict({ no: t.Int, day: t.Int }), { primaryKey: ['no', 'day'] });
const store = createStore({ tables: { people, visits } });

/** Type-checked, never run. */
const compiled = (_name: string, _body: () => void | Promise<void>): void => undefined;

describe('the types of erase', () => {
  it('infer the key and the fields from the table', () => {
    compiled('erase', async () => {
      const receipt = await store.erase({ table: 'people', key: 'p1' }, { fields: { email: '', phone: undefined } });
      expectTypeOf(receipt.batches).toEqualTypeOf<readonly number[]>();
      await store.erase({ table: 'visits', key: [1, 2] });
    });
  });

  it('give a node a receipt for each row of a list', () => {
    compiled('several', async () => {
      const node = {} as ClusterNode<{ people: typeof people; visits: typeof visits }, Record<never, never>>;
      expectTypeOf(await node.erase({ table: 'people', key: 'p1' })).toEqualTypeOf<ErasureReceipt>();
      const receipts = await node.erase([
        { table: 'people', key: 'p1', fields: { email: '' } },
        { table: 'visits', key: [1, 2] },
      ]);
      expectTypeOf(receipts).toEqualTypeOf<ErasureReceipt[]>();
      const rows = ['p1', 'p2'].map((key) => ({ table: 'people' as const, key }));
      await node.erase(rows, { fields: { email: '' } });
      // @ts-expect-error the key is that of another table
      await node.erase([rows[0]!, { table: 'visits', key: 'p1' }]);
      // @ts-expect-error the table has no such field
      await node.erase(rows, { fields: { day: 1 } });
    });
  });

  it('check declarations of personal fields against the event', () => {
    const Data = t.strict({ person: t.string, age: t.number });
    compiled('personal', () => {
      event(Data, { personal: { table: 'people', key: ({ person }) => person, fields: { age: 0 } } });
      // @ts-expect-error the event has no such field
      event(Data, { personal: { table: 'people', key: 'id', fields: {} } });
      // @ts-expect-error the field is a number
      event(Data, { personal: { table: 'people', key: 'person', fields: { age: '' } } });
    });
  });

  it('refuse other tables, keys and fields', () => {
    compiled('misuse', async () => {
      // @ts-expect-error no such table
      await store.erase({ table: 'persons', key: 'p1' });
      // @ts-expect-error the key is a text
      await store.erase({ table: 'people', key: 1 });
      // @ts-expect-error the key has two parts
      await store.erase({ table: 'visits', key: 1 });
      // @ts-expect-error the table has no such field
      await store.erase({ table: 'people', key: 'p1' }, { fields: { mail: '' } });
      // @ts-expect-error the field is a text
      await store.erase({ table: 'people', key: 'p1' }, { fields: { email: 1 } });
      // @ts-expect-error a view is read-only
      await store.now().erase({ table: 'people', key: 'p1' });
    });
  });
});
