import { withConnection } from '../../storage/postgres/maintenance/single-connection.js';
import type { Row } from '../../storage/postgres/postgres-client.js';
import { catalogTablesIn } from './catalog-tables.js';

/** The catalog of stores in a schema, for a tool that may only read. */
export interface CatalogReader {
  readonly schema: string;
  /** The values of the option `name` that have stores. */
  fleets(): Promise<readonly string[]>;
  /** The log of a store, which exists once the store has been opened. */
  logOf(fleet: string, name: string): Promise<{ readonly name: string; readonly exists: boolean } | undefined>;
}

/**
 * Finds the catalog in a schema, or by the `search_path`, and creates nothing.
 *
 * @example
 * ```ts ignore it needs PostgreSQL
 * const catalog = await readCatalog('postgres://app@localhost/shop', 'public');
 * ```
 */
export async function readCatalog(url: string, givenSchema: string | undefined): Promise<CatalogReader | undefined> {
  const read = (text: string, ...values: unknown[]) => withConnection(url, (query) => query(text, values));
  const firstColumn = (rows: readonly Row[]) => rows.map(([value]) => value!);
  const findSchema = `select nspname from pg_class c join pg_namespace n on n.oid = relnamespace
    where relname = 'memoir_stores' and coalesce(nspname = $1, pg_table_is_visible(c.oid))`;
  const [schema] = firstColumn(await read(findSchema, givenSchema));
  if (schema === undefined) return undefined;
  const { stores, blocks } = catalogTablesIn(schema);
  return {
    schema,
    fleets: () => read(`select distinct fleet from ${stores} order by 1`).then(firstColumn),
    async logOf(fleet, name) {
      const text = `select log, exists (select from ${blocks} where log = s.log) 
        from ${stores} s where fleet = $1 and name = $2 and not is_deleted`;
      const [row] = await read(text, fleet, name);
      return row && { name: row[0]!, exists: row[1] === 't' };
    },
  };
}
