// The lifecycle of one named store in this process: claim, open, close, release.
//
// Invariants:
// - These steps run one at a time, so a store opens only once, however many callers ask for it.
// - A caller is counted from the start of its call. A store with callers closes only if it has failed.
// - Every claim is released, after its store has closed or failed to open.

import { detached } from '../platform/async/async-context.js';
import { MemoirError } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import { SerialQueue } from '../platform/async/serial-queue.js';
import type { Catalog, Claim, Elsewhere } from './catalog.js';
import type { Hold, HostedStore, ReachOptions } from './hosting.js';
import type { OpeningLimit } from './opening-limit.js';
import { latestWakeAt, ResidentStore, WAKE_AGAIN_MS } from './resident-store.js';
import { CallerHold } from './store-hold.js';
import { beingDeletedError, notFoundError } from './store-names.js';
import type { StoresSettings } from './stores-settings.js';

/** After a store has failed to open, callers get the same error for this time, in ms. */
const FAILURE_MS = 1000;
/** A store with a transient failure wakes up after this time, in ms. */
const UNAVAILABLE_MS = 3000;

export interface SlotParts {
  readonly catalog: Catalog;
  readonly settings: StoresSettings;
  readonly limit: OpeningLimit;
  readonly counts: { opened: number; woken: number; failed: number };
  /** Called when a step has ended, and when the last caller has left. */
  readonly onChange: (slot: StoreSlot) => void;
  readonly onOpened: (resident: ResidentStore) => void;
  readonly onClosing: (name: string, store: HostedStore) => void;
}

export class StoreSlot {
  readonly name: string;
  /** Undefined while the store is opening, closing or closed. */
  resident: ResidentStore | undefined;
  /** When the last caller has left, by `platform.elapsed`. Visits in the background do not count. */
  usedAt = -Infinity;
  /** Whether the store is open only for visits in the background, or for its due work. Undefined until it is needed. */
  isOnlyVisited: boolean | undefined;
  readonly #parts: SlotParts;
  readonly #steps = new SerialQueue();
  readonly #holds = new Set<CallerHold>();
  #isHandover = false;
  #callers = 0;
  #failure: { readonly error: unknown; readonly until: number } | undefined;
  /** Why the store closes as soon as its callers have left. */
  #ending: 'deleted' | 'closing' | undefined;

  constructor(name: string, parts: SlotParts) {
    this.name = name;
    this.#parts = parts;
  }

  /** Whether the store has no callers, and no step is under way. */
  get isUnused(): boolean {
    return this.#callers === 0 && this.#steps.size === 0;
  }

  /** Whether the slot can be forgotten. */
  get isEmpty(): boolean {
    const remembersFailure = this.#ending === undefined && this.#recentFailure !== undefined;
    return this.isUnused && this.resident === undefined && !remembersFailure;
  }

  get #recentFailure(): { readonly error: unknown } | undefined {
    return this.#failure !== undefined && platform.elapsed() < this.#failure.until ? this.#failure : undefined;
  }

  async reach(options: ReachOptions): Promise<Hold | Elsewhere> {
    if (this.#ending === 'deleted') throw options.create ? beingDeletedError(this.name) : notFoundError(this.name);
    this.isOnlyVisited = options.isBackground === true && this.isOnlyVisited !== false;
    this.#callers++;
    try {
      const found = this.#ready(options) ?? (await this.#step(() => this.#acquire(options)));
      if ('address' in found) return found;
      if (!found.claim.isOwner) await found.sync();
      return this.#hold(found, options);
    } finally {
      this.#leave();
    }
  }

  /** Opens the store for its due work, unless another process was first. */
  wake(time: number): Promise<void> {
    return this.#inBackground(async () => {
      if (this.resident !== undefined || this.#ending !== undefined) return;
      const claim = await this.#parts.catalog.claimDue(this.name, time);
      if (claim === undefined) return;
      this.isOnlyVisited ??= true;
      await this.#open(claim);
      this.#parts.counts.woken++;
    });
  }

  /** Claims an open store again: the claim is in doubt, or the owner has left. */
  reclaim(): void {
    if (this.#steps.size > 0) return;
    void this.#inBackground(async () => {
      if (this.resident !== undefined) await this.#accept(await this.#parts.catalog.claim(this.name, 'never'));
    });
  }

  /** Begins to close the store. Callers that come meanwhile wait, and open it again. */
  close(isEvicted = false): void {
    if (this.#steps.size > 0) return;
    const resident = this.#detach();
    if (resident !== undefined)
      void this.#inBackground(() => this.#parts.limit.count(resident.close(isEvicted, this.#isHandover)));
  }

  /** Asks the callers to release their holds, and closes the store once they have. */
  end(why: 'deleted' | 'closing', isHandover = false): void {
    this.#isHandover = isHandover;
    this.#ending ??= why;
    this.#abortHolds();
    this.#changed();
  }

  /** The open store, if a caller can have it without asking the catalog. */
  #ready({ forwarding }: ReachOptions): ResidentStore | undefined {
    const { resident } = this;
    if (resident === undefined || resident.hasFailed || !resident.claim.isValid()) return undefined;
    return resident.claim.isOwner || forwarding === 'never' ? resident : undefined;
  }

  async #acquire(options: ReachOptions): Promise<ResidentStore | Elsewhere> {
    const ready = this.#ready(options);
    if (ready !== undefined) return ready;
    if (this.resident?.hasFailed === true) await this.#closeFailed();
    const failure = this.#recentFailure;
    if (failure !== undefined) throw failure.error;
    return this.resident === undefined ? this.#parts.limit.open(() => this.#claim(options)) : this.#claim(options);
  }

  async #claim(options: ReachOptions): Promise<ResidentStore | Elsewhere> {
    const { catalog } = this.#parts;
    const forwarding = this.resident !== undefined && options.forwarding === 'anywhere' ? 'owner' : options.forwarding;
    let claim = await catalog.claim(this.name, forwarding);
    if (claim === undefined && options.create) {
      await catalog.create(this.name);
      claim = await catalog.claim(this.name, forwarding);
    }
    const found = await this.#accept(claim);
    if (found === undefined) throw notFoundError(this.name);
    return found;
  }

  /** Acts on the answer to a claim. */
  async #accept(claim: Claim | Elsewhere | undefined): Promise<ResidentStore | Elsewhere | undefined> {
    if (claim !== undefined && 'address' in claim) return claim;
    const { resident } = this;
    if (resident === undefined) return claim && this.#open(claim);
    if (claim === undefined) {
      this.end('deleted');
      return undefined;
    }
    if (claim.id !== resident.claim.id) {
      // The store was deleted and created again while this process was presumed dead.
      await this.#closeFailed();
      return this.#open(claim);
    }
    if (resident.claim.isOwner && !claim.isOwner) this.#abortHolds();
    await resident.setClaim(claim).catch(async (error: unknown) => {
      await this.#closeFailed();
      throw error;
    });
    return resident;
  }

  async #open(claim: Claim): Promise<ResidentStore> {
    const { settings, counts } = this.#parts;
    try {
      const resident = await ResidentStore.open(this.name, claim, settings);
      const { buildFailure, store } = resident;
      const outcome = buildFailure !== undefined && isRefusal(buildFailure.error) ? 'refused' : 'accepted';
      if (!settings.readOnly && store.head > 0) await settings.releases.report(outcome).catch(this.#report);
      this.resident = resident;
      counts.opened++;
      this.#parts.onOpened(this.resident);
      return this.resident;
    } catch (error) {
      counts.failed++;
      this.#failure = { error, until: platform.elapsed() + FAILURE_MS };
      const againAt = settings.clock() + (mayPass(error) ? UNAVAILABLE_MS : WAKE_AGAIN_MS);
      if (!settings.readOnly && isRefusal(error)) await settings.releases.report('refused').catch(this.#report);
      await claim.release(Math.min(againAt, latestWakeAt(claim, settings))).catch(this.#report);
      throw error;
    }
  }

  async #closeFailed(): Promise<void> {
    await this.#detach()?.close(false).catch(this.#report);
  }

  /** Takes the store out of use. */
  #detach(): ResidentStore | undefined {
    const { resident } = this;
    if (resident === undefined) return undefined;
    this.resident = undefined;
    this.#parts.onClosing(this.name, resident.store);
    // Deferred, so that the step which closes the store has begun when the last caller leaves.
    queueMicrotask(() => this.#abortHolds());
    return resident;
  }

  #hold(resident: ResidentStore, { isBackground = false }: ReachOptions): Hold {
    this.#callers++;
    const hold = new CallerHold(this.name, resident, () => {
      this.#holds.delete(hold);
      if (!isBackground) this.usedAt = platform.elapsed();
      this.#leave();
    });
    this.#holds.add(hold);
    if (this.#ending !== undefined) hold.abort();
    return hold;
  }

  #abortHolds(): void {
    for (const hold of Array.from(this.#holds)) detached(() => hold.abort());
  }

  #leave(): void {
    if (--this.#callers === 0) this.#changed();
  }

  #changed(): void {
    if (this.#ending !== undefined && this.isUnused) this.close();
    this.#parts.onChange(this);
  }

  #step<A>(work: () => Promise<A>): Promise<A> {
    return detached(() => this.#steps.run(work).finally(() => this.#changed()));
  }

  #inBackground(work: () => Promise<void>): Promise<void> {
    return this.#step(work).catch(this.#report);
  }

  readonly #report = (error: unknown): void => this.#parts.settings.report(error, this.name);
}

/** True for a transient failure: the log was unavailable, or a process of a newer release could open it. */
function mayPass(error: unknown): boolean {
  if (!(error instanceof MemoirError)) return false;
  return error.reason === 'ReleaseTooOld' || ['LogRefused', 'LogLocked', 'OutcomeUnknown'].includes(error.code);
}

/** Whether the rows of a store do not fit the release, or its upgrade has thrown. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof MemoirError)) return true;
  return !mayPass(error) && error.reason !== 'UpgradeMissed' && error.code !== 'Damaged';
}
