import { setTimeout } from 'node:timers/promises';

import type { StoreLogs } from 'memoir/stores';

import { locateStores, missingStore, type DataOptions } from '../data/locate.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { storeAt } from './root-folder.js';
import type { StoreSet } from './store-set.js';

type Catalog = Awaited<ReturnType<StoreLogs['open']>>;

const NO_WORK = { hasRoom: false, time: 0, limit: 0, guestIn: [] };

/**
 * Call before a command writes. If the log is one of many stores, the command claims it as a program does: its data are
 * not removed meanwhile, and it is due afterwards, also if the command is killed.
 */
export async function claimStore(data: string, options: DataOptions): Promise<AsyncDisposable | undefined> {
  const place = options.store === undefined ? storeAt(data) : { root: data, name: options.store };
  if (place === undefined) return undefined;
  const stores = await locateStores(place.root, options);
  const catalog = await openCatalog(stores);
  try {
    const claim = await catalog.claim(place.name, 'never');
    if (claim === undefined || 'address' in claim) throw missingStore(stores, place.name);
    const ended = new AbortController();
    const renewing = renewClaims(catalog, ended.signal);
    return {
      async [Symbol.asyncDispose]() {
        ended.abort();
        await renewing;
        try {
          await claim.release(0);
        } finally {
          await catalog.close();
        }
      },
    };
  } catch (error) {
    await catalog.close();
    throw error;
  }
}

export async function openCatalog(stores: StoreSet): Promise<Catalog> {
  try {
    return await stores.logs.open();
  } catch (error) {
    if (!isMemoirError(error) || error.code !== 'LogLocked') throw error;
    throw new Failure(EXIT.locked, `a program has the stores in ${stores.label} open: stop it, and repeat the command`);
  }
}

/** Waits until no program has the old store open. If the command is interrupted, a program completes the work. */
export async function finishReplacing(terminal: Terminal, catalog: Catalog, name: string): Promise<void> {
  while (!(await catalog.purge(name))) {
    terminal.progress('waiting for the programs to close the old store');
    // This ends the leases of programs that have died.
    await catalog.poll(NO_WORK);
    await setTimeout(catalog.pollMs);
  }
}

/** A renewal may fail: the log keeps the data right, and `release` still makes the store due. */
async function renewClaims(catalog: Catalog, signal: AbortSignal): Promise<void> {
  while (await setTimeout(catalog.pollMs, true, { signal }).catch(() => false))
    await catalog.poll(NO_WORK).catch(() => undefined);
}
