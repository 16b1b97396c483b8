import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';

import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../platform/errors.js';
import { requestEach, type ObjectStore } from './object-store.js';

/** Bytes of any length, stored in immutable objects. */
export interface BlobRef {
  readonly keys: readonly string[];
  /** The length before compression. */
  readonly bytes: number;
}

/** Where the objects of one commit go. */
export interface Upload {
  readonly store: ObjectStore;
  /** The sequence number of the head object that will reference the uploaded objects. */
  readonly sequence: number;
}

/** The most that an object holds, before compression. */
export const OBJECT_BYTES = 2 ** 22;

export const DATA_PREFIX = 'data/';

export const compress: (bytes: Uint8Array) => Promise<Uint8Array> = promisify(gzip);

/** Undefined if the bytes are damaged. */
export function decompress(bytes: Uint8Array): Promise<Uint8Array | undefined> {
  return promisify(gunzip)(bytes).catch(() => undefined);
}

export function checksumOf(content: Uint8Array | string): string {
  return hash('sha256', content, 'hex').slice(0, 32);
}

/** The key depends on the content, so a commit that fails repeatedly does not pile up copies. */
export function dataKey(sequence: number, content: Uint8Array): string {
  return `${DATA_PREFIX}${sequence}-${checksumOf(content)}.gz`;
}

/** Undefined for an object that memoir has not written. */
export function sequenceOf(key: string): number | undefined {
  const digits = /^data\/(\d+)-[0-9a-f]{32}\.gz$/.exec(key)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

export async function writeBlob({ store, sequence }: Upload, content: Uint8Array): Promise<BlobRef> {
  const keys: string[] = [];
  for (let at = 0; at < content.length; at += OBJECT_BYTES) {
    const part = content.subarray(at, at + OBJECT_BYTES);
    const key = dataKey(sequence, part);
    await store.put(key, await compress(part));
    keys.push(key);
  }
  return { keys, bytes: content.length };
}

/** @throws (rejects) `Damaged`, with the object's URL as `file`, also if a later commit has deleted an object */
export async function readBlob(store: ObjectStore, { keys }: BlobRef): Promise<Uint8Array> {
  const parts = await requestEach(keys, async (key) => {
    const object = await store.get(key);
    if (object === undefined) throw objectError(store, key, 'is missing');
    const part = await decompress(object.bytes);
    if (part === undefined || dataKey(sequenceOf(key)!, part) !== key) throw objectError(store, key, 'is damaged');
    return part;
  });
  return concatBytes(parts);
}

export function objectError({ url }: ObjectStore, key: string, fault: string): MemoirError {
  return new MemoirError('Damaged', `${url}/${key} ${fault}`, { file: `${url}/${key}` });
}

export function encodeJson(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

export function decodeJson<A>(bytes: Uint8Array): A {
  return JSON.parse(new TextDecoder().decode(bytes)) as A;
}
