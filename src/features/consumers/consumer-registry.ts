import type { AnyBatch } from '../../log/batch.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import type { Marker } from '../../log/streams/cursor.js';
import type { AnyStreamOptions } from '../../log/streams/streams.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { StoreParts } from '../../core/store-parts.js';
import { limitOrDefault } from '../../core/store-settings.js';

export type HoldLimit = Pick<ConsumerPosition, 'maxBytes' | 'maxAgeMs'>;

export interface NamedFollowOptions extends AnyStreamOptions {
  readonly name?: unknown;
  readonly holdLimit?: { readonly bytes?: unknown; readonly ageMs?: unknown };
}

/** A checked call of `follow` with a name. */
export interface FollowRequest {
  readonly name: string;
  readonly limit: HoldLimit;
  readonly stream: AnyStreamOptions;
}

/** The named consumers of a store. */
export interface ConsumerRegistry {
  follow(request: FollowRequest): AsyncIterableIterator<AnyBatch | Marker>;
  list(): readonly ConsumerPosition[];
  remove(name: string): Promise<void>;
  /** Ends the iterations, and writes the positions for the last time. */
  close(): Promise<void>;
}

/** @throws `OptionInvalid`, `StoreClosed` */
export function followRequest(
  { streams, settings }: StoreParts,
  { name, holdLimit = {}, ...options }: NamedFollowOptions,
): FollowRequest {
  streams.checkOpen();
  if (typeof name !== 'string' || name === '')
    throw new MemoirError('OptionInvalid', `name must be a string that is not empty, got ${show(name)}`);
  if (options.hold !== true) throw new MemoirError('OptionInvalid', 'name needs { hold: true }');
  checkOptions('holdLimit', holdLimit, ['bytes', 'ageMs']);
  const limit = {
    maxBytes: limitOrDefault('holdLimit.bytes', holdLimit.bytes, settings.pinnedBytesMax / 2),
    maxAgeMs: limitOrDefault('holdLimit.ageMs', holdLimit.ageMs, Infinity),
  };
  // The consumer holds the batches, also while no iterator does.
  return { name, limit, stream: { ...options, label: name, hold: false } };
}
