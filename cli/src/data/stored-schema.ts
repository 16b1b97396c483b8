import { describeSchema, storedDefinitions } from 'memoir';
import { systemTable } from 'memoir/internal';

import { parseSchema, type StoreSchema, type TableSchema } from './schema.js';
import type { StoredSchemaText } from './stored-log.js';

/** One schema for a whole log. If none fits it, because the key of a table has changed, it is the newest one. */
export function storedSchema(schemas: readonly StoredSchemaText[]): StoreSchema {
  if (schemas.length === 0) return { tables: [], events: [] };
  try {
    return withTimers(parseSchema(describeSchema(storedDefinitions(schemas))), schemas);
  } catch {
    return parseSchema(schemas.at(-1)!.schema!);
  }
}

/** Adds the table of timers if the log has it, since no definitions do. */
function withTimers(defined: StoreSchema, schemas: readonly StoredSchemaText[]): StoreSchema {
  const isTimers = (table: TableSchema): boolean => systemTable(table)?.role.owner === 'timers';
  const timers = schemas.flatMap(({ schema }) => parseSchema(schema!).tables).findLast(isTimers);
  return timers === undefined || defined.tables.some(({ name }) => name === timers.name)
    ? defined
    : { ...defined, tables: [...defined.tables, timers] };
}
