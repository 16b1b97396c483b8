import { describe, expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { definitionOf } from '../../../../src/codecs/definitions/table.js';
import { shapeIncompatibilities } from '../../../../src/codecs/evolution/schema-resolution.js';
import { createStore, json, openStore, readSnapshot, valueCoder } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { itemOf, itemsOf, LIBRARIES, schemas, type Library } from '../../../support/codecs/schema-libraries.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { allFieldNodes, FieldNode } from '../../../../src/codecs/schema-history/field-node.js';
import type { Shape } from '../../../../src/codecs/shapes/shape.js';

const rows = [0, 1, 2, 3].map(itemOf);
const tablesOf = (library: Library) => ({ items: itemsOf(schemas[library]) });
const idsOf = (found: Iterable<{ id: string }>) => Array.from(found, ({ id }) => id.slice(-1)).join('');

function filled(library: Library) {
  const store = createStore({ tables: tablesOf(library), stateHash: true, clock: () => 0 });
  store.transact((tx) => rows.map((row) => tx.items.insert(row)));
  return store;
}

describe.each(LIBRARIES)('a table of %s', (library) => {
  it('stores a copy of each row', () => {
    const store = filled(library);
    const row = itemOf(4);
    store.transact((tx) => tx.items.put(row));
    row.at.setTime(0);
    row.data.fill(9);
    row.tags.push('later');
    row.address.city = 'Bern';
    expect([...store.now().items.scan()]).toEqual([...rows, itemOf(4)]);
  });

  it('has the shape of the io-ts table, in both directions and without loss', () => {
    const [own, other] = [library, 'ioTs' as const].map((one) => definitionOf('', tablesOf(one).items).shape);
    const pathsOf = (shape: Shape) =>
      allFieldNodes(FieldNode.ofRow(shape))
        .map(({ path }) => path)
        .sort();
    expect(shapeIncompatibilities(own!, other!)).toEqual([]);
    expect(shapeIncompatibilities(other!, own!)).toEqual([]);
    expect(pathsOf(own!)).toEqual(pathsOf(other!));
    expect(JSON.stringify(own)).not.toContain('plain');
  });

  it('keeps its indexes', () => {
    const store = filled(library);
    const { items } = store.now();
    expect(idsOf(items.scan('byRole'))).toBe('3120');
    expect(idsOf(items.scan('byTime', { lt: [new Date(1e12 - 1)] }))).toBe('32');
    expect(idsOf(items.scan('byNote'))).toBe('02');
    expect(idsOf(items.scan('byTag', { prefix: ['odd'] }))).toBe('13');
    expect(idsOf(items.scan('byScore', { prefix: ['art'] }))).toBe('13');
    expect(items.find('byBig', 2n ** 60n + 2n)).toEqual(rows[2]);
    expect(errorOf(() => store.transact((tx) => tx.items.insert({ ...itemOf(0), id: 'x' }))).index).toBe('byBig');
  });

  it('updates with a patch or a function, and removes an optional field', () => {
    const store = filled(library);
    store.transact((tx) => tx.items.update('item 0', { owner: 'bo' }));
    store.transact((tx) => tx.items.update('item 0', ({ note: _note, ...others }) => others));
    store.transact((tx) => tx.items.update('item 0', (row) => ({ ...row, count: row.count + 10 })));
    const { note: _, ...rest } = itemOf(0);
    expect(store.now().items.get('item 0')).toStrictEqual({ ...rest, owner: 'bo', count: 9 });
    expect(errorOf(() => store.transact((tx) => tx.items.update('item 0', { id: 'x' }))).code).toBe('KeyChanged');
  });

  it.each([
    ['UnknownField', 'nots', { nots: 'a' }],
    ['UnknownField', 'address.zip', { address: { city: 'York', since: null, zip: 1 } }],
    ['UnknownField', 'figure.side', { figure: { kind: 'circle', radius: 1, side: 2n } }],
    ['UnknownField', 'tree.children.0.x', { tree: { label: '', children: [{ label: '', children: [], x: 1 }] } }],
    ['UnknownField', '__proto__', JSON.parse('{"__proto__": {"a": 1}}') as object],
    ['RowInvalid', 'count', { count: 1.5 }],
    ['RowInvalid', 'role', { role: 'root' }],
    ['RowInvalid', 'at', { at: new Date(NaN) }],
    ['RowInvalid', 'tags.1', { tags: ['a', 2] }],
    ['RowInvalid', 'address.city', { address: { city: '\ud800', since: null } }],
  ])('refuses with %s at %s, in an insert and in an update', (code, path, fields) => {
    const store = filled(library);
    const expected = { code, table: 'items', path };
    expect(errorOf(() => store.transact((tx) => tx.items.insert({ ...itemOf(9), ...fields })))).toMatchObject(expected);
    expect(errorOf(() => store.transact((tx) => tx.items.update('item 0', fields as never)))).toMatchObject(expected);
  });

  it('checks the condition of a brand', () => {
    expect(errorOf(() => filled(library).transact((tx) => tx.items.put({ ...itemOf(9), id: '' }))).path).toBe('id');
  });

  it('refuses a row that contains itself', () => {
    const tree = { label: 'loop', children: [] as unknown[] };
    tree.children.push(tree);
    const error = errorOf(() => filled(library).transact((tx) => tx.items.put({ ...itemOf(9), tree } as never)));
    expect(error).toMatchObject({ code: 'RowInvalid', message: expect.stringContaining('cyclic') });
  });

  it('has the state hash of the io-ts table', () => {
    expect(filled(library).stateHash()).toEqual(filled('ioTs').stateHash());
  });

  describe.each([json, avro])('with the codec $name', (codec) => {
    it('encodes values in as many bytes as io-ts', () => {
      const [own, other] = [library, 'ioTs' as const].map((one) =>
        valueCoder(schemas[one] as typeof schemas.ioTs, codec),
      );
      for (const row of rows) {
        expect(own!.decode(own!.encode(row as never))).toEqual(row);
        expect(own!.encode(row as never)).toHaveLength(other!.encode(row as never).length);
      }
    });

    it.each(LIBRARIES)('hands its log and its snapshots to %s, and takes them back', async (next) => {
      const medium = new MemoryMedium();
      for (const [i, one] of [library, next, library].entries()) {
        await using store = await openStore({ tables: tablesOf(one), log: medium.plan(), codec, stateHash: true });
        expect([...store.now().items.scan()]).toEqual(rows.slice(0, i));
        await store.transact((tx) => tx.items.insert(rows[i]!));
        const snapshot = await readSnapshot(await store.snapshot().toBytes(), { codec });
        const copy = createStore({ tables: tablesOf(next), snapshot, codec, stateHash: true });
        expect([...copy.now().items.scan()]).toEqual(rows.slice(0, i + 1));
        expect(copy.stateHash()).toEqual(store.stateHash());
      }
    });
  });
});
