import { EXIT, Failure } from '../failure.js';
import { printable } from '../output/terminal.js';
import { publicUrl } from '../postgres/connection-url.js';
import { needingPg, PostgresLog, type PostgresLogOptions } from '../postgres/postgres-log.js';
import type { StoreSet } from './store-set.js';

/** `--log` is the option `name` of `postgresLogs`. */
export async function storesInPostgres(url: string, options: PostgresLogOptions): Promise<StoreSet> {
  const database = publicUrl(url);
  const { readCatalog, LogMaintenance } = await needingPg(import('memoir/internal/postgres'));
  const catalog = await readCatalog(url, options.schema);
  if (catalog === undefined)
    throw new Failure(EXIT.unreadable, `${database} has no stores in this schema: check the URL and --schema`);
  const { schema } = catalog;
  const { log: fleet = 'stores', control } = options;
  const fleets = await catalog.fleets();
  if (fleets.length > 0 && !fleets.includes(fleet)) {
    const message = `--log must be the name that the program passes to postgresLogs: ${fleets.join(', ')}`;
    throw new Failure(EXIT.usage, printable(message));
  }
  const address = { connectionString: url, schema };
  const { postgresLogs } = await import('memoir/stores/postgres');
  return {
    label: database,
    logs: postgresLogs({ ...address, name: fleet }),
    async find(store, ofSet) {
      const log = await catalog.logOf(fleet, store);
      if (log === undefined) return undefined;
      const { name, exists } = log;
      const found = { defaultSchema: schema, logs: exists ? [{ schema, name }] : [], forbidden: [] };
      return new PostgresLog(new LogMaintenance({ ...address, name }), found, control, { store, ofSet });
    },
  };
}
