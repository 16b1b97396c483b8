import { checkNodeFor } from '../harness/node-version.js';
import type { Pairs, QueryName, Row, TableName } from './workload.js';

/** A way to keep the results of the queries up to date. */
export interface Peer {
  readonly name: string;
  /** True if it runs a query again after each write. That is slow, so it gets one round. */
  readonly runsAgain?: boolean;
  /** True if it follows only changes of issues. */
  readonly issuesOnly?: boolean;
  /** Computes the first result. */
  watch(query: QueryName): Watched | Promise<Watched>;
  /** Inserts or replaces a row, and updates the watched result. */
  write(table: TableName, row: Row): void;
}

export interface Watched {
  read(): Pairs;
  stop(): unknown;
}

/** Imports a package of this folder's package.json. Those are not installed with the project, so they have no types. */
export async function importPeer<A>(name: string): Promise<A> {
  checkNodeFor(name);
  const { load } = (await import(new URL('../../../queries/load.mjs', import.meta.url).href)) as {
    load: (name: string) => Promise<A>;
  };
  return load(name);
}
