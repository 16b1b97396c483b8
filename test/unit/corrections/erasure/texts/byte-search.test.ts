import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, json, table } from '../../../../../src/entries/index.js';
import { batchFormat } from '../../../../../src/log/format/batch-schema.js';
import { byteSearch, textOfKey } from '../../../../../src/corrections/erasure/texts/byte-search.js';
import { Engine } from '../../../../../src/engine/tables/engine.js';
import { currentSchema } from '../../../../../src/codecs/evolution/current-schema.js';
import { tableDefinitions } from '../../../../../src/core/store-settings.js';

const notes = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });
const encode = (text: string): Uint8Array => {
  const definitions = tableDefinitions({ notes });
  const store = createStore({ tables: { notes } });
  store.transact((tx) => tx.notes.insert({ id: 'n1', text }));
  return batchFormat(json, currentSchema({ definitions })).encoder.encode(store.batch(1));
};

describe('the search in encoded batches', () => {
  it.each(['plain', 'with "quotes" and \\', 'ümläut 😀', 'line\nbreak', '$(a|b).*'])('finds %o', (text) => {
    expect(byteSearch([text])(encode(`some ${text} text`))).toBe(true);
    expect(byteSearch(['other', text])(encode(text))).toBe(true);
    expect(byteSearch([`${text}x`])(encode(text))).toBe(false);
  });

  it('finds nothing without texts, and everything if there are too many', () => {
    const many = Array.from({ length: 2000 }, (_, i) => `text ${i}`);
    expect([byteSearch([])(encode('a')), byteSearch(many)(encode('a'))]).toEqual([false, true]);
  });
});

describe('the text of a key', () => {
  const tables = {
    notes,
    pairs: table(t.strict({ kind: t.keyof({ a: null, b: null }), no: t.Int, name: t.string }), {
      primaryKey: ['kind', 'no', 'name'],
    }),
    numbers: table(t.strict({ no: t.Int }), { primaryKey: 'no' }),
    literals: table(t.strict({ kind: t.keyof({ a: null, b: null }) }), { primaryKey: 'kind' }),
  };
  const engine = new Engine(tableDefinitions(tables));

  it.each([
    ['notes', 'n1', 'n1'],
    ['notes', '', undefined],
    ['pairs', ['a', 1, 'x'], 'x'],
    ['numbers', 1, undefined],
    ['literals', 'a', undefined],
  ])('is the first part that is encoded as text: %s %o', (name, key, expected) => {
    expect(textOfKey(engine.tables.get(name)!, key)).toBe(expected);
  });
});
