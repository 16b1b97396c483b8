// Finds the types of the values in a column of plain data, of which the schema says nothing.
import { compilePath } from 'memoir/internal';

import type { Row, TableSchema } from '../../data/schema.js';
import type { Table, Value, ValueType } from '../statement.js';
import type { Execution } from './execution.js';
import { fromStored } from './values.js';

/** Steps that reading one value counts for. */
const STEPS_PER_VALUE = 0.1;

type View = Readonly<Record<string, { scan(): Iterable<Row> }>>;

/** A table that reads all its rows, once for each path that it is asked about. */
export function withStoredTypes(table: TableSchema, { view, budget }: Execution): Table {
  const known = new Map<string, readonly ValueType[]>();
  const typesAt: Table['typesAt'] = (path, place) => {
    const id = JSON.stringify(path);
    const cached = known.get(id);
    if (cached !== undefined) return cached;
    const read = compilePath(path);
    const types = new Set<ValueType>();
    for (const row of (view as View)[table.name]!.scan()) {
      budget.spend(STEPS_PER_VALUE, place);
      const value = fromStored(read(row));
      if (value !== null) types.add(typeOfValue(value));
    }
    known.set(id, [...types]);
    return [...types];
  };
  return { ...table, typesAt };
}

function typeOfValue(value: NonNullable<Value>): ValueType {
  if (typeof value === 'string') return 'text';
  if (value instanceof Date) return 'date';
  if (value instanceof Uint8Array) return 'bytes';
  return typeof value as 'boolean' | 'number' | 'bigint' | 'object';
}
