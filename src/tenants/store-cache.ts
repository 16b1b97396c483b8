import { MemoirError, show } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import type { Catalog } from './catalog.js';
import type { HostedStore } from './hosting.js';
import { OpeningLimit } from './opening-limit.js';
import { WAKE_AGAIN_MS, type ResidentStore } from './resident-store.js';
import { StoreSlot, type SlotParts } from './store-slot.js';
import type { StoresSettings } from './stores-settings.js';
import type { StoresStats } from './stores-types.js';

/** A guest closes after this idle time at the latest, in ms: the owner has the same data in memory. */
const GUEST_IDLE_MS = 2000;
/** A process has room below this share of its limits. The rest is for the growth of its stores. */
const ROOM_SHARE = 0.8;
const LARGEST_COUNT = 10;
/** How long background work in a full process waits for a busy store, and the polling interval, in ms. */
const BUSY_MS = 5000;
const LOOK_MS = 5;

/** The stores that are open in this process. Closes those that are idle, and makes room. */
export class StoreCache {
  readonly openedListeners = new Set<(store: HostedStore) => void>();
  readonly closingListeners = new Set<(name: string, store: HostedStore) => void>();
  readonly #settings: StoresSettings;
  readonly #slotParts: SlotParts;
  readonly #slots = new Map<string, StoreSlot>();
  /** The open stores, least recently used first, with the memory that is counted for each. */
  readonly #open = new Map<StoreSlot, { bytes: number; readonly usedAt: number }>();
  /** The stores that are open only for background work: `forEach`, an export or a wake-up. */
  readonly #visited = new Set<StoreSlot>();
  readonly #counts = { opened: 0, woken: 0, failed: 0, evicted: 0 };
  readonly #oversized = new WeakSet<StoreSlot>();
  #bytes = 0;
  #runsEffects = true;
  #onEmpty: (() => void) | undefined;

  constructor(catalog: Catalog, settings: StoresSettings) {
    this.#settings = settings;
    this.#slotParts = {
      catalog,
      settings,
      limit: new OpeningLimit(),
      counts: this.#counts,
      // Deferred, because a hold can be released within a transaction.
      onChange: (slot) => queueMicrotask(() => this.#changed(slot)),
      onOpened: (resident) => this.#opened(resident),
      onClosing: (name, store) => this.#closing(name, store),
    };
  }

  get openSlots(): readonly StoreSlot[] {
    return [...this.#slots.values()].filter(({ resident }) => resident !== undefined);
  }

  get hasRoom(): boolean {
    const { memoryBytesMax, openMax } = this.#settings;
    return this.#bytes < ROOM_SHARE * memoryBytesMax && this.#open.size < ROOM_SHARE * openMax;
  }

  slot(name: string): StoreSlot {
    return this.#slots.getOrInsertComputed(name, () => new StoreSlot(name, this.#slotParts));
  }

  find(name: string): StoreSlot | undefined {
    return this.#slots.get(name);
  }

  /** Closes idle stores, and evicts others if a limit is exceeded. Call regularly. */
  sweep(): void {
    for (const slot of this.#slots.values()) this.#review(slot);
    this.#makeRoom();
  }

  stats(): StoresStats {
    const sizes = this.openSlots.map(({ name, resident }) => ({ name, memoryBytes: resident!.memoryBytes }));
    return {
      open: sizes.length,
      memoryBytes: sizes.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
      memoryBytesMax: this.#settings.memoryBytesMax,
      ...this.#counts,
      largest: sizes.sort((a, b) => b.memoryBytes - a.memoryBytes).slice(0, LARGEST_COUNT),
    };
  }

  /** Call after opening a store in the background. It stays open while its effects run, so many could pile up. */
  async waitForRoom(name: string): Promise<void> {
    const slot = this.#slots.get(name);
    const takesScarceRoom = () => !this.hasRoom && slot?.isOnlyVisited === true && slot.resident?.isBusy === true;
    const deadline = platform.elapsed() + BUSY_MS;
    while (takesScarceRoom() && platform.elapsed() < deadline) await platform.wait(LOOK_MS);
  }

  /** Begins no more deliveries, and waits for those that are running. Undefined if there are none. */
  finishEffects(): Promise<unknown> | undefined {
    this.#runsEffects = false;
    const running = this.openSlots.flatMap(({ resident }) => resident!.finishEffects() ?? []);
    return running.length === 0 ? undefined : Promise.all(running);
  }

  /** Closes each store when its callers have left. No slot may be added any more. */
  async close(isHandover: boolean): Promise<void> {
    for (const slot of this.#slots.values()) slot.end('closing', isHandover);
    if (this.#slots.size > 0) await new Promise<void>((resolve) => (this.#onEmpty = resolve));
  }

  #changed(slot: StoreSlot): void {
    if (this.#slots.get(slot.name) !== slot) return;
    this.#review(slot);
    this.#makeRoom();
  }

  #review(slot: StoreSlot): void {
    if (slot.isEmpty) this.#slots.delete(slot.name);
    if (this.#slots.size === 0) this.#onEmpty?.();
    if (slot.resident === undefined) return;
    if (slot.resident.hasFailed || this.#isIdle(slot)) slot.close();
    else this.#count(slot);
  }

  #isIdle({ isUnused, usedAt, resident }: StoreSlot): boolean {
    const idleMs = Math.min(this.#settings.idleMs, resident!.claim.isOwner ? Infinity : GUEST_IDLE_MS);
    if (!isUnused || platform.elapsed() - usedAt < idleMs) return false;
    return !resident!.isBusy && !resident!.expectsWork(Math.min(idleMs, WAKE_AGAIN_MS));
  }

  #count(slot: StoreSlot): void {
    const { usedAt } = slot;
    const before = this.#open.get(slot);
    const bytes = this.#countedBytes(slot);
    this.#bytes += bytes - (before?.bytes ?? 0);
    if (before?.usedAt !== usedAt) this.#open.delete(slot);
    this.#open.set(slot, { bytes, usedAt });
    if (slot.isOnlyVisited === true) this.#visited.add(slot);
    else this.#visited.delete(slot);
  }

  /** The memory charged for a store. One that alone exceeds the limit is charged half the limit, so others can open. */
  #countedBytes(slot: StoreSlot): number {
    const { memoryBytesMax: limit, report } = this.#settings;
    const actual = slot.resident!.memoryBytes;
    if (actual <= limit) return actual;
    if (!this.#oversized.has(slot)) {
      this.#oversized.add(slot);
      const message =
        `the store ${show(slot.name)} alone takes about ${actual} bytes, and memoryBytesMax is ${limit}: ` +
        'raise it, or bound each store with `limits` and `keep`';
      report(new MemoirError('OptionInvalid', message, { path: 'memoryBytesMax', limit, actual }), slot.name);
    }
    return Math.ceil(limit / 2);
  }

  /** Evicts background stores first. Those that are still busy do not count against the limits. */
  #makeRoom(): void {
    const { memoryBytesMax, openMax } = this.#settings;
    this.#evict(this.#visited, memoryBytesMax, openMax);
    let visitedBytes = 0;
    for (const slot of this.#visited) visitedBytes += this.#open.get(slot)!.bytes;
    this.#evict(this.#open.keys(), memoryBytesMax + visitedBytes, openMax + this.#visited.size);
  }

  #evict(slots: Iterable<StoreSlot>, memoryBytesMax: number, openMax: number): void {
    const isFull = (): boolean => this.#bytes > memoryBytesMax || this.#open.size > openMax;
    if (!isFull()) return;
    for (const slot of slots) {
      if (!slot.isUnused || slot.resident!.isBusy) continue;
      this.#counts.evicted++;
      slot.close(true);
      if (!isFull()) return;
    }
  }

  #opened(resident: ResidentStore): void {
    if (!this.#runsEffects) void resident.finishEffects();
    for (const listener of this.openedListeners) listener(resident.store);
  }

  #closing(name: string, store: HostedStore): void {
    const slot = this.#slots.get(name)!;
    this.#bytes -= this.#open.get(slot)?.bytes ?? 0;
    this.#open.delete(slot);
    this.#visited.delete(slot);
    for (const listener of this.closingListeners) listener(name, store);
  }
}
