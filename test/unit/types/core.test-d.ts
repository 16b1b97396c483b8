import * as t from 'io-ts';
import { expectTypeOf, it } from 'vitest';

import { createStore, event, table, type CoreStore, type View, type ViewOf } from '../../../src/entries/core.js';
import { createStore as createFullStore } from '../../../src/entries/index.js';

const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

it('a full store can stand in for one of memoir/core, and both have the same views', () => {
  const store = createStore({ tables });
  const fullStore = createFullStore({ tables });
  expectTypeOf(fullStore).toExtend<CoreStore<typeof tables>>();
  expectTypeOf<ViewOf<typeof store>>().toEqualTypeOf<ViewOf<typeof fullStore>>();
  expectTypeOf(store.now()).toExtend<View<typeof tables>>();
});

it('memoir/core has neither the options nor the methods of features', () => {
  // @ts-expect-error only the full store has projections
  createStore({ tables, projections: [] });
  expectTypeOf(createStore({ tables })).not.toHaveProperty('undo');
});

it('memoir/core defines events for a full store', () => {
  const Done = event(t.strict({ id: t.string }), { aliases: ['Finished'] });
  const store = createFullStore({ tables, events: { Done } });
  expectTypeOf(store.transact((tx) => tx.emit('Done', { id: 't1' }).data.id).result).toEqualTypeOf<string>();
});
