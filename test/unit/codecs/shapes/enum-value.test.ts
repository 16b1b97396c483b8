import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';

describe('an enum or a literal with an unpaired surrogate', () => {
  it.each([t.keyof({ '\ud800': null, valid: null }), t.literal('\ud800')])('rejects that string: %s', (codec) => {
    const marks = table(t.strict({ id: t.string, mark: codec }), { primaryKey: 'id' });
    const store = createStore({ tables: { marks } });
    const insert = () => store.transact((tx) => tx.marks.insert({ id: 'a', mark: '\ud800' }));
    expect(insert).toThrow(expect.objectContaining({ code: 'RowInvalid' }) as Error);
  });
});
