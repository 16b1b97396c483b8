import { tablesIn } from '../postgres-tables.js';
import { withConnection } from './single-connection.js';
import type { LogName } from './transaction-store.js';

/** The logs of a database. */
export interface FoundLogs {
  /** The schema in which `postgresLog` looks by default, if the role may use any. */
  readonly defaultSchema: string | undefined;
  readonly logs: readonly LogName[];
  /** Schemas with memoir's tables that the role may not read. */
  readonly forbidden: readonly string[];
}

/**
 * Lists the logs of all schemas, and creates nothing. @throws (rejects) `LogRefused`
 *
 * @example
 * ```ts ignore it needs PostgreSQL
 * const { logs } = await findLogs('postgres://app@localhost/shop');
 * ```
 */
export function findLogs(connectionString: string): Promise<FoundLogs> {
  return withConnection(connectionString, async (query) => {
    const schemas = (await query(
      `select nspname, pg_table_is_visible(b.oid),
          has_schema_privilege(n.oid, 'usage') and has_table_privilege(b.oid, 'select')
            and has_table_privilege(v.oid, 'select')
        from pg_namespace n
        join pg_class b on b.relnamespace = n.oid and b.relname = 'memoir_blocks'
        join pg_class v on v.relnamespace = n.oid and v.relname = 'memoir_values' order by 1`,
    )) as readonly (readonly [schema: string, isVisible: string, mayRead: string])[];
    const forbidden = schemas.filter(([, , mayRead]) => mayRead !== 't').map(([schema]) => schema);
    const logs: LogName[] = [];
    for (const [schema] of schemas) {
      if (forbidden.includes(schema)) continue;
      const { blocks } = tablesIn(schema);
      // A loose index scan, with one lookup per log. `select distinct` would read all blocks.
      const names = await query(`with recursive logs (name) as (
          select min(log) from ${blocks}
          union all select (select min(log) from ${blocks} where log > name) from logs where name is not null)
        select name from logs where name is not null`);
      for (const [name] of names) logs.push({ schema, name: name! });
    }
    const found = schemas.find(([, isVisible]) => isVisible === 't') ?? (await query('select current_schema()'))[0]!;
    return { defaultSchema: found[0] ?? undefined, logs, forbidden };
  });
}
