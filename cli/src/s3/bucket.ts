import type * as S3 from 'memoir/internal/s3';

import { EXIT, Failure, isMemoirError } from '../failure.js';

/** The prefix that a command works on, and the code for it, which needs an optional peer. */
export interface Bucket {
  readonly s3: typeof S3;
  readonly store: S3.S3Store;
}

export function isS3Url(text: string): boolean {
  return /^s3:\/\//i.test(text);
}

/** Explains a failed import of an entry that needs the optional peer. */
export function needingAws<A>(entry: Promise<A>): Promise<A> {
  return entry.catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw error;
    throw new Failure(EXIT.failed, 's3:// needs the AWS client: run "npm install @aws-sdk/client-s3"');
  });
}

export async function withBucket<A>(
  url: string,
  settings: S3.S3Settings,
  use: (bucket: Bucket) => Promise<A>,
): Promise<A> {
  const s3 = await needingAws(import('memoir/internal/s3'));
  const store = new s3.S3Store(url, settings);
  try {
    return await use({ s3, store });
  } catch (error) {
    if (settings.signal?.aborted === true) throw new Failure(EXIT.interrupted, 'interrupted');
    return throwWithAdvice(error);
  } finally {
    store.close();
  }
}

export function throwWithAdvice(error: unknown): never {
  if (!isMemoirError(error)) throw error;
  if (error.code === 'LineageChanged') throw new Failure(EXIT.usage, error.message);
  // The usual advice is for folders.
  if (error.code === 'Damaged' && isS3Url(error.file ?? ''))
    throw new Failure(EXIT.damaged, `${error.message}. If the data folder is intact, back it up to another prefix`);
  throw error;
}

export function noBackup(url: string): Failure {
  return new Failure(EXIT.unreadable, `${url} has no backup`);
}

const S3_FLAGS = {
  retain: '--retain',
  environment: '--environment',
  newGeneration: '--new-generation',
  failFast: '--fail-fast',
  generation: '--generation',
  ifEmpty: '--if-empty',
};

export function refuseS3Flags(options: object): void {
  for (const [name, flag] of Object.entries(S3_FLAGS))
    if (name in options) throw new Failure(EXIT.usage, `${flag} needs a backup in s3://bucket/prefix`);
}
