import * as fc from 'fast-check';

import { forms, type IndexForm, type Row, type TableName } from './schema.js';
import { partOf, patchOf, prefixOf, rowOf } from './values.js';

type Parts = readonly (string | number | boolean | null)[];

export interface AnyRange {
  readonly prefix?: Parts;
  readonly startsWith?: Parts;
  readonly gt?: Parts;
  readonly gte?: Parts;
  readonly lt?: Parts;
  readonly lte?: Parts;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** A read of a view or a transaction. `first` returns the first row of a key, `last` the last row of a range. */
export type Query = { readonly table: TableName; readonly index: string } & (
  | { readonly method: 'find' | 'first' | 'longestPrefix'; readonly key: Parts }
  | { readonly method: 'scan' | 'count' | 'last'; readonly range: AnyRange }
);

/** Reads some rows from one of the open iterators, the one with index `nth` modulo their number. */
interface IteratorStep {
  readonly do: 'next';
  readonly nth: number;
  readonly rows: number;
}

/** A statement of a transaction. An update also removes the fields in `without`. */
export type Statement =
  | { readonly do: 'insert' | 'put'; readonly table: TableName; readonly row: Row }
  | {
      readonly do: 'update';
      readonly table: TableName;
      readonly key: Parts;
      readonly patch: Partial<Row>;
      readonly without: readonly string[];
    }
  | { readonly do: 'delete'; readonly table: TableName; readonly key: Parts }
  | { readonly do: 'deleteRange'; readonly table: TableName; readonly index: string; readonly range: AnyRange }
  | { readonly do: 'read' | 'openIterator'; readonly query: Query }
  | IteratorStep;

/** The state to read: one of the open views, the state `nth` batches ago, or the current one. */
interface StateChoice {
  readonly of: 'openView' | 'past' | 'now';
  readonly nth: number;
}

export type Step =
  | { readonly do: 'transact'; readonly statements: readonly Statement[]; readonly end: 'commit' | 'abort' | 'dry run' }
  | { readonly do: 'openView'; readonly how: 'now' | 'asOf' }
  | { readonly do: 'closeView'; readonly nth: number }
  | ({ readonly do: 'read'; readonly query: Query } & StateChoice)
  | ({ readonly do: 'dump' } & StateChoice)
  | { readonly do: 'openIterator'; readonly query: Query }
  | IteratorStep
  | { readonly do: 'diff'; readonly from: number; readonly to: number }
  | { readonly do: 'history'; readonly table: TableName; readonly key: Parts };

/** The steps of a test. `keep` is the number of batches that the store retains. */
export interface History {
  readonly keep: number;
  readonly steps: readonly Step[];
}

const tableName = fc.constantFrom<TableName[]>('stock', 'own');
const small = fc.nat(7);

const keyOf = (table: TableName, form: IndexForm, width = form.parts.length): fc.Arbitrary<Parts> =>
  fc.tuple(...form.parts.slice(0, width).map((part) => partOf(table, part)));

const prefixKeyOf = (table: TableName, form: IndexForm, width: number): fc.Arbitrary<Parts> =>
  fc
    .tuple(keyOf(table, form, width - 1), prefixOf(table, form.parts[width - 1]!))
    .map(([parts, last]) => [...parts, last]);

/** Rarely has options, so that most scans return all rows in forward order. */
const direction = fc.oneof(
  { weight: 3, arbitrary: fc.constant({}) },
  fc.record({ reverse: fc.boolean(), limit: fc.nat(4) }, { requiredKeys: [] }),
);

/** Bounds that the index supports in both stores. */
function boundsOf(table: TableName, form: IndexForm): fc.Arbitrary<AnyRange> {
  const widths = form.any ? form.parts.map((_, i) => i + 1) : [];
  const some = (name: string, choices: readonly number[], make: (width: number) => fc.Arbitrary<Parts>) =>
    choices.map((width) => make(width).map((parts) => ({ [name]: parts })));
  const key = (width: number) => keyOf(table, form, width);
  const stringPrefix = (width: number) => prefixKeyOf(table, form, width);
  const prefixWidths = form.any ? widths.filter((width) => isText(form, width)) : form.cut;
  if (!form.any) {
    return fc.oneof(
      fc.constant({}),
      ...some('prefix', form.exact, key),
      ...some('startsWith', prefixWidths, stringPrefix),
      ...some('gte', form.from, key),
    );
  }
  const unbounded = fc.constant<AnyRange>({});
  const low = fc.oneof(unbounded, ...some('gt', [0, ...widths], key), ...some('gte', widths, key));
  const high = fc.oneof(unbounded, ...some('lt', widths, key), ...some('lte', [0, ...widths], key));
  const prefix = fc.oneof(
    { weight: 3, arbitrary: unbounded },
    ...some('prefix', [0, ...widths], key),
    ...some('startsWith', prefixWidths, stringPrefix),
  );
  return fc.tuple(low, high, prefix).map(([a, b, c]) => ({ ...a, ...b, ...c }));
}

const NOT_TEXT = new Set(['rank', 'due', 'score', 'done', 'flag']);
const isText = (form: IndexForm, width: number): boolean => !NOT_TEXT.has(form.parts[width - 1]!);

/** A range that the index supports in both stores, to be read or deleted. */
const rangeOf = (table: TableName, form: IndexForm): fc.Arbitrary<AnyRange> =>
  fc.tuple(boundsOf(table, form), direction).map(([bounds, rest]) => ({ ...bounds, ...rest }));

function queryOf(table: TableName, form: IndexForm): fc.Arbitrary<Query> {
  const to = { table: fc.constant(table), index: fc.constant(form.name) };
  const range = rangeOf(table, form);
  const ranges = fc.record({ method: fc.constantFrom('scan' as const, 'scan', 'count', 'last'), ...to, range });
  const key = keyOf(table, form);
  const queries = [ranges, ranges] as fc.Arbitrary<Query>[];
  if (form.unique) queries.push(fc.record({ method: fc.constant('find' as const), ...to, key }));
  if (form.longest) queries.push(fc.record({ method: fc.constant('longestPrefix' as const), ...to, key }));
  if (form.exact.includes(form.parts.length))
    queries.push(fc.record({ method: fc.constant('first' as const), ...to, key }));
  return fc.oneof(...queries);
}

const some = <A>(of: (table: TableName, form: IndexForm) => fc.Arbitrary<A>): fc.Arbitrary<A> =>
  fc.oneof(...(['stock', 'own'] as const).flatMap((table) => forms[table].map((form) => of(table, form))));

const query = some(queryOf);
/** A scan of a complete index. */
const fullScan: fc.Arbitrary<Query> = fc
  .constantFrom(...(['stock', 'own'] as const).flatMap((table) => forms[table].map((form) => ({ table, form }))))
  .map(({ table, form }) => ({
    method: 'scan',
    table,
    index: form.name,
    range: {},
  }));

const iteratorStep = fc.record({ do: fc.constant('next' as const), nth: small, rows: fc.nat(3) });
const primary = (table: TableName) => keyOf(table, forms[table][0]!);

const put = tableName.chain((table) =>
  fc.record({ do: fc.constant('put' as const), table: fc.constant(table), row: rowOf(table) }),
);
const write = tableName.chain((table) => {
  const name = fc.constant(table);
  return fc.oneof(
    { weight: 3, arbitrary: fc.record({ do: fc.constant('insert' as const), table: name, row: rowOf(table) }) },
    { weight: 4, arbitrary: fc.record({ do: fc.constant('put' as const), table: name, row: rowOf(table) }) },
    {
      weight: 5,
      arbitrary: fc
        .tuple(primary(table), patchOf(table))
        .map(([key, patch]) => ({ do: 'update' as const, table, key, ...patch })),
    },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('delete' as const), table: name, key: primary(table) }) },
  );
});
const deleteRange = some((table, form) =>
  rangeOf(table, form).map((range) => ({ do: 'deleteRange' as const, table, index: form.name, range })),
);

const statement: fc.Arbitrary<Statement> = fc.oneof(
  { weight: 12, arbitrary: write },
  { weight: 1, arbitrary: deleteRange },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('read' as const), query }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('openIterator' as const), query: fullScan }) },
  { weight: 2, arbitrary: iteratorStep },
);

const at = { of: fc.constantFrom('openView' as const, 'past' as const, 'now' as const), nth: small };
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant('transact' as const),
      statements: fc.array(statement, { maxLength: 8, size: 'max' }),
      end: fc.constantFrom('commit' as const, 'commit', 'commit', 'commit', 'abort', 'dry run'),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('openView' as const), how: fc.constantFrom('now', 'asOf') }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('closeView' as const), nth: small }) },
  { weight: 6, arbitrary: fc.record({ do: fc.constant('read' as const), query, ...at }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('dump' as const), ...at }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('openIterator' as const), query: fullScan }) },
  { weight: 2, arbitrary: iteratorStep },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('diff' as const), from: small, to: small }) },
  {
    weight: 1,
    arbitrary: tableName.chain((table) => primary(table).map((key) => ({ do: 'history' as const, table, key }))),
  },
);

/** Inserts the initial rows. */
const firstStep: fc.Arbitrary<Step> = fc.record({
  do: fc.constant('transact'),
  statements: fc.array(put, { maxLength: 20, size: 'max' }),
  end: fc.constant('commit'),
});

export const history: fc.Arbitrary<History> = fc.record({
  keep: fc.constantFrom(100_000, 5, 0),
  steps: fc.tuple(firstStep, fc.array(step, { maxLength: 40, size: 'max' })).map(([first, rest]) => [first, ...rest]),
});
