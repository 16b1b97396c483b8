// The background projections of each store, which its erasures must reach.

import { getOrInsert } from '../../../platform/collections/maps.js';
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
  const all = getOrInsert(followers, follower.source, () => new Set<FollowerParts>()).add(follower);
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

/** What the receipt of an erasure says about background projections. Stopped ones have been cleared. */
export function followersInReceipt(erased: ErasureParts, offset: number) {
  const running = followersOf(erased).filter(({ parts }) => parts.streams.isOpen);
  const searched = running.filter(({ source, older, definition }) => !canBuild(source, older, definition()));
  return {
    searched: searched.map(({ definition }) => definition().name),
    notReached: running.map(
      ({ definition }) => `the background projection ${definition().name}, until it has folded batch ${offset}`,
    ),
  };
}
