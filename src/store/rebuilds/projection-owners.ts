import { crc32c } from '../../codecs/bytes/crc32c.js';
import type { BlockLog } from '../../storage/blocks/block-log.js';

/** How many times heartbeats are sent and checked within `takeoverMs`. */
const CHECKS = 6;

/** The last heartbeat of the release that owns a projection. */
interface Heartbeat {
  readonly text: string;
  /** The number of checks that have found the same heartbeat since. */
  readonly silentChecks: number;
}

const NO_HEARTBEAT: Heartbeat = { text: '', silentChecks: 0 };

/**
 * Decides which release rebuilds a projection while all processes write to the log. A projection belongs to the release
 * that has rebuilt it last. Its processes send heartbeats, and the others take it back when the heartbeats stop. A
 * wrong guess costs a rebuild: `ProjectionGuard` keeps the answers right.
 */
export class ProjectionOwners {
  /** The time between two heartbeats, in ms. */
  readonly checkMs: number;
  readonly #log: BlockLog;
  readonly #onSilent: () => void;
  /** The projections for which this process sends heartbeats: another release may wait for them. */
  readonly #owned = new Set<string>();
  /** The projections that belong to another release. */
  readonly #foreign = new Map<string, Heartbeat>();

  /** @param onSilent called when the owner of a projection has stopped */
  constructor(log: BlockLog, takeoverMs: number, onSilent: () => void) {
    this.#onSilent = onSilent;
    this.#log = log;
    this.checkMs = takeoverMs / CHECKS;
  }

  isForeign(projection: string): boolean {
    return this.#foreign.has(projection);
  }

  claim(projection: string): void {
    this.#owned.add(projection);
    this.#foreign.delete(projection);
  }

  /** Lets another release take a projection. */
  abandon(projection: string): void {
    this.#owned.delete(projection);
  }

  /** Call when another release has rebuilt a projection. */
  cede(projection: string): void {
    this.#owned.delete(projection);
    this.#foreign.set(projection, NO_HEARTBEAT);
  }

  /** Sends and reads heartbeats, also during a rebuild. */
  async watch(closed: AbortSignal): Promise<void> {
    const log = this.#log;
    const isClosed = (): boolean => closed.aborted;
    while (!isClosed()) {
      try {
        await Promise.all(Array.from(this.#owned, (name) => log.sendHeartbeat(heartbeatOf(name))));
        await Promise.all(Array.from(this.#foreign, ([name, last]) => this.#checkHeartbeat(name, last)));
      } catch (error) {
        // Restart the timeouts: while the database is unreachable, missing heartbeats prove nothing.
        for (const name of this.#foreign.keys()) this.#foreign.set(name, NO_HEARTBEAT);
        if (!isClosed()) log.report(error);
      }
      await log.tick(this.checkMs, closed);
    }
  }

  async #checkHeartbeat(name: string, last: Heartbeat): Promise<void> {
    const text = await this.#log.readHeartbeat(heartbeatOf(name));
    if (this.#foreign.get(name) !== last) return;
    const silentChecks = text === last.text ? last.silentChecks + 1 : 0;
    this.#foreign.set(name, { text, silentChecks });
    if (silentChecks <= CHECKS) return;
    this.#foreign.delete(name);
    this.#onSilent();
  }
}

/** The key of a projection's heartbeat. The name is hashed, because databases restrict the characters of keys. */
function heartbeatOf(projection: string): string {
  return `projection-${crc32c(new TextEncoder().encode(projection)) >>> 0}`;
}
