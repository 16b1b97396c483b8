// The background projections of each store, which its erasures must reach.

import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { canBuild } from '../../../projections/new-build.js';
import type { OlderBatches } from '../../../projections/refolded-batches.js';
import type { ErasureParts } from '../erasure-parts.js';

export interface FollowerParts {
  /** The store that is followed. */
  readonly source: ErasureParts;
  readonly older: OlderBatches | undefined;
  /** The store that has the projection's tables. */
  readonly parts: ErasureParts;
  readonly definition: () => ProjectionDefinition;
  /** Removes all rows and history of the projection. */
  readonly clear: () => void;
}

const followers = new WeakMap<ErasureParts, Set<FollowerParts>>();
const sources = new WeakMap<ErasureParts, ErasureParts>();

/** Returns a function that removes the follower. */
export function addFollower(follower: FollowerParts): () => void {
  const all = followers.getOrInsertComputed(follower.source, () => new Set<FollowerParts>()).add(follower);
  sources.set(follower.parts, follower.source);
  return () => void all.delete(follower);
}

/** The projections that follow a store, each before those that follow it in turn. */
export function followersOf(source: ErasureParts): readonly FollowerParts[] {
  return [...(followers.get(source) ?? [])].flatMap((one) => [one, ...followersOf(one.parts)]);
}

/** A store, and the stores that it follows directly or indirectly. */
export function withSources(parts: ErasureParts): readonly ErasureParts[] {
  const source = sources.get(parts);
  return source === undefined ? [parts] : [parts, ...withSources(source)];
}

/**
 * A stamp of a store and of the stores that it follows. The older batches of a background projection are folded from
 * theirs, so an erasure there invalidates a read before the projection has applied it.
 */
export function stampWithSources(parts: ErasureParts): Pick<HistoryStamp, 'isValid' | 'wasErased'> {
  const stamps = withSources(parts).map(({ log }) => log.stamp());
  return {
    get isValid() {
      return stamps.every((stamp) => stamp.isValid);
    },
    get wasErased() {
      return stamps.some((stamp) => stamp.wasErased);
    },
  };
}

/** True while an erasure runs in a store, or in one that it follows. */
export function isErasing(parts: ErasureParts): boolean {
  return withSources(parts).some(({ erasures }) => erasures.isRunning);
}

export async function whenNotErasing(parts: ErasureParts): Promise<void> {
  while (isErasing(parts)) for (const { erasures } of withSources(parts)) await erasures.whenIdle();
}

/** The background projections that an erasure must reach, and whether each can be folded again. */
export function runningFollowers(erased: ErasureParts): readonly { name: string; canRefold: boolean }[] {
  return followersOf(erased)
    .filter(({ parts }) => parts.streams.isOpen)
    .map(({ source, older, definition }) => ({
      name: definition().name,
      canRefold: canBuild(source, older, definition()),
    }));
}
