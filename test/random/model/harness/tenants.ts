import { join } from 'node:path';

import { vi } from 'vitest';

import { fileLogs, openStores, type StoreHold, type Stores } from '../../../../src/entries/stores.js';
import { CatalogPoller } from '../../../../src/tenants/catalog-poller.js';
import { HOSTING, type Hosting } from '../../../../src/tenants/hosting.js';
import { ResidentStore } from '../../../../src/tenants/resident-store.js';
import { until } from './outcome.js';
import type { Store } from './store-types.js';
import type { Timers } from './timers.js';

/** What tenants need of the `World`. */
interface Context {
  readonly timers: Timers;
  options(): object;
  logOptions(): object;
  newDir(): string;
}

const NAME = 'tenant';

/** The store of a program as one of `openStores`. A neighbour takes all the room, so only a hold keeps it open. */
export class Tenants {
  /** Whether `release` leaves the stores running, so that this one is evicted. */
  keepsRunning = false;
  readonly #world: Context;
  #root: string | undefined;
  #running: { readonly stores: Stores<Store>; readonly neighbour: StoreHold<Store> } | undefined;
  #hold: StoreHold<Store> | undefined;

  constructor(world: Context) {
    this.#world = world;
  }

  get dir(): string {
    return join(this.#root!, 'stores', NAME);
  }

  get neighbour(): Store {
    return this.#running!.neighbour.store;
  }

  /** The store if it is open. Looking does not count as a use. */
  get #resident(): Store | undefined {
    const hosting = Reflect.get(this.#running!.stores, HOSTING) as Hosting;
    return new Map(hosting.openStores()).get(NAME) as Store | undefined;
  }

  async hold(): Promise<Store> {
    this.#hold = await (await this.#start()).hold(NAME, { create: true });
    return this.#hold.store;
  }

  async release(): Promise<void> {
    this.#hold!.release();
    await (this.keepsRunning ? this.evicted() : this.stop());
  }

  /**
   * Waits until the store has opened by itself. Its alarms have not gone off yet.
   *
   * @param onOpened runs before the store can close, which it does immediately if its opening has done all the work
   */
  async woken(onOpened: (store: Store) => Promise<void>): Promise<Store> {
    await this.#start();
    const open = ResidentStore.open.bind(ResidentStore);
    let woken: ResidentStore | undefined;
    using _ = vi.spyOn(ResidentStore, 'open').mockImplementation(async (name, ...rest) => {
      const resident = await open(name, ...rest);
      if (name !== NAME) return resident;
      await onOpened(resident.store as unknown as Store);
      woken = resident;
      return resident;
    });
    await until('a closed store wakes up', () => {
      this.#world.timers.fire(CatalogPoller);
      return woken !== undefined;
    });
    // `hasFailed` is also true for a store that has closed.
    await until('a store that has opened is in use', () => this.#resident !== undefined || woken!.hasFailed);
    return woken!.store as unknown as Store;
  }

  /** Lets the store do what is due, and waits until it has closed. */
  async evicted(): Promise<void> {
    const store = this.#resident;
    await until('a store is evicted', () => {
      if (this.#resident === store) this.#world.timers.fire();
      return this.#resident === undefined;
    });
    // It has begun to close, so this only waits.
    await store?.close();
  }

  async stop(): Promise<void> {
    this.#running?.neighbour.release();
    await this.#running?.stores.close();
    this.#running = undefined;
  }

  async #start(): Promise<Stores<Store>> {
    if (this.#running !== undefined) return this.#running.stores;
    const world = this.#world;
    this.#root ??= world.newDir();
    const logs = fileLogs({ dir: this.#root, fsync: 'never', segmentBytes: 1500, ...world.logOptions() });
    const stores = (await openStores({ ...world.options(), logs, openMax: 1 } as never)) as unknown as Stores<Store>;
    this.#running = { stores, neighbour: await stores.hold(NAME.toUpperCase(), { create: true }) };
    return stores;
  }
}
