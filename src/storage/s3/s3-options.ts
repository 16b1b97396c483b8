import type { BucketClient } from './s3-store.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { TIMER_MS_MAX } from '../../platform/platform.js';

/**
 * Where a backup is.
 *
 * If you set `AWS_ENDPOINT_URL`, memoir puts the bucket's name into the path of each request. If your provider needs
 * the name in the host name instead, set `MEMOIR_S3_PATH_STYLE=false`.
 *
 * To write a backup, memoir needs `s3:ListBucket` on the bucket, and `s3:GetObject`, `s3:PutObject` and
 * `s3:DeleteObject` on the objects under the backup's prefix. A restore needs only `s3:ListBucket` and `s3:GetObject`,
 * so give only those two permissions to staging, to monitors and to restore drills.
 *
 * If the bucket encrypts with a KMS key of your own, also allow `kms:GenerateDataKey` and `kms:Decrypt` on that key,
 * and check that its policy admits the role. A restore needs only `kms:Decrypt`.
 *
 * A bucket with versioning keeps what memoir deletes, and a version of the backup's head for each round. memoir warns
 * of such a bucket at each start, with the reason `BucketVersioned`.
 *
 * To delete the old versions after a day or more, give the bucket a lifecycle rule with `"Status": "Enabled"`,
 * `"NoncurrentVersionExpiration": { "NoncurrentDays": 1 }` and `"Expiration": { "ExpiredObjectDeleteMarker": true }`.
 * Limit the rule to your backup's prefix, as in `"Filter": { "Prefix": "shop/" }`.
 */
export interface BucketOptions {
  /** `s3://bucket/prefix`. Each store needs a prefix of its own. */
  readonly url: string;
  /**
   * Your `S3Client`, which memoir does not destroy. Default: one with the settings of the environment.
   *
   * A client that you pass has to renew its own credentials.
   */
  readonly client?: BucketClient | undefined;
  /** Called with the size of each piece that was sent or received. Default: none. */
  readonly onTransfer?: ((bytes: number) => void) | undefined;
}

/** What a backup deletes. */
export interface BackupRetentionOptions {
  /**
   * Deletes all that precedes a verified snapshot of this age. With `claimedLog`, that bounds the store's history after
   * a deploy, apart from the batches that named consumers still need. Default: forever.
   *
   * A restored store then lacks those batches and their events. A deploy downloads the backup's whole history, so the
   * store's `retain` is not enough: if that history exceeds four times `retain.bytes`, you get the warning
   * `BackupExceedsRetain`.
   */
  readonly retainMs?: number | undefined;
  /** Stops the backup if rewriting it after an erasure would lose batches that the folder lacks. Default: false. */
  readonly keepHistory?: boolean | undefined;
}

/** When a backup uploads, and how it ends. */
export interface BackupScheduleOptions {
  /** The time from the start of one upload round to the next, in ms. Default: 1000. */
  readonly everyMs?: number | undefined;
  /** How long the final upload is retried if it fails, in ms. Default: 20,000. */
  readonly lastRoundMs?: number | undefined;
  /** Called if the backup ends by itself, because no retry can help. `onError` gets the error, too. Default: none. */
  readonly onEnd?: ((error: MemoirError) => void) | undefined;
}

export const BUCKET_OPTIONS = ['url', 'client', 'onTransfer'];
export const RETENTION_OPTIONS = ['retainMs', 'keepHistory'];
export const SCHEDULE_OPTIONS = ['everyMs', 'lastRoundMs', 'onEnd'];

type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];

const TEXT: Rule = ['a text', (value) => typeof value === 'string' && value !== ''];
const FLAG: Rule = ['true or false', (value) => typeof value === 'boolean'];
const CALLBACK: Rule = ['a function', (value) => typeof value === 'function'];
const between = (min: number, max = TIMER_MS_MAX): Rule => [
  `a number from ${min} to ${max}`,
  (value) => typeof value === 'number' && value >= min && value <= max,
];
const TIMEOUT = between(1000);

const RULES: Readonly<Record<string, Rule>> = {
  url: TEXT,
  dir: TEXT,
  environment: TEXT,
  client: ['an S3Client', (value) => typeof (value as Partial<BucketClient> | null)?.send === 'function'],
  retainMs: between(1, Infinity),
  everyMs: between(0),
  lastRoundMs: between(0),
  takeoverMs: [`${TIMEOUT[0]}, or Infinity`, (value) => value === Infinity || TIMEOUT[1](value)],
  keepHistory: FLAG,
  newGeneration: FLAG,
  ifEmpty: FLAG,
  failFast: FLAG,
  onTransfer: CALLBACK,
  onError: CALLBACK,
  onRound: CALLBACK,
  onEnd: CALLBACK,
};

/** @throws `OptionInvalid` */
export function checkS3Options(subject: string, options: object, names: readonly string[]): void {
  checkOptions(subject, options, names);
  for (const [path, [expected, isValid]] of Object.entries(RULES)) {
    const value: unknown = Reflect.get(options, path);
    if (value === undefined ? path !== 'url' && path !== 'dir' : isValid(value)) continue;
    // A client is not shown, because its settings include its credentials.
    const got = path === 'client' ? '' : `, got ${show(value)}`;
    throw new MemoirError('OptionInvalid', `${path} of ${subject} must be ${expected}${got}`, { path });
  }
}

export function scheduleOf({ everyMs = 1000, lastRoundMs = 20_000 }: BackupScheduleOptions) {
  return { everyMs, lastRoundMs };
}
