import { isHidden, page } from '../browser/page.js';
import { LockHolder } from '../browser/web-locks.js';

/**
 * Over HTTP/1.1, a browser opens at most six connections to a host for all its tabs (`g_max_sockets_per_group` in
 * Chromium, `network.http.max-persistent-connections-per-server` in Firefox). Four may be held by streams, which leaves
 * two for all other requests. Hidden tabs have a permit of their own, so that a frozen one takes none from the others.
 */
const PERMITS = { visible: [0, 1, 2], hidden: [3] };

/** How often a tab without a permit asks for changes, in ms. */
const POLL_MS = { visible: 1000, hidden: 10_000 };

/** The right of a tab to keep a stream open. */
export class StreamPermit {
  isHeld = false;
  readonly #url: string | URL;
  readonly #lock = new LockHolder();
  /** The tab's visibility when it last requested a permit. */
  #kind: keyof typeof PERMITS | undefined;

  constructor(url: string | URL) {
    this.#url = url;
  }

  get pollMs(): number {
    return POLL_MS[visibility()];
  }

  /** Asks for a permit, unless the tab has one for its present visibility. */
  async renew(): Promise<void> {
    if (this.isHeld && this.#kind === visibility()) return;
    this.#kind = visibility();
    this.isHeld = await this.#take();
  }

  release(): void {
    this.isHeld = false;
    this.#lock.release();
  }

  async #take(): Promise<boolean> {
    const { document, location, performance } = page;
    if (document === undefined || location === undefined) return true;
    const origin = /^https?:\/\/[^/]+/i.exec(String(this.#url))?.[0] ?? location.origin;
    // The requests of HTTP/2 and HTTP/3 share one connection.
    const protocol = performance?.getEntriesByType?.('navigation')[0]?.nextHopProtocol;
    if (origin === location.origin && (protocol === 'h2' || protocol === 'h3')) return true;
    const names = PERMITS[visibility()].map((permit) => `memoir.stream.${origin}.${permit}`);
    return (await this.#lock.take(names)) ?? !isHidden();
  }
}

function visibility(): 'hidden' | 'visible' {
  return isHidden() ? 'hidden' : 'visible';
}
