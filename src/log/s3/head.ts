// The head is the only object that changes. Replacing it commits all objects that it names.
import { equalBytes } from '../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../platform/errors.js';
import { isDamage } from '../file/node/node-snapshots.js';
import { blobsOf, type BackupState, type Catalog } from './backup-state.js';
import {
  compress,
  DATA_PREFIX,
  dataKey,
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

const HEAD = 'head.json.gz';
const FORMAT = 1;

interface Head extends Omit<BackupState, keyof Catalog> {
  readonly format: number;
  /** Counts commits, so no two heads have the same ETag. */
  readonly sequence: number;
  readonly catalog: BlobRef;
}

/** A state that is, or was, that of the backup. */
export interface Commit extends Pick<Head, 'sequence' | 'catalog'> {
  readonly state: BackupState;
  readonly etag: string;
}

/** Undefined only if the prefix certainly has no backup. @throws (rejects) `Damaged`, `FormatUnknown`, `LogRefused` */
export async function readBackup(store: ObjectStore): Promise<Commit | undefined> {
  let object = await store.get(HEAD);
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
  const { format, sequence, catalog, ...rest } = decodeJson<Head>(content);
  if (format !== FORMAT)
    throw new MemoirError(
      'FormatUnknown',
      `${store.url} has format ${format}: use the version of memoir that wrote it`,
    );
  return { sequence, catalog, etag, state: { ...rest, ...decodeJson<Catalog>(await readBlob(store, catalog)) } };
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
 * @throws (rejects) `LogLocked` if the head is no longer that of `base`; `LogRefused` if the outcome is unknown
 */
export async function writeCommit(store: ObjectStore, base: Commit | undefined, state: BackupState): Promise<Commit> {
  const upload = uploadAfter(store, base);
  const { sequence } = upload;
  const { earlier, chain, ...rest } = state;
  const isSameCatalog = base?.state.chain === chain && base.state.earlier === earlier;
  const catalog = isSameCatalog ? base.catalog : await writeBlob(upload, encodeJson({ earlier, chain }));
  const head: Head = { format: FORMAT, sequence, catalog, ...rest };
  const bytes = await compress(encodeJson(head));
  const etag = (await store.putIf(HEAD, bytes, base?.etag)) ?? (await etagIfWritten(store, bytes));
  return { sequence, catalog, state, etag };
}

/** If an answer is lost, the client repeats the request, whose condition then fails because of its own success. */
async function etagIfWritten(store: ObjectStore, bytes: Uint8Array): Promise<string> {
  const found = await store.get(HEAD);
  if (found !== undefined && equalBytes(found.bytes, bytes)) return found.etag;
  throw new MemoirError('LogLocked', `another process is writing to ${store.url}`);
}

export function keysOf({ state, catalog }: Commit): ReadonlySet<string> {
  return new Set([catalog, ...blobsOf(state)].flatMap(({ keys }) => keys));
}

/** Some servers accept conditions and ignore them. The object of this test is collected as garbage. */
export async function checkConditionalWrites(store: ObjectStore): Promise<void> {
  const content = encodeJson('test');
  const key = dataKey(0, content);
  const bytes = await compress(content);
  await store.put(key, bytes);
  if ((await store.putIf(key, bytes, `"${'0'.repeat(32)}"`)) === undefined) return;
  const message = `the server of ${store.url} ignores If-Match, so two writers could destroy a backup: use another one`;
  throw new MemoirError('OptionInvalid', message);
}
