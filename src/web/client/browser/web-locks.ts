/** Web Locks (https://w3c.github.io/web-locks/). Only pages from HTTPS or localhost have them. */
interface Locks {
  request(name: string, options: object, hold: (lock: object | null) => unknown): Promise<unknown>;
  query?(): Promise<{ readonly held: readonly { readonly name: string }[] }>;
}

type Release = () => void;

const locksOfHost = (): Locks | undefined => (globalThis as { navigator?: { locks?: Locks } }).navigator?.locks;

/** Takes a lock without waiting. Returns false if somebody else has it, and undefined if the page has no locks. */
function tryLock(name: string): Promise<Release | false | undefined> {
  return new Promise((resolve) => {
    const hold = (lock: object | null): unknown =>
      lock === null ? resolve(false) : new Promise<void>((release) => resolve(release));
    const request = locksOfHost()?.request(name, { mode: 'exclusive', ifAvailable: true }, hold);
    if (request === undefined) resolve(undefined);
    else request.catch(() => resolve(undefined));
  });
}

/** The names of the locks that the pages of this origin hold. */
export async function heldLocks(): Promise<ReadonlySet<string>> {
  const state = await locksOfHost()
    ?.query?.()
    .catch(() => undefined);
  return new Set(state?.held.map(({ name }) => name));
}

/** Holds at most one lock at a time. */
export class LockHolder {
  #release: Release | undefined;
  #turn = 0;

  /** Takes the first of these locks that is free. Returns undefined if the page has no locks. */
  async take(names: readonly string[]): Promise<boolean | undefined> {
    this.release();
    const turn = this.#turn;
    for (const name of names) {
      const release = await tryLock(name);
      if (release === false) continue;
      if (release === undefined) return undefined;
      if (turn === this.#turn) this.#release = release;
      else release();
      return turn === this.#turn;
    }
    return false;
  }

  release(): void {
    this.#turn++;
    this.#release?.();
    this.#release = undefined;
  }
}
