import type { StoreLogs } from 'memoir/stores';

import type { Folder } from '../data/folder.js';
import type { PostgresLog } from '../postgres/postgres-log.js';

/** The stores of a root folder, or of one `postgresLogs`. */
export interface StoreSet {
  /** What messages call it. It has no password. */
  readonly label: string;
  /** In the order of their code points. */
  names(): Promise<readonly string[]>;
  find(name: string): Promise<Folder | PostgresLog | undefined>;
  /** For a command that writes. The other methods change nothing, and take no lock. */
  toWrite(): Promise<StoreLogs>;
}
