import { MemoirError } from '../../platform/errors.js';
import type { Host } from '../file/host/host.js';
import type { BackupState } from './backup-state.js';
import { checkServer } from './check-server.js';
import { MANUAL_TAKEOVER_MS, readHead, writeClaim, writeCommit, type Commit, type StoredClaim } from './head.js';
import type { ObjectStore } from './object-store.js';
import { sleep } from './retries.js';

/** How a writer reads and replaces the head: with a claim, or without one. */
export interface HeadAccess {
  /** The head to build on. Rejects if this writer may not replace it. */
  read(): Promise<Commit | undefined>;
  /** Call before an upload. It tests the server once. */
  prepare(): Promise<void>;
  /** As `writeCommit`. */
  commit(base: Commit | undefined, state: BackupState): Promise<Commit>;
}

export interface HeadSettings {
  readonly host: Host;
  readonly store: ObjectStore;
  readonly onWarning: (warning: MemoirError) => void;
}

type ClaimedHead = Commit & { readonly claim: StoredClaim };

export const DEFAULT_TAKEOVER_MS = 30_000;

const POLL_MS = 500;

/** Head access for a writer without a claim. It is refused while another process keeps renewing a claim. */
export function unclaimedHead(settings: HeadSettings): HeadAccess {
  const { store, onWarning } = settings;
  let isChecked = false;
  return {
    async read() {
      const head = await readHead(store);
      if (!isClaimed(head)) return head;
      const { holder, takeoverMs } = head.claim;
      const isManual = takeoverMs === MANUAL_TAKEOVER_MS;
      if (!isManual && (await hasLapsed(settings, head))) return head;
      const release = isManual ? `. If it has ended, run "memoir lock ${store.url} --take-over"` : '';
      const message = `${store.url} is claimed by ${holder}: stop that program, or use another prefix${release}`;
      throw new MemoirError('LogLocked', message, { reason: 'BackupClaimed', holder });
    },
    async prepare() {
      if (!isChecked) await checkServer(store, onWarning);
      isChecked = true;
    },
    commit(base, state) {
      const isStillClean =
        base?.claim?.end === 'clean' && JSON.stringify(state.current) === JSON.stringify(base.state.current);
      return writeCommit(store, base, state, isStillClean ? base.claim : undefined);
    },
  };
}

export function isClaimed(head: Commit | undefined): head is ClaimedHead {
  return head?.claim !== undefined && head.claim.end === undefined;
}

/**
 * Returns the claim that is held. With `takeOver`, a manual claim then lapses like any other, unless it is renewed.
 *
 * @throws (rejects) `LogLocked` if the holder has written meanwhile
 */
export async function findClaim(store: ObjectStore, takeOver: boolean): Promise<StoredClaim | undefined> {
  const head = await readHead(store);
  if (!isClaimed(head)) return undefined;
  if (takeOver && head.claim.takeoverMs === MANUAL_TAKEOVER_MS)
    await writeClaim(store, head, { ...head.claim, takeoverMs: DEFAULT_TAKEOVER_MS });
  return head.claim;
}

/**
 * True if the head stays unchanged for the claim's `takeoverMs`. Time spent in requests does not count, because a
 * bucket that is slow for this process may be just as slow for the claim's holder.
 */
export async function hasLapsed({ host, store }: HeadSettings, head: ClaimedHead): Promise<boolean> {
  for (let silentMs = 0; silentMs < head.claim.takeoverMs; silentMs += POLL_MS) {
    await sleep(host, POLL_MS);
    if ((await readHead(store, head)) !== head) return false;
  }
  return true;
}
