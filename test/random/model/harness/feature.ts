import type { TestRandom } from '../../../support/random/test-random.js';
import type { KindName } from './kinds.js';
import type { Part } from './part.js';
import type { World } from './world.js';

/** A feature of memoir: what it adds to the definitions, to the model and to the programs. */
export interface Feature<S = unknown> {
  readonly name: string;
  /** The kinds of store that have it. Default: all. */
  readonly kinds?: readonly KindName[];
  /** Draws its definitions and options, as JSON. */
  settings?(random: TestRandom): S;
  /**
   * Called once for each program that has the feature, before the store is opened.
   *
   * @param tookEffect to be called whenever the feature has made a difference; only that counts as crossing others
   */
  start(world: World, tookEffect: () => void, settings: S): Part;
}

/** Infers the type of the settings. */
export const feature = <S>(definition: Feature<S>): Feature => definition;
