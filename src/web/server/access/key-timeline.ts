import { binarySearch } from '../../../core/facade.js';
import type { Row } from './policy.js';

/** A version of a row that a batch has removed, with only the fields that rules read. */
export interface Removal {
  readonly offset: number;
  readonly row: Row;
}

/** What has happened to one primary key, as far as access rules depend on it. Entries can be added in any order. */
export class KeyTimeline {
  /** The lists are ordered by offset. */
  #inserts: Dated[] | undefined;
  #deletes: Removal[] | undefined;
  /** By field: the updates that have changed it. */
  #updates: Map<string, Dated[]> | undefined;

  addInsert(offset: number): void {
    addInOrder((this.#inserts ??= []), { offset });
  }

  addDelete(removal: Removal): void {
    addInOrder((this.#deletes ??= []), removal);
  }

  addUpdate(offset: number, fields: readonly string[]): void {
    this.#updates ??= new Map();
    for (const field of fields) {
      if (!this.#updates.has(field)) this.#updates.set(field, []);
      addInOrder(this.#updates.get(field)!, { offset });
    }
  }

  /** When the key was last inserted, or one of some fields last changed, up to an offset; 0 if that is not recorded. */
  lastSet(fields: readonly string[], upTo: number): number {
    const lists = [this.#inserts, ...fields.map((field) => this.#updates?.get(field))];
    return Math.max(...lists.map((list = []) => list[indexAfter(list, upTo) - 1]?.offset ?? 0));
  }

  /** The delete that ends the row which had the key at an offset; undefined if that row still exists. */
  deleteAfter(offset: number): Removal | undefined {
    return firstAfter(this.#deletes, offset);
  }

  get lastDelete(): Removal | undefined {
    return this.#deletes?.at(-1);
  }

  /** True if a row had the key at an offset. */
  existedAt(offset: number, existsNow: boolean): boolean {
    const inserted = firstAfter(this.#inserts, offset)?.offset ?? Infinity;
    const deleted = this.deleteAfter(offset)?.offset ?? Infinity;
    // Within one batch, the delete comes first.
    return Math.min(inserted, deleted) === Infinity ? existsNow : deleted <= inserted;
  }
}

export interface Dated {
  readonly offset: number;
}

export function addInOrder<A extends Dated>(list: A[], item: A): void {
  list.splice(indexAfter(list, item.offset), 0, item);
}

export function indexAfter(list: readonly Dated[], offset: number): number {
  return binarySearch(0, list.length, (index) => list[index]!.offset > offset);
}

function firstAfter<A extends Dated>(list: readonly A[] | undefined, offset: number): A | undefined {
  return list?.[indexAfter(list, offset)];
}
