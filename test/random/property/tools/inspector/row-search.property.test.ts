/**
 * Reads a table as the page does, filtered and sorted, in answers that end at any time, and compares the rows with
 * those of plain array methods.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { findRows, type Search } from '../../../../../src/tools/inspector/answers/row-search.js';
import { sortedRows } from '../../../../../src/tools/inspector/answers/sorted-rows.js';
import { readAt, tableIn, type Moment, type Row, type Source } from '../../../../../src/tools/inspector/source.js';
import { runs } from '../../../../support/setup/runs.js';

const Item = t.strict({ id: t.Int, group: t.Int, word: t.union([t.string, t.null]) });
const items = table(Item, { primaryKey: 'id', indexes: { byGroup: ['group'] } });
const store = createStore({ tables: { items } });
store.transact((tx) => {
  for (let id = 0; id < 3000; id++)
    tx.items.insert({ id, group: (id * 7) % 11, word: id % 5 === 0 ? null : `w${(id * 37) % 101}` });
});
const all = [...store.now().items.scan()];

const input = fc.record({
  rest: fc.integer({ min: 1, max: 40 }),
  limit: fc.integer({ min: 1, max: 900 }),
  reverse: fc.boolean(),
  stops: fc.iterator(fc.boolean(), { minLength: Infinity }),
});

/** A search that may be interrupted wherever it asks. */
const workOf = (stops: Iterator<boolean>) => ({ goOn: async () => Promise.resolve(stops.next().value !== true) });

const byKey = (sign: number, keyOf: (row: Row) => number | string) => (a: Row, b: Row) =>
  keyOf(a) < keyOf(b) ? -sign : keyOf(a) > keyOf(b) ? sign : sign * (Number(a['id']) - Number(b['id']));

it('rows that are found in parts are those of a single search', async () => {
  await fc.assert(
    fc.property(input, async ({ rest, limit, reverse, stops }) => {
      const condition = ({ id }: Row) => Number(id) % rest === 0;
      const found = await readAt(store as unknown as Source, store.head, async (moment) => {
        const rows: Row[] = [];
        const search: Search = { index: 'byGroup', reverse, condition, limit, after: undefined };
        let after: string | undefined;
        do {
          const part = await findRows(moment, tableIn(moment, 'items'), { ...search, after }, workOf(stops));
          expect(part.rows.length).toBeLessThanOrEqual(limit);
          rows.push(...part.rows.map(({ row }) => row));
          after = part.next;
        } while (after !== undefined);
        return rows;
      });
      expect(found).toEqual(all.filter(condition).sort(byKey(reverse ? -1 : 1, ({ group }) => Number(group))));
    }),
    { numRuns: runs(100) },
  );
});

it('rows that are sorted in parts, and merged by their positions, are in order', async () => {
  await fc.assert(
    fc.property(input, async ({ rest, limit, reverse, stops }) => {
      const condition = ({ id }: Row) => Number(id) % rest === 0;
      const sign = reverse ? -1 : 1;
      const pageAfter = async (moment: Moment, beyond: string | undefined) => {
        let page: { readonly row: Row; readonly position?: string }[] = [];
        let after: string | undefined;
        do {
          const search = { index: '', reverse, condition, limit, after, sort: 'word', beyond };
          const part = await sortedRows(moment, tableIn(moment, 'items'), search, workOf(stops));
          page = [...page, ...part.rows].sort((a, b) => (a.position! < b.position! ? -sign : sign)).slice(0, limit);
          after = part.next;
        } while (after !== undefined);
        return page;
      };
      const found = await readAt(store as unknown as Source, store.head, async (moment) => {
        const first = await pageAfter(moment, undefined);
        return [...first, ...(await pageAfter(moment, first.at(-1)?.position))].map(({ row }) => row);
      });
      const expected = all.filter(condition).sort(byKey(sign, ({ word }) => (word as string | null) ?? ''));
      expect(found).toEqual(expected.slice(0, 2 * limit));
    }),
    { numRuns: runs(50) },
  );
});
