import { equalPlain } from '../../../core/facade.js';
import { buildRequiredIndexes, enforceableIndexes, type Constraint, type FullParts } from '../../../store/facade.js';

/**
 * Makes the leader's store enforce the unique indexes of the next release, so that the data still fit that release when
 * it leads. An index that the rows already violate is left out: its deploy has failed, and may be a mistake.
 */
export class RequiredIndexes {
  #all: readonly Constraint[] = [];
  #stopWatching: (() => void) | undefined;

  get all(): readonly Constraint[] {
    return this.#all;
  }

  /** Call it between transactions. Batches may be pending, because reverting them is an ordinary write. */
  set({ engine, settings, feed }: FullParts, indexes: readonly Constraint[]): void {
    const distinct = indexes.filter((index, i) => indexes.findIndex((one) => equalPlain(one, index)) === i);
    if (equalPlain(distinct, this.#all)) return;
    this.#all = distinct;
    const releases = settings.releases!;
    const own = enforceableIndexes(releases);
    const lacking = distinct.filter((index) => !own.some((one) => equalPlain(one, index)));
    const build = (): void => buildRequiredIndexes(engine, releases, lacking, { skipsViolated: true });
    build();
    this.#stopWatching?.();
    // A restore or an erasure replaces the tables.
    this.#stopWatching = lacking.length > 0 ? feed.add({ reset: build }) : undefined;
  }
}
