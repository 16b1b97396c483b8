import * as t from 'io-ts';
import { describe, it } from 'vitest';

import { createStore, table } from 'memoir';

const store = createStore({ tables: { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });

/** Type-checked, never run. */
const compiled = (_name: string, _body: () => void): void => undefined;

describe('nextId', () => {
  it('takes only `atLeast`, a number', () => {
    compiled('options', () => {
      store.transact((tx) => tx.nextId('a', { atLeast: 5 }) + tx.nextId('a', {}));
      // @ts-expect-error a number instead of options
      store.transact((tx) => tx.nextId('a', 5));
      // @ts-expect-error a string
      store.transact((tx) => tx.nextId('a', { atLeast: '5' }));
      // @ts-expect-error an unknown option
      void store.transactAsync((tx) => tx.nextId('a', { least: 5 }));
    });
  });
});

describe('an input', () => {
  it('belongs to transactions that have an id, and not to dry runs', () => {
    compiled('options', () => {
      const { repeated } = store.transact(() => 1, { id: 'a', input: { command: 'open', no: 5 } });
      void repeated;
      // @ts-expect-error a dry run has no input
      store.with(() => 1, { id: 'a', input: 5 });
      // @ts-expect-error neither has an undo
      store.undo(1, { id: 'a', input: 5 });
    });
  });
});
