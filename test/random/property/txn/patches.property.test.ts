import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, date, MemoirError, table } from '../../../../src/entries/index.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const optional = { text: t.string, when: date, toString: t.string, 'a "b"': t.boolean };
const required = { id: t.string, n: t.number, list: t.array(t.string), inner: t.strict({ n: t.Int }) };
const items = table(t.intersection([t.strict(required), t.exact(t.partial(optional))]), { primaryKey: 'id' });

const valid = {
  id: ['a'],
  n: [0, -0, 1.5, NaN],
  list: [[], ['x']],
  inner: [{ n: 2 }],
  text: ['', 'x', undefined],
  when: [new Date(1), undefined],
  toString: ['x', undefined],
  'a "b"': [true, undefined],
};
const validField = fc.constantFrom(...Object.entries(valid).flatMap(([name, all]) => all.map((one) => [name, one])));
const anyField = fc.tuple(
  fc.constantFrom(...Object.keys(valid), 'other', '__proto__', 'constructor', '0'),
  fc.constantFrom(undefined, null, 'b', '\ud800', 1, ['\ud800'], { n: 0.5 }, new Date(NaN)),
);
const patches = fc.array(fc.oneof({ arbitrary: validField, weight: 6 }, { arbitrary: anyField, weight: 1 }), {
  maxLength: 5,
});

const CLEARS = olderRules({ undefinedInPatch: 'clear' });

function storeWithRow(options = {}) {
  const store = createStore({ tables: { items }, ...options });
  store.transact((tx) => tx.items.insert({ id: 'a', n: 1, list: [], inner: { n: 1 } } as never));
  return store;
}

/** The fields of the updated row in their order, or the error. */
function update(store: ReturnType<typeof storeWithRow>, change: unknown) {
  try {
    return Object.entries(store.transact((tx) => tx.items.update('a', change as never)).result);
  } catch (error) {
    if (!(error instanceof MemoirError)) throw error;
    return [error.code, error.message];
  }
}

describe('an update with a patch', () => {
  it.each([
    ['but refuses undefined for a field that the row has', {}],
    ['also for undefined in an entry of 0.12', CLEARS],
  ])('has the result or the error of a function that spreads the row and the patch, %s', async (_, rules) => {
    await fc.assert(
      fc.property(fc.array(patches, { maxLength: 8 }), (all) => {
        const [patched, spread] = [storeWithRow(rules), storeWithRow(rules)];
        for (const fields of all) {
          const patch = Object.fromEntries(fields as [string, unknown][]);
          const before = patched.now().items.get('a')!;
          const clears = Object.keys(patch).some((name) => patch[name] === undefined && Object.hasOwn(before, name));
          const isRefused = rules !== CLEARS && clears;
          const given = Object.entries(patch).filter(([, value]) => rules === CLEARS || value !== undefined);
          expect(update(patched, patch)).toEqual(
            isRefused
              ? ['RowInvalid', expect.stringContaining('has undefined for')]
              : update(spread, (row: object) => ({ ...row, ...Object.fromEntries(given) })),
          );
        }
      }),
    );
  });

  // Only an old entry in production mode accepts a getter.
  it.each([
    ['once for undefined and once to store it', olderRules({ version: 2, mode: 'production' }), 2],
    ['once in an entry of 0.12', olderRules({ undefinedInPatch: 'clear', mode: 'production' }), 1],
  ])('writes only own, enumerable fields, and reads each %s', (_, rules, times) => {
    let reads = 0;
    const patch = Object.create(
      { __proto__: null, hasOwnProperty: 0, text: 'inherited' },
      {
        n: { enumerable: true, get: () => ++reads + 1 },
        list: { value: ['hidden'] },
      },
    ) as unknown;
    expect(update(storeWithRow(rules), patch)).toEqual(
      Object.entries({ id: 'a', n: times + 1, list: [], inner: { n: 1 } }),
    );
    expect(reads).toBe(times);
  });
});
