import type { LogPlan } from 'memoir';
import { loadReleases, type ListedRelease } from 'memoir/internal';
import type { StoreLogs } from 'memoir/stores';

import type { Folder } from '../data/folder.js';
import type { SetPart } from '../data/stored-log.js';
import type { PostgresLog } from '../postgres/postgres-log.js';

/** The stores of a root folder, or of one `postgresLogs`. */
export interface StoreSet {
  /** The set's name in messages, without any password. */
  readonly label: string;
  readonly logs: StoreLogs;
  /** Changes nothing, and takes no lock. */
  find(name: string, ofSet: SetPart): Promise<Folder | PostgresLog | undefined>;
}

type Catalog = Awaited<ReturnType<StoreLogs['read']>>;

/** Reads all stores of a set. It changes nothing, takes no lock, and has one pool of connections. */
export class SetReader {
  readonly #catalog: Catalog;

  private constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  static async open({ logs }: StoreSet): Promise<SetReader> {
    return new SetReader(await logs.read());
  }

  /** Oldest first; none if only memoir 0.4 has used the set. */
  releases(): Promise<readonly ListedRelease[]> {
    return loadReleases(this.#catalog.releases);
  }

  /** The names of the stores, in code point order. */
  names(): AsyncIterable<string> {
    return this.#catalog.list('');
  }

  /** Leaves out the stores that are deleted meanwhile. */
  async *stores(): AsyncGenerator<{ readonly name: string; readonly log: LogPlan }> {
    for await (const name of this.names()) {
      const found = await this.#catalog.find(name);
      if (found !== undefined) yield { name, log: found.log };
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#catalog.close();
  }
}
