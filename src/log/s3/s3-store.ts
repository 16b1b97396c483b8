import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';

import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { unlessAborted } from '../../platform/async/abort.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import type { ObjectStore, StoredObject } from './object-store.js';

/** How requests are watched and stopped. */
export interface S3Settings {
  readonly signal?: AbortSignal | undefined;
  /** Called with the size of each piece that was sent or received. */
  readonly onTransfer?: (bytes: number) => void;
  /** How long a request may make no progress, in ms. The client has no such limit by default. */
  readonly stallMs?: number;
}

const STALL_MS = 10_000;

/** An upload reports no progress, so it gets the time that it needs at this speed. */
const SLOWEST_BYTES_PER_MS = 32;

/** For stalled requests and broken downloads. The client itself retries other failures, such as a 503. */
const ATTEMPTS = 3;

type Send<A> = (options: { readonly abortSignal: AbortSignal }, onProgress: () => void) => Promise<A>;

/** A prefix in S3. The client finds its credentials, region and endpoint as in any other program. */
export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #settings: S3Settings;
  readonly #client: S3Client;

  /** @throws `OptionInvalid` */
  constructor(url: string, settings: S3Settings = {}) {
    const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(\/[^?#]*)?$/i.exec(url) ?? [];
    const steps = path.split('/').filter((step) => step !== '');
    if (bucket === undefined || steps.includes('.') || steps.includes('..'))
      throw new MemoirError('OptionInvalid', 'write s3://bucket/prefix, with keys and endpoint in the environment');
    this.url = `s3://${[bucket, ...steps].join('/')}`;
    this.#bucket = bucket;
    this.#prefix = steps.map((step) => `${step}/`).join('');
    this.#settings = settings;
    // Other servers rarely have a host name for each bucket, and the client reads no variable for this option.
    const forcePathStyle = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].some((name) => Boolean(process.env[name]));
    this.#client = new S3Client({ forcePathStyle });
  }

  get(key: string): Promise<StoredObject | undefined> {
    return this.#request(`read ${key}`, 0, async (options, onProgress) => {
      try {
        const { Body, ETag } = await this.#client.send(new GetObjectCommand(this.#address(key)), options);
        onProgress();
        const chunks: Uint8Array[] = [];
        for await (const chunk of Body as AsyncIterable<Uint8Array>) {
          chunks.push(chunk);
          onProgress();
          this.#settings.onTransfer?.(chunk.length);
        }
        return { bytes: concatBytes(chunks), etag: ETag! };
      } catch (error) {
        // A missing bucket is a 404, too. Without the permission to list, a missing key is a 403.
        if (error instanceof S3ServiceException && error.name === 'NoSuchKey') return undefined;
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

  putIf(key: string, bytes: Uint8Array, etag: string | undefined): Promise<string | undefined> {
    const condition = etag === undefined ? { IfNoneMatch: '*' } : { IfMatch: etag };
    const input = { ...this.#address(key), ...condition, Body: bytes };
    return this.#request(`write ${key}`, bytes.length, async (options) => {
      try {
        return (await this.#client.send(new PutObjectCommand(input), options)).ETag;
      } catch (error) {
        if (isFailedCondition(error)) return undefined;
        throw error;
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

  close(): void {
    this.#client.destroy();
  }

  #address(key: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + key };
  }

  async #request<A>(what: string, sentBytes: number, send: Send<A>): Promise<A> {
    const { signal, stallMs = STALL_MS } = this.#settings;
    for (let attempt = 1; ; attempt++) {
      const stall = new AbortController();
      const limitMs = stallMs + sentBytes / SLOWEST_BYTES_PER_MS;
      const timer = setTimeout(() => stall.abort(new Error('the server does not answer')), limitMs);
      const abortSignal = signal === undefined ? stall.signal : AbortSignal.any([signal, stall.signal]);
      const download = { hasBegun: false };
      const onProgress = (): void => {
        download.hasBegun = true;
        timer.refresh();
      };
      try {
        // The client's search for credentials takes no signal.
        return await unlessAborted(send({ abortSignal }, onProgress), abortSignal, () => abortSignal.reason as Error);
      } catch (error) {
        const isStalled = stall.signal.aborted;
        if ((isStalled || download.hasBegun) && attempt < ATTEMPTS) continue;
        const cause: unknown = isStalled ? stall.signal.reason : error;
        throw new MemoirError('LogRefused', `cannot ${what} in ${this.url}: ${describe(cause)}`, { cause });
      } finally {
        clearTimeout(timer);
      }
    }
  }
}

/** See https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html */
function isFailedCondition(error: unknown): boolean {
  if (!(error instanceof S3ServiceException)) return false;
  const status = error.$metadata.httpStatusCode;
  return status === 412 || status === 409 || error.name === 'NoSuchKey';
}

function describe(error: unknown): string {
  const message = messageOf(error).replace(/\.$/, '');
  return error instanceof S3ServiceException ? `${message} (${error.$metadata.httpStatusCode} ${error.name})` : message;
}
