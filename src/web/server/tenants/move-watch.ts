import { platform } from '../../../core/facade.js';
import type { Forwarding } from '../../../tenants/catalog.js';
import type { Hosting } from '../../../tenants/hosting.js';
import { problemOf } from '../http/problems.js';
import { startBackgroundTimer } from '../timer.js';

/** The interval between checks of a store's owner, in ms. The catalog answers most of them from memory. */
const LOOK_MS = 100;

/** A forwarded request is not checked for this long, in ms: its target may not have claimed the store yet. */
const PATIENCE_MS = 400;

/** Replaces `PATIENCE_MS` while the stores are closing, when `reach` names any process instead of the owner. */
const CLOSING_PATIENCE_MS = 3000;

interface Watched {
  readonly name: string;
  readonly forwarding: Forwarding;
  readonly since: number;
  readonly onMove: () => void;
}

/** Where the requests of a store go now; undefined for this process. @throws (rejects) as `reach` */
export async function addressOf(hosting: Hosting, name: string, forwarding: Forwarding): Promise<string | undefined> {
  const place = await hosting.reach(name, { create: false, forwarding });
  if ('address' in place) return place.address;
  place.release();
  return undefined;
}

/**
 * Detects that a hung process has lost ownership of the stores for which requests were forwarded to it. A process loses
 * all its stores at once, so only the oldest request to each address is checked, until its store has moved.
 */
export class MoveWatch {
  readonly #hosting: Hosting;
  /** By address, oldest first. */
  readonly #watched = new Map<string, Set<Watched>>();

  constructor(hosting: Hosting) {
    this.#hosting = hosting;
  }

  /** Returns a function that ends the watch. */
  add(address: string, request: Omit<Watched, 'since'>): () => void {
    const all = this.#watched.get(address) ?? new Set();
    if (!this.#watched.has(address)) this.#lookLater(address, all);
    const watched = { ...request, since: platform.elapsed() };
    this.#watched.set(address, all.add(watched));
    return () => void all.delete(watched);
  }

  #lookLater(address: string, all: Set<Watched>): void {
    const check = async (watched: Watched): Promise<boolean> => {
      const hasMoved = await this.#hasMoved(address, watched);
      if (hasMoved && all.delete(watched)) watched.onMove();
      return hasMoved;
    };
    const look = async (): Promise<void> => {
      const [oldest] = all;
      if (oldest === undefined) return void this.#watched.delete(address);
      if (await check(oldest)) await Promise.all(Array.from(all, check));
      this.#lookLater(address, all);
    };
    startBackgroundTimer(LOOK_MS, () => void look());
  }

  async #hasMoved(address: string, { name, forwarding, since }: Watched): Promise<boolean> {
    if (platform.elapsed() - since < (this.#hosting.isClosing() ? CLOSING_PATIENCE_MS : PATIENCE_MS)) return false;
    try {
      return (await addressOf(this.#hosting, name, forwarding)) !== address;
    } catch (error) {
      // A catalog that is unavailable says nothing about the owner.
      return problemOf(error).status !== 503;
    }
  }
}
