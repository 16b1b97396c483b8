import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { MemoirError, show } from '../../../platform/errors.js';
import { readIfExists } from '../files/atomic-write.js';
import type { FileIdentity } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { decodeLockRecord, otherFile, type FoundFolder, type LockRecord } from './lock-record.js';

/** Time between two looks at a lock file, in ms. */
export const POLL_MS = 250;

/** A writer that has sent no heartbeat for this long is taken for dead, in ms. It sends one every second. */
export const SILENCE_MS = 6000;

/**
 * A released lock file counts as a copy if its inode differs and it changed this many ms after its release. Neither
 * sign is enough alone: FAT stores times in steps of two seconds, and some file systems reassign inodes.
 */
const COPY_MS = 3000;

/** Next.js loads a module once for each bundle, and in worker processes, both in development and in a build. */
const LOADED_TWICE =
  '. If a framework such as Next.js loads your module several times, open the store at the first request, and keep ' +
  'its promise on globalThis';

export interface LockOptions {
  /** True to treat an owner that is alive as one that is silent. */
  readonly takesOver?: boolean;
  /** The content of a lock file that was already seen unchanged for `SILENCE_MS`. */
  readonly silentLock?: Uint8Array | undefined;
}

export interface InspectedLock extends FoundFolder {
  /** True if the owner has not released it. */
  readonly wasAbandoned: boolean;
}

/**
 * Finds out whether the owner of a lock file is alive, and how it has left the folder.
 *
 * @throws `LogLocked` if it is alive, or if it could not notice that it was taken over
 */
export async function inspectLock(host: Host, path: string, options: LockOptions = {}): Promise<InspectedLock> {
  const { takesOver = false, silentLock } = options;
  const identity = await host.disk.identity?.(path).catch(() => undefined);
  for (let waited = 0, first: Uint8Array | undefined; ; waited += POLL_MS) {
    const bytes = await readIfExists(host.disk, path);
    if (bytes === undefined) return { hasSilentWriter: false, isCopy: false, wasAbandoned: false };
    const record = decodeLockRecord(bytes);
    if (record?.released === true) return foundBy(record, identity, false);
    const isAlive = record && (await isOwnerAlive(host, record, identity));
    const hasBeat = first !== undefined && !equalBytes(bytes, first);
    if (takesOver && record?.beat !== undefined && isAlive !== false) return foundBy(record, identity, true);
    if (record !== undefined && (isAlive === true || hasBeat)) throw lockedError(host, path, record);
    // memoir versions without heartbeats cannot notice a takeover, so their files must not be written to.
    if (isAlive === false) return foundBy(record, identity, record!.beat === undefined);
    const wasSilent = silentLock !== undefined && equalBytes(bytes, silentLock);
    if (wasSilent || waited >= SILENCE_MS) return foundBy(record, identity, true);
    first ??= bytes;
    await new Promise<void>((resolve) => void host.after(POLL_MS, resolve));
  }
}

/** If an owner ended before it had recovered the folder, the next owner inherits its `found`. */
function foundBy(
  record: LockRecord | undefined,
  identity: FileIdentity | undefined,
  hasSilentWriter: boolean,
): InspectedLock {
  const { found, releasedAt } = record ?? {};
  const isChanged = releasedAt === undefined || (identity?.changedAt ?? 0) - releasedAt > COPY_MS;
  const other = record && identity && otherFile(record, identity);
  return {
    hasSilentWriter: hasSilentWriter || found?.hasSilentWriter === true,
    isCopy: other === 'certain' || (other === 'possible' && isChanged) || found?.isCopy === true,
    wasAbandoned: record?.released !== true,
  };
}

/**
 * Whether the lock's owner is alive. Undefined if that can only be decided by watching its heartbeats.
 *
 * @param isQuick as for `Host.isAlive`
 */
export async function isOwnerAlive(
  host: Host,
  record: LockRecord,
  identity: FileIdentity | undefined,
  isQuick = false,
): Promise<boolean | undefined> {
  const { me } = host;
  const isSameHost = record.host === me.host;
  if (record.beat === undefined) return isSameHost ? isOldOwnerAlive(host, record, isQuick) : true;
  if (!isSameHost && !isSameSystem(record, me)) return undefined;
  const isAlive = await host.isAlive(record, isQuick);
  if (isAlive !== true) return isAlive;
  // The process runs, but this may be a copy of its folder.
  if (identity !== undefined && otherFile(record, identity) !== undefined) return undefined;
  // A worker thread can end before its process does.
  const isThisThread = record.pid === me.pid && record.thread === me.thread;
  return (record.thread ?? 0) === 0 || isThisThread ? true : undefined;
}

/** For memoir versions without heartbeats: the owner is alive if its process is, and the machine has not rebooted. */
async function isOldOwnerAlive(host: Host, record: LockRecord, isQuick: boolean): Promise<boolean> {
  const isSameBoot = record.boot === undefined || host.me.boot === undefined || record.boot === host.me.boot;
  return isSameBoot && (await host.isAlive(record, isQuick)) !== false;
}

/** True if the owner's process id means the same process here, whatever the machine is called now. */
function isSameSystem(record: LockRecord, me: Host['me']): boolean {
  return record.boot !== undefined && record.boot === me.boot && record.pidNamespace === me.pidNamespace;
}

function lockedError(host: Host, path: string, record: LockRecord): MemoirError {
  const isHere = record.host === host.me.host;
  const isInContainer = record.pidNamespace !== undefined && record.pidNamespace !== host.me.pidNamespace;
  const place = isHere ? (isInContainer ? ' in another container' : '') : ` on ${show(record.host)}`;
  const holder = `process ${record.pid}${place}`;
  const dir = path.slice(0, path.lastIndexOf('/'));
  const isThisThread = isHere && !isInContainer && record.pid === host.me.pid && record.thread === host.me.thread;
  const where = isThisThread ? `this process (${record.pid})` : holder;
  const advice =
    record.beat === undefined && !isHere
      ? `. If that machine is gone for good, remove ${path}`
      : `, or open it read-only${isHere && !isInContainer ? LOADED_TWICE : ''}`;
  const summary = `${dir} is open for writing in ${where}`;
  return new MemoirError('LogLocked', `${summary}: close it there${advice}`, { summary, file: path, holder });
}
