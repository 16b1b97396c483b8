export interface StoredObject {
  readonly bytes: Uint8Array;
  /** Changes with the bytes. */
  readonly etag: string;
  /** True if the bucket keeps the old version when the object is replaced or deleted. */
  readonly isVersioned?: boolean;
}

/**
 * The objects under one prefix of a bucket. Reads see all completed writes.
 *
 * Every method can reject with `LogRefused`. A `put` or `delete` that has rejected may still take effect, which is
 * harmless: only `putIf` commits.
 */
export interface ObjectStore {
  /** For messages. */
  readonly url: string;
  /** Undefined only if the object certainly does not exist. */
  get(key: string): Promise<StoredObject | undefined>;
  put(key: string, bytes: Uint8Array): Promise<void>;
  /**
   * Writes an object if its ETag is `etag`, or, when `etag` is undefined, if it does not exist. Returns the new ETag,
   * or undefined if the condition failed. It also fails for a retry whose first attempt succeeded.
   *
   * @throws (rejects) `OutcomeUnknown` if it may have taken effect, or take effect later; `LogRefused` if it has not
   */
  putIf(key: string, bytes: Uint8Array, etag: string | undefined): Promise<string | undefined>;
  /** Succeeds if the object does not exist. */
  delete(key: string): Promise<void>;
  /** All keys that begin with a prefix. */
  list(prefix: string): AsyncIterable<string>;
}

const CONCURRENT_REQUESTS = 8;

/** Makes a request for each item, several at a time. None is still running when it rejects. */
export async function requestEach<A, B>(items: readonly A[], request: (item: A) => Promise<B>): Promise<B[]> {
  const results: B[] = [];
  for (let i = 0; i < items.length; i += CONCURRENT_REQUESTS) {
    const running = items.slice(i, i + CONCURRENT_REQUESTS).map(request);
    await Promise.allSettled(running);
    results.push(...(await Promise.all(running)));
  }
  return results;
}
