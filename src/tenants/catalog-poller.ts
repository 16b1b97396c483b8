import { messageOf } from '../platform/error-message.js';
import { platform } from '../platform/platform.js';
import type { Catalog } from './catalog.js';
import { WAKE_AHEAD_MS } from './resident-store.js';
import type { StoreCache } from './store-cache.js';
import type { StoresSettings } from './stores-settings.js';

/** The due stores that one poll asks for, and how many of them open at the same time. */
const DUE_MAX = 500;
const WAKING_MAX = 16;

/** Does the background work of many stores: renews their claims, wakes them up, and completes deletions. */
export class CatalogPoller {
  readonly #catalog: Catalog;
  readonly #cache: StoreCache;
  readonly #settings: StoresSettings;
  readonly #purging = new Map<string, Promise<unknown>>();
  #due: string[] = [];
  #waking = 0;
  #mayWake: boolean;
  #polling: Promise<void> | undefined;
  #cancelTimer: () => void;
  /** The message of the last error, which is not reported again. */
  #reported: string | undefined;

  constructor(catalog: Catalog, cache: StoreCache, settings: StoresSettings) {
    this.#catalog = catalog;
    this.#cache = cache;
    this.#settings = settings;
    this.#mayWake = settings.wake;
    this.#cancelTimer = platform.after(0, this, () => this.#tick());
  }

  stopWaking(): void {
    this.#mayWake = false;
  }

  async close(): Promise<void> {
    this.#cancelTimer();
    await this.#polling;
    await Promise.all(this.#purging.values());
  }

  #tick(): void {
    this.#cancelTimer = platform.after(this.#catalog.pollMs, this, () => this.#tick());
    this.#polling ??= this.#poll()
      .catch((error: unknown) => this.#report(error))
      .finally(() => (this.#polling = undefined));
  }

  async #poll(): Promise<void> {
    const cache = this.#cache;
    cache.sweep();
    const guestIn = cache.openSlots
      .filter(({ resident }) => !resident!.claim.isOwner && resident!.buildFailure === undefined)
      .map(({ name }) => name);
    const limit = this.#mayWake ? DUE_MAX : 0;
    const { releases } = this.#settings;
    if (cache.openSlots.some(({ resident }) => resident!.leavesTimers)) await releases.refresh();
    const { number: release } = releases.order;
    const request = { hasRoom: cache.hasRoom, time: this.#dueTime(), limit, guestIn, release };
    const { due, ownerless, deleted, sharedAddress } = await this.#catalog.poll(request);
    if (sharedAddress !== undefined)
      this.#settings.warn('AddressShared', { path: 'address' }, () => sharedAddressMessage(sharedAddress));
    if (deleted.length === 0) this.#reported = undefined;
    for (const slot of cache.openSlots) if (!slot.resident!.claim.isValid()) slot.reclaim();
    // The poll's result may be stale, so `reclaim` asks the catalog again whether the store is deleted.
    for (const name of [...ownerless, ...deleted]) cache.find(name)?.reclaim();
    for (const name of deleted) this.#purge(name);
    this.#due = [...due];
    while (this.#waking < WAKING_MAX && this.#mayWake && this.#due.length > 0) void this.#wakeDue();
  }

  async #wakeDue(): Promise<void> {
    this.#waking++;
    while (this.#mayWake && this.#due.length > 0) {
      const name = this.#due.shift()!;
      await this.#cache.slot(name).wake(this.#dueTime());
      await this.#cache.waitForRoom(name);
    }
    this.#waking--;
  }

  #purge(name: string): void {
    if (this.#purging.has(name)) return;
    const purged = this.#catalog.purge(name).catch((error: unknown) => this.#report(error, name));
    this.#purging.set(name, purged);
    void purged.then(() => this.#purging.delete(name));
  }

  #dueTime(): number {
    return this.#settings.clock() + WAKE_AHEAD_MS;
  }

  #report(error: unknown, name?: string): void {
    if (messageOf(error) !== this.#reported) this.#settings.report(error, name);
    this.#reported = messageOf(error);
  }
}

function sharedAddressMessage(address: string): string {
  return (
    `another process has the address ${address}, too, so neither forwards requests to the other, and both open the ` +
    'same stores. Give each process an address that leads only to it, or none'
  );
}
