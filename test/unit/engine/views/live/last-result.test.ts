import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { equalPlain } from '../../../../../src/entries/internal.js';
import { expectNoErrors, onError, resultsOf } from '../../../../support/assertions/live-results.js';

const items = table(t.strict({ id: t.string, n: t.number, tags: t.array(t.string) }), { primaryKey: 'id' });

afterEach(expectNoErrors);

interface Node {
  readonly id: string;
  parent?: Node;
  readonly children: Node[];
}

describe('the last result of a live query', () => {
  function open() {
    const store = createStore({ tables: { items }, onError });
    const put = (id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n, tags: [] }));
    put('a');
    put('b');
    return { store, put };
  }

  /** Each subscriber changes the result for a and b into the one for b alone. */
  it.each<[string, (ids: string[]) => unknown, (result: never) => unknown]>([
    ['an array', (ids) => ids, (ids: string[]) => ids.shift()],
    ['an object', (ids) => ({ first: ids[0] }), (result: object) => Object.assign(result, { first: 'b' })],
    ['a nested object', (ids) => [{ of: { ids } }], ([{ of }]: [{ of: { ids: string[] } }]) => of.ids.shift()],
    ['a Set', (ids) => new Set(ids), (ids: Set<string>) => ids.delete('a')],
    ['a Map', (ids) => new Map([['ids', ids]]), (map: Map<string, string[]>) => map.get('ids')!.shift()],
    ['a Date', (ids) => new Date(ids.length), (at: Date) => at.setTime(1)],
    ['bytes', (ids) => Uint8Array.of(ids.length), (data: Uint8Array) => data.fill(1)],
  ])('does not change with the result that a subscriber got: %s', (_, resultOf, change) => {
    const { store, put } = open();
    const offsets: number[] = [];
    for (const options of [{}, { equal: (a: unknown, b: unknown) => equalPlain(a, b) }]) {
      store
        .live((db) => resultOf(Array.from(db.items.scan(), ({ id }) => id)), { ...options, stamped: true })
        .subscribe(({ offset, value }) => (offsets.push(offset), change(value as never)));
    }
    put('a', 1);
    store.transact((tx) => tx.items.delete('a'));
    expect(offsets).toEqual([2, 2, 4, 4]);
  });

  it('does not change with a list of rows, or a copy of a row', () => {
    const { store } = open();
    const lengths: number[] = [];
    store.live((db) => [...db.items.scan()]).subscribe((rows) => (lengths.push(rows.length), rows.shift()));
    const seen: number[] = [];
    store.live((db) => ({ ...db.items.getOrThrow('b') })).subscribe((row) => seen.push(row.n++));
    store.transact((tx) => [tx.items.delete('a'), tx.items.update('b', { n: 1 })]);
    expect([lengths, seen]).toEqual([
      [2, 1],
      [0, 1],
    ]);
  });

  it('keeps the identity of unchanged objects for `equal`', () => {
    const { store } = open();
    const results = resultsOf(store.live((db) => db.items.get('a')?.tags, { equal: Object.is }));
    store.transact((tx) => tx.items.update('a', { n: 1 }));
    expect(results).toHaveLength(1);
  });

  it.each([
    ['a tree with links to its root', (nodes: Node[]) => nodes[0]!],
    ['a chain that is deeper than the stack', (nodes: Node[]) => nodes.at(-1)!],
  ])('is compared with the next result, even if it is %s', (_, parentOf) => {
    const { store, put } = open();
    let emitted = 0;
    const tree = store.live((db) => {
      const nodes: Node[] = [{ id: 'root', children: [] }];
      for (const id of [...Array.from({ length: 15_000 }, String), ...Array.from(db.items.scan(), (row) => row.id)]) {
        const parent = parentOf(nodes);
        nodes.push({ id, parent, children: [] });
        parent.children.push(nodes.at(-1)!);
      }
      return nodes[0]!;
    });
    tree.subscribe({ next: () => emitted++, error: onError });
    put('a', 1);
    expect(emitted).toBe(1);
    put('c');
    expect(emitted).toBe(2);
  });
});
