// The head is the only object that changes. Replacing it commits all objects that it names.
import { equalBytes } from '../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../platform/errors.js';
import { isDamage } from '../file/node/node-snapshots.js';
import { blobsOf, hasBatches, type BackupState, type Catalog } from './backup-state.js';
import {
  compress,
  DATA_PREFIX,
  decodeJson,
  decompress,
  encodeJson,
  objectError,
  readBlob,
  sequenceOf,
  writeBlob,
  type BlobRef,
  type Upload,
} from './blobs.js';
import type { ObjectStore, StoredObject } from './object-store.js';
import { unknownOutcomeError } from './retries.js';

const HEAD = 'head.json.gz';
const FORMAT = 1;

/** The stored `takeoverMs` of a claim that only an operator can end. As a duration, it never ends either. */
export const MANUAL_TAKEOVER_MS = Number.MAX_SAFE_INTEGER;

/** Names the only program that may acknowledge writes. */
export interface StoredClaim {
  /** The id of the holder's data folder, and a random id that changes each time the folder is opened. */
  readonly folder: string;
  readonly process: string;
  /** Describes the holding process, for error messages. */
  readonly holder: string;
  /** The claim lapses if the head stays the same for this time. */
  readonly takeoverMs: number;
  /** Counts the writes of the process, so that each renewal changes the ETag. */
  readonly beat: number;
  /** Set once the claim is released. `clean` if the backup has exactly the log that the program has closed. */
  readonly end?: 'clean' | 'unclean';
}

interface Head extends Omit<BackupState, keyof Catalog> {
  readonly format: number;
  /** Counts commits. Heads with the same number differ only in their claims. */
  readonly sequence: number;
  readonly catalog: BlobRef;
  /** Valid only if its `sequence` equals the head's, since a commit of memoir 0.7 can repeat a stale claim. */
  readonly claim?: StoredClaim & { readonly sequence: number };
}

/** A committed state of the backup, current or past. */
export interface Commit extends Pick<Head, 'sequence' | 'catalog'> {
  readonly state: BackupState;
  readonly etag: string;
  readonly claim: StoredClaim | undefined;
}

/** Undefined only if the prefix certainly has no backup. @throws (rejects) `Damaged`, `FormatUnknown`, `LogRefused` */
export async function readBackup(store: ObjectStore): Promise<Commit | undefined> {
  const head = await readHead(store);
  return head !== undefined && hasBatches(head.state) ? head : undefined;
}

/** As `readBackup`, but also returns a head that only has a claim. @param known is returned if it is still the head */
export async function readHead(store: ObjectStore, known?: Commit): Promise<Commit | undefined> {
  let object = await store.get(HEAD);
  if (known !== undefined && object?.etag === known.etag) return known;
  for (;;) {
    try {
      if (object !== undefined) return await decodeHead(store, object);
      await checkNeverCommitted(store);
      return undefined;
    } catch (error) {
      if (!isDamage(error)) throw error;
      // A writer may have committed meanwhile.
      const newer = await store.get(HEAD);
      if (newer?.etag === object?.etag) throw error;
      object = newer;
    }
  }
}

async function decodeHead(store: ObjectStore, { bytes, etag }: StoredObject): Promise<Commit> {
  const content = await decompress(bytes);
  if (content === undefined) throw objectError(store, HEAD, 'is damaged');
  const { format, sequence, catalog, claim, ...rest } = decodeJson<Head>(content);
  if (format !== FORMAT)
    throw new MemoirError(
      'FormatUnknown',
      `${store.url} has format ${format}: use the version of memoir that wrote it`,
    );
  const state = { ...rest, ...decodeJson<Catalog>(await readBlob(store, catalog)) };
  return { sequence, catalog, etag, state, claim: claim?.sequence === sequence ? claim : undefined };
}

async function checkNeverCommitted(store: ObjectStore): Promise<void> {
  for await (const key of store.list(DATA_PREFIX))
    if ((sequenceOf(key) ?? 0) > 1) throw objectError(store, HEAD, 'is missing, but other objects of a backup exist');
}

export function uploadAfter(store: ObjectStore, base: Commit | undefined): Upload {
  return { store, sequence: (base?.sequence ?? 0) + 1 };
}

/**
 * @param state names only objects of `base`, and those written with `uploadAfter(base)`
 * @throws (rejects) `LogLocked` if the head is no longer that of `base`; `OutcomeUnknown`, `LogRefused`
 */
export async function writeCommit(
  store: ObjectStore,
  base: Commit | undefined,
  state: BackupState,
  claim?: StoredClaim,
): Promise<Commit> {
  const upload = uploadAfter(store, base);
  const { sequence } = upload;
  const { earlier, chain } = state;
  const isSameCatalog = base?.state.chain === chain && base.state.earlier === earlier;
  const catalog = isSameCatalog ? base.catalog : await writeBlob(upload, encodeJson({ earlier, chain }));
  return replaceHead(store, base?.etag, { sequence, catalog, state, claim });
}

/** Changes only the claim. The sequence number stays, so the objects of a running upload keep their keys. */
export function writeClaim(store: ObjectStore, base: Commit, claim: StoredClaim): Promise<Commit> {
  return replaceHead(store, base.etag, { ...base, claim });
}

async function replaceHead(store: ObjectStore, etag: string | undefined, next: Omit<Commit, 'etag'>): Promise<Commit> {
  const { sequence, catalog, state, claim } = next;
  const { earlier: _, chain: __, ...rest } = state;
  const head: Head = { format: FORMAT, sequence, catalog, ...rest, ...(claim && { claim: { ...claim, sequence } }) };
  const bytes = await compress(encodeJson(head));
  return { ...next, etag: (await store.putIf(HEAD, bytes, etag)) ?? (await etagIfWritten(store, bytes)) };
}

/** After a failed condition, checks whether our write succeeded anyway: a retry conflicts with its own first try. */
async function etagIfWritten(store: ObjectStore, bytes: Uint8Array): Promise<string> {
  const found = await store.get(HEAD).catch((error: unknown) => Promise.reject(unknownOutcomeError(error)));
  if (found !== undefined && equalBytes(found.bytes, bytes)) return found.etag;
  throw conflictError(store);
}

export function conflictError({ url }: ObjectStore): MemoirError {
  return new MemoirError('LogLocked', `another process is writing to ${url}`);
}

export function keysOf({ state, catalog }: Commit): ReadonlySet<string> {
  return new Set([catalog, ...blobsOf(state)].flatMap(({ keys }) => keys));
}
