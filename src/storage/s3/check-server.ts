import { MemoirError } from '../../platform/errors.js';
import { createWarning } from '../../platform/warnings.js';
import { compress, dataKey, encodeJson } from './blobs.js';
import type { ObjectStore } from './object-store.js';

/** The check is retried, because another writer's garbage collection can delete the test object. */
const ATTEMPTS = 3;

const CONTENT = encodeJson('test');
const KEY = dataKey(0, CONTENT);

/**
 * Tests that conditional writes succeed and fail when they should.
 *
 * Conditional writes are documented for:
 *
 * - Amazon S3: https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html
 * - Scaleway: https://www.scaleway.com/en/docs/object-storage/api-cli/using-conditional-writes
 * - Cloudflare R2: https://developers.cloudflare.com/r2/api/s3/conditional-operations/, with its rate limit at
 *   https://developers.cloudflare.com/r2/platform/limits
 *
 * They are reported to be missing in:
 *
 * - Backblaze B2: https://github.com/sathinduga/obsidian-s3-sync-and-backup/issues/78
 * - Google Cloud Storage: https://github.com/gaul/undocumented-s3-apis/issues/4
 * - Garage: https://deuxfleurs-org-garage-38.mintlify.app/api/s3/object-operations
 *
 * MinIO was tested in its release 2025-01-20, outside CI.
 *
 * @throws (rejects) `OptionInvalid`, `LogRefused`
 */
export async function checkServer(store: ObjectStore, onWarning: (warning: MemoirError) => void): Promise<void> {
  const bytes = await compress(CONTENT);
  let fault: string | undefined;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    await store.put(KEY, bytes);
    const object = await store.get(KEY);
    fault = object === undefined ? 'does not return what was written' : await findFault(store, bytes, object.etag);
    if (fault !== undefined) continue;
    if (object!.isVersioned === true) onWarning(versioningWarning(store));
    return;
  }
  throw unsupportedServerError(store, fault!);
}

async function findFault(store: ObjectStore, bytes: Uint8Array, etag: string): Promise<string | undefined> {
  // This comes first, so that the next test sends its ETag in the form that the server accepts.
  if ((await store.putIf(KEY, bytes, etag)) === undefined) return 'refuses If-Match with the correct ETag';
  if ((await store.putIf(KEY, bytes, `"${'0'.repeat(32)}"`)) !== undefined) return 'ignores If-Match';
  if ((await store.putIf(KEY, bytes, undefined)) !== undefined) return 'ignores If-None-Match';
  return undefined;
}

export function unsupportedServerError({ url }: ObjectStore, fault: string): MemoirError {
  const message = `the server of ${url} ${fault}, so it cannot keep two writers apart: use another provider`;
  return new MemoirError('OptionInvalid', message, { reason: 'BucketUnusable' });
}

function versioningWarning({ url }: ObjectStore): MemoirError {
  const message =
    `the bucket of ${url} has versioning, so erased values and deleted history remain in noncurrent versions. ` +
    'A lifecycle rule with "NoncurrentVersionExpiration": { "NoncurrentDays": 1 } deletes those. ' +
    'Suspending versioning does not';
  return createWarning('BucketVersioned', {}, message);
}
