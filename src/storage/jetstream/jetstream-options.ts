import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { NatsOptions } from './nats-client.js';

/** The options of `jetstreamLog` that are specific to JetStream. */
export interface JetStreamOptions extends NatsOptions {
  /**
   * The name of the log, of letters, digits, `-` and `_`. Its streams are `memoir_<name>_blocks` and
   * `memoir_<name>_values`, its subjects start with `memoir.<name>.`.
   */
  readonly name: string;
  /** How many servers store each block, if the log is new: 1, 3 or 5. Default: 3. */
  readonly replicas?: number;
  /**
   * The size limit of each of its two streams in bytes, if the log is new. JetStream reserves the space. Set it: a log
   * that fills the storage of the servers (`max_file_store`) stops until they have more, and not even old blocks can be
   * removed. Default: no limit.
   */
  readonly streamBytesMax?: number;
}

export const JETSTREAM_OPTIONS = [
  'name',
  'servers',
  'connection',
  'domain',
  'apiPrefix',
  'timeoutMs',
  'replicas',
  'streamBytesMax',
];

/** @throws `OptionInvalid` */
export function checkJetStreamOptions(options: JetStreamOptions): void {
  checkOptions('JetStreamBlockStore', options, JETSTREAM_OPTIONS);
  const { name, servers, domain, apiPrefix, replicas = 3, streamBytesMax = 1 } = options;
  const invalid = (path: string, rule: string): MemoirError =>
    new MemoirError('OptionInvalid', `${path} of JetStreamBlockStore ${rule}`, { path });
  if (!/^[\w-]+$/.test(name)) throw invalid('name', `must have letters, digits, - and _, got ${show(name)}`);
  if (!Array.isArray(servers) || servers.length === 0) throw invalid('servers', 'must be the URLs of the servers');
  if (![1, 3, 5].includes(replicas)) throw invalid('replicas', `must be 1, 3 or 5, got ${show(replicas)}`);
  if (!Number.isSafeInteger(streamBytesMax) || streamBytesMax < 1)
    throw invalid('streamBytesMax', `must be a number of bytes, got ${show(streamBytesMax)}`);
  if (domain !== undefined && !matches(domain, /^[^\s.*>]+$/))
    throw invalid('domain', `must be a name without spaces, dots and wildcards, got ${show(domain)}`);
  if (apiPrefix !== undefined && !matches(apiPrefix, /^[^\s.*>]+(\.[^\s.*>]+)*\.?$/))
    throw invalid('apiPrefix', `must be a subject without wildcards, got ${show(apiPrefix)}`);
  if (domain !== undefined && apiPrefix !== undefined) throw invalid('apiPrefix', 'must not be given with domain');
  // The value is not shown, because it has a password.
  if (servers.some((server) => String(server).includes('@')))
    throw invalid('servers', 'must not have a user: use user and pass in connection');
}

function matches(value: unknown, pattern: RegExp): boolean {
  return typeof value === 'string' && pattern.test(value);
}
