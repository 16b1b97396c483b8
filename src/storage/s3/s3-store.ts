import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';

import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { onAbort, unlessAborted } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { unsupportedServerError } from './check-server.js';
import type { ObjectStore, StoredObject } from './object-store.js';
import { unknownOutcomeError } from './retries.js';
import {
  describeFailure,
  isConcurrentWrite,
  isDenied,
  isFailedCondition,
  isMissingKey,
  isPermanent,
  isRejected,
  statusOf,
} from './s3-errors.js';

/** An `S3Client` of the AWS SDK. */
export interface BucketClient {
  send(command: never, options?: never): unknown;
}

/** How requests are sent, watched and stopped. */
export interface S3Settings {
  readonly client?: BucketClient | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with the size of each piece that was sent or received. */
  readonly onTransfer?: ((bytes: number) => void) | undefined;
  /** How long a request may make no progress, in ms. The client has no such limit by default. */
  readonly stallMs?: number;
}

const STALL_MS = 10_000;

/** An upload reports no progress, so it gets the time that it needs at this speed. */
const SLOWEST_BYTES_PER_MS = 32;

/** For stalled, broken, throttled and conflicting requests. The client itself retries other failures, such as a 503. */
const ATTEMPTS = 3;

/**
 * The pause after a throttled or conflicting request. R2 allows one write a second to a key:
 * https://developers.cloudflare.com/r2/platform/limits/
 */
const BUSY_MS = 1000;

type Send<A> = (options: { readonly abortSignal: AbortSignal }, onProgress: () => void) => Promise<A>;

interface Attempts {
  /** The attempts of a write that may have taken effect, including those that are still running. */
  unrejected: number;
}

/** A prefix in S3. */
export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #settings: S3Settings;
  readonly #closing = new AbortController();
  #client: S3Client;
  /** Whether the server needs ETags without quotes. Undefined until a write with If-Match has succeeded. */
  #stripsQuotes: boolean | undefined;

  /** @throws `OptionInvalid` */
  constructor(url: string, settings: S3Settings = {}) {
    ({ url: this.url, bucket: this.#bucket, prefix: this.#prefix } = parseS3Url(url));
    this.#settings = settings;
    this.#client = (settings.client as S3Client | undefined) ?? createClient();
    if (settings.signal?.aborted === true) this.close();
    onAbort(settings.signal, () => this.close());
  }

  get(key: string): Promise<StoredObject | undefined> {
    return this.#request(`read ${key}`, 0, async (options, onProgress) => {
      try {
        const { Body, ETag, VersionId } = await this.#client.send(new GetObjectCommand(this.#address(key)), options);
        onProgress();
        const chunks: Uint8Array[] = [];
        for await (const chunk of Body as AsyncIterable<Uint8Array>) {
          chunks.push(chunk);
          onProgress();
          this.#settings.onTransfer?.(chunk.length);
        }
        return { bytes: concatBytes(chunks), etag: ETag!, isVersioned: Boolean(VersionId) && VersionId !== 'null' };
      } catch (error) {
        if (isMissingKey(error)) return undefined;
        throw error;
      }
    });
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const input = { ...this.#address(key), Body: bytes };
    await this.#request('write an object', bytes.length, (options) =>
      this.#client.send(new PutObjectCommand(input), options),
    );
    this.#settings.onTransfer?.(bytes.length);
  }

  /** Also tries the ETag without quotes, which Ceph reportedly needs: https://github.com/block/buzz/issues/3002 */
  async putIf(key: string, bytes: Uint8Array, etag: string | undefined): Promise<string | undefined> {
    const attempts: Attempts = { unrejected: 0 };
    try {
      if (etag === undefined) return await this.#putIf(key, bytes, undefined, attempts);
      for (const stripsQuotes of this.#stripsQuotes === undefined ? [false, true] : [this.#stripsQuotes]) {
        const written = await this.#putIf(key, bytes, stripsQuotes ? etag.replaceAll('"', '') : etag, attempts);
        if (written === undefined) continue;
        this.#stripsQuotes = stripsQuotes;
        return written;
      }
      return undefined;
    } catch (error) {
      throw attempts.unrejected > 0 ? unknownOutcomeError(error) : error;
    }
  }

  #putIf(key: string, bytes: Uint8Array, etag: string | undefined, attempts: Attempts): Promise<string | undefined> {
    const condition = etag === undefined ? { IfNoneMatch: '*' } : { IfMatch: etag };
    const input = { ...this.#address(key), ...condition, Body: bytes };
    return this.#request(`write ${key}`, bytes.length, async (options) => {
      try {
        return (await this.#client.send(counted(new PutObjectCommand(input), attempts), options)).ETag;
      } catch (error) {
        if (isFailedCondition(error)) return undefined;
        throw statusOf(error) === 501 ? unsupportedServerError(this, 'has no conditional writes') : error;
      }
    });
  }

  async delete(key: string): Promise<void> {
    await this.#request(`delete ${key}`, 0, (options) =>
      this.#client.send(new DeleteObjectCommand(this.#address(key)), options),
    );
  }

  async *list(prefix: string): AsyncGenerator<string> {
    let token: string | undefined;
    do {
      const input = { Bucket: this.#bucket, Prefix: this.#prefix + prefix, ContinuationToken: token };
      const page = await this.#request('list the objects', 0, (options) =>
        this.#client.send(new ListObjectsV2Command(input), options),
      );
      for (const { Key } of page.Contents ?? []) yield Key!.slice(this.#prefix.length);
      token = page.IsTruncated === true ? page.NextContinuationToken : undefined;
    } while (token !== undefined);
  }

  /** Fails the running requests, and all later ones. */
  close(): void {
    this.#closing.abort();
    if (this.#settings.client === undefined) this.#client.destroy();
  }

  #address(key: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + key };
  }

  async #request<A>(what: string, sentBytes: number, send: Send<A>): Promise<A> {
    const { stallMs = STALL_MS } = this.#settings;
    const closing = this.#closing.signal;
    for (let attempt = 1; ; attempt++) {
      const client = this.#client;
      const request = new AbortController();
      const abortSignal = request.signal;
      const limitMs = stallMs + sentBytes / SLOWEST_BYTES_PER_MS;
      const timer = setTimeout(() => request.abort(new Error('the server does not answer')), limitMs);
      const stopListening = onAbort(closing, () => request.abort());
      const download = { hasBegun: false };
      const onProgress = (): void => {
        download.hasBegun = true;
        timer.refresh();
      };
      try {
        closing.throwIfAborted();
        // Race the request against the signal, since the AWS client's credential lookup cannot be aborted.
        return await unlessAborted(send({ abortSignal }, onProgress), abortSignal, () => abortSignal.reason as Error);
      } catch (error) {
        if (error instanceof MemoirError) throw error;
        const isBusy = statusOf(error) === 429 || isConcurrentWrite(error);
        if (!(abortSignal.aborted || download.hasBegun || isBusy) || attempt === ATTEMPTS)
          throw await this.#onFailure(client, what, abortSignal.aborted ? abortSignal.reason : error);
        if (isBusy) await platform.wait(BUSY_MS, closing);
      } finally {
        clearTimeout(timer);
        stopListening();
      }
    }
  }

  async #onFailure(client: S3Client, what: string, cause: unknown): Promise<MemoirError> {
    const isOwn = this.#settings.client === undefined;
    // Recreate the client after a denial: it never reloads credentials without an expiry, such as those in a file.
    if (isOwn && isDenied(cause) && client === this.#client) {
      client.destroy();
      this.#client = createClient();
    }
    const hasFixedKeys = isOwn && Boolean(process.env['AWS_ACCESS_KEY_ID']) && !process.env['AWS_PROFILE'];
    const lacksRegion = isOwn && (await client.config.region().catch(() => undefined)) === undefined;
    const isUnusable = lacksRegion || isPermanent(cause, hasFixedKeys);
    const message = `cannot ${what} in ${this.url}: ${describeFailure(cause)}`;
    return new MemoirError('LogRefused', message, {
      cause,
      ...(isUnusable && { reason: 'BucketUnusable' }),
    });
  }
}

/** Counts each attempt of a command. The client retries by itself, and reports only the error of its last attempt. */
function counted(command: PutObjectCommand, attempts: Attempts): PutObjectCommand {
  // This runs inside the retries, and outside the parser that turns an answer into an error (@smithy/core).
  command.middlewareStack.add(
    (next) => (request) => {
      attempts.unrejected++;
      return next(request).catch((error: unknown) => {
        if (isRejected(error)) attempts.unrejected--;
        throw error;
      });
    },
    { step: 'deserialize', priority: 'high' },
  );
  return command;
}

/** Splits and normalizes `s3://bucket/prefix`. @throws `OptionInvalid` */
export function parseS3Url(url: string): { readonly url: string; readonly bucket: string; readonly prefix: string } {
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(\/[^?#]*)?$/i.exec(url) ?? [];
  const steps = path.split('/').filter((step) => step !== '');
  if (bucket === undefined || steps.includes('.') || steps.includes('..'))
    throw new MemoirError('OptionInvalid', 'write s3://bucket/prefix, with keys and endpoint in the environment');
  return { url: `s3://${[bucket, ...steps].join('/')}`, bucket, prefix: steps.map((step) => `${step}/`).join('') };
}

/** The client finds its credentials, region and endpoint as in any other program. @throws `OptionInvalid` */
function createClient(): S3Client {
  // Default to path-style URLs for custom endpoints, which rarely have bucket hosts. The SDK has no variable for this.
  // A `client` that the caller passes keeps its own `forcePathStyle`.
  const hasEndpoint = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].some((name) => Boolean(process.env[name]));
  const pathStyle = process.env['MEMOIR_S3_PATH_STYLE'] ?? String(hasEndpoint);
  if (pathStyle !== 'true' && pathStyle !== 'false')
    throw new MemoirError('OptionInvalid', 'MEMOIR_S3_PATH_STYLE must be true or false');
  // The client passes its settings to its credential providers (`resolveAwsSdkSigV4Config` in @aws-sdk/core). Without
  // `ignoreCache`, these read each file only once in a process.
  const settings = { forcePathStyle: pathStyle === 'true', ignoreCache: true };
  return new S3Client(settings);
}
