// A set of stores in a folder, with the processes that open it.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import type { Store } from '../../harness/store-types.js';
import type { Setup } from '../site.js';
import { programOptions, type Program } from './programs.js';
import { deliveryOf, isLock, logOptions, storeOptions } from './twin.js';

export interface Process extends AsyncDisposable {
  use<A>(name: string, work: (store: Store) => A, options?: { create: boolean }): Promise<Awaited<A>>;
  close(): Promise<void>;
}

export class TenantSet {
  /** What the effect has got, after the name of the tenant. */
  readonly #delivered = new Set<string>();

  constructor(
    readonly dir: string,
    readonly setup: Setup,
  ) {}

  async start(program: Program, how: { readOnly?: true; wake?: false } = {}): Promise<Process> {
    const logs = fileLogs({ dir: this.dir, ...logOptions(this.setup) });
    // The life says when a tenant wakes up, so that it can be repeated.
    const poll = () => Promise.resolve({ due: [], ownerless: [], deleted: [] });
    const options = {
      ...programOptions(program, (event, { store }) => void this.#delivered.add(`${store}/${deliveryOf(event)}`)),
      ...storeOptions(this.setup),
      ...how,
      logs: { ...logs, open: async () => Object.assign(await logs.open(), { poll }) },
      onError() {},
    };
    return (await openStores(options as never)) as unknown as Process;
  }

  deliveredIn(name: string): string[] {
    return [...this.#delivered].filter((one) => one.startsWith(`${name}/`)).map((one) => one.slice(name.length + 1));
  }

  /**
   * Returns a function that lists the files which have changed since. Locks have heartbeats, and do not count.
   *
   * @param open the tenants to leave out, since the program writes their indexes in the background
   */
  watchFiles(open: readonly string[]): () => string[] {
    const before = this.#files(open);
    return () => {
      const after = this.#files(open);
      return Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path]);
    };
  }

  #files(open: readonly string[]): Record<string, string> {
    const entries = readdirSync(this.dir, { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => entry.isFile() && !open.includes(basename(entry.parentPath)));
    const paths = files.map(({ parentPath, name }) => join(parentPath, name));
    return Object.fromEntries(
      paths.filter((path) => !isLock(path)).map((path) => [path, readFileSync(path, 'latin1')]),
    );
  }
}
