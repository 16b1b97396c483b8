import { idOfAll } from '../../../query/facade.js';
import { addInOrder, indexAfter, type Dated, type Removal } from './key-timeline.js';

/** A version of a row that a batch has updated or deleted. */
export interface OldVersion extends Removal {
  readonly key: readonly unknown[];
  readonly isDeleted: boolean;
}

/** The versions that the rows of a table had in earlier states. Changes can be added in any order. */
export class OldVersions {
  /** By the id of a key: its changes, including inserts, ordered by offset. */
  readonly #changes = new Map<unknown, Dated[]>();
  /** By the id of a lookup's name and values, ordered by offset. */
  readonly #found = new Map<unknown, OldVersion[]>();

  addInsert(key: readonly unknown[], offset: number): void {
    addTo(this.#changes, key, { offset });
  }

  /** @param lookups the values by which the version can be found, by the JSON of their field names */
  add(version: OldVersion, lookups: Iterable<readonly [string, readonly unknown[]]>): void {
    addTo(this.#changes, version.key, version);
    for (const [name, values] of lookups) addTo(this.#found, [name, ...values], version);
  }

  hasChangedAfter(key: readonly unknown[], offset: number): boolean {
    return this.#firstChangeAfter(key, offset) !== undefined;
  }

  /** The rows that had some values in the state at an offset, and have changed since. */
  at(offset: number, fields: readonly string[], values: readonly unknown[]): OldVersion[] {
    const versions = this.#found.get(idOfAll([JSON.stringify(fields), ...values])) ?? [];
    return versions
      .slice(indexAfter(versions, offset))
      .filter((one) => this.#firstChangeAfter(one.key, offset) === one);
  }

  #firstChangeAfter(key: readonly unknown[], offset: number): Dated | undefined {
    const changes = this.#changes.get(idOfAll(key)) ?? [];
    return changes[indexAfter(changes, offset)];
  }
}

function addTo<A extends Dated>(lists: Map<unknown, A[]>, key: readonly unknown[], item: A): void {
  const id = idOfAll(key);
  const list = lists.get(id) ?? [];
  lists.set(id, list);
  addInOrder(list, item);
}
