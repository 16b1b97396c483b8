import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import { prefetchFor } from '../../../../src/engine/tables/row-prefetch.js';

const last = t.strict({ id: t.string, constructor: t.union([t.null, t.number]) });
const optional = t.intersection([t.strict({ id: t.string }), t.partial({ n: t.number })]);
const names = Array.from({ length: 20 }, (_, i) => `field ${i}`);
const wide = t.strict(Object.fromEntries(names.map((name) => [name, t.string])));
const branches = t.union([t.strict({ id: t.string }, 'A'), t.strict({ id: t.string, n: t.number }, 'B')]);

describe('prefetchFor', () => {
  it('tells whether a block of any length has all of its rows', () => {
    const short = { id: 'a', constructor: null };
    const long = Object.fromEntries(names.map((name) => [name, 'a']));
    const tables = [
      { codec: last, row: short },
      { codec: optional, row: short },
      { codec: branches, row: short },
      { codec: wide, row: long },
    ];
    for (const { codec, row } of tables) {
      const prefetch = prefetchFor(shapeOf(codec));
      for (let count = 0; count < 10; count++) {
        const rows = Array.from({ length: count }, () => row);
        expect(prefetch(rows, 0, count)).toBe(true);
        for (let i = 0; i < count; i++) expect(prefetch(rows.with(i, undefined!), 0, count)).toBe(false);
      }
    }
  });
});
