import { equalPlain, sizeOf, type AnyBatch, type TableDefinition } from '../../../core/facade.js';
import { idBytes, idOfAll } from '../../../query/facade.js';
import { addInOrder, type Dated, indexAfter, KeyTimeline, type Removal } from './key-timeline.js';
import type { Row } from './policy.js';

/** A version of a row that a batch has updated or deleted. */
interface OldVersion extends Removal {
  readonly key: readonly unknown[];
  readonly isDeleted: boolean;
}

/** What the rules of a user need to know about a table. */
export class TableNeeds {
  /** The fields that the rules read. */
  readonly fields = new Set<string>();
  /** The fields on which the rules join this table. If there are none, only deletes matter. */
  readonly linked = new Set<string>();
  /** The field lists by which the rules look up removed rows, keyed by their JSON. */
  readonly lookups = new Map<string, readonly string[]>();
  /** The fields of those `lookups` that are unique keys. A row whose unique key changes counts as removed, too. */
  readonly naming = new Set<string>();
  /** The field lists by which the rules look up the rows of earlier states, keyed by their JSON. */
  readonly versionLookups = new Map<string, readonly string[]>();
  /** The fields that become null when the row that they refer to is deleted. */
  readonly unlinkable: readonly string[];
  /** The field that says when a row expires. */
  readonly expires: string | undefined;
  readonly primaryKey: readonly string[];

  constructor({ references, expires, primaryKey }: TableDefinition) {
    this.primaryKey = primaryKey;
    this.expires = expires;
    this.unlinkable = references.flatMap(({ fields, onDelete }) => (onDelete === 'setNull' ? fields : []));
  }

  /** Grows with each addition. */
  get size(): number {
    return this.fields.size + this.linked.size + this.lookups.size + this.naming.size + this.versionLookups.size;
  }
}

export interface Versions {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** The memory of an entry without its row and its id. */
const ENTRY_BYTES = 500;

const UNCHANGED = new KeyTimeline();

/** The inserts, deletes and changes of links that have been found in a table. Each change must be added only once. */
export class TableTimeline {
  /** Empty unless the table has `versionLookups`. */
  readonly oldVersions = new OldVersions();
  readonly #needs: TableNeeds;
  readonly #keys = new Map<unknown, KeyTimeline>();
  /** By the name of a lookup, and the id of its values. */
  readonly #removals = new Map<string, Map<unknown, Removal[]>>();

  constructor(needs: TableNeeds) {
    this.#needs = needs;
    for (const name of needs.lookups.keys()) this.#removals.set(name, new Map());
  }

  /** Records a change, and returns the memory that it takes, in bytes. */
  add({ offset, at }: Pick<AnyBatch, 'offset' | 'at'>, key: unknown, versions: Versions): number {
    const { before, after } = versions;
    const { expires } = this.#needs;
    // A transaction first deletes expired rows. If it then uses one of their keys, its batch has an update.
    const isReplaced = expires !== undefined && after !== undefined && Number(before?.[expires] ?? Infinity) <= at;
    const add = (one: Versions): number => this.#add(offset, key, one) + this.#addOldVersion(offset, [key].flat(), one);
    const bytes = isReplaced ? add({ before, after: undefined }) + add({ before: undefined, after }) : add(versions);
    return bytes && bytes + idBytes(idOfAll([key].flat()));
  }

  #add(offset: number, key: unknown, { before, after }: Versions): number {
    const { linked, unlinkable, lookups, naming } = this.#needs;
    if (before === undefined) {
      if (linked.size === 0) return 0;
      this.#timelineFor(key).addInsert(offset);
      return ENTRY_BYTES;
    }
    if (after === undefined) {
      const removal = this.#addRemoval(offset, before);
      this.#timelineFor(key).addDelete(removal);
      return ENTRY_BYTES + (1 + lookups.size) * sizeOf(removal);
    }
    const changed = [...linked].filter((field) => !equalPlain(before[field], after[field]));
    if (changed.length > 0) this.#timelineFor(key).addUpdate(offset, changed);
    // Keep the old version: the reference or unique key that it loses may have denied access to other rows.
    const isUnlinked = lookups.size > 0 && unlinkable.some((field) => !isNull(before[field]) && isNull(after[field]));
    if (isUnlinked || changed.some((field) => naming.has(field)))
      return ENTRY_BYTES + (1 + lookups.size) * sizeOf(this.#addRemoval(offset, before));
    return changed.length > 0 ? ENTRY_BYTES : 0;
  }

  #addOldVersion(offset: number, key: readonly unknown[], { before, after }: Versions): number {
    const { fields, primaryKey, versionLookups } = this.#needs;
    if (versionLookups.size === 0) return 0;
    if (before === undefined) {
      this.oldVersions.addInsert(key, offset);
      return ENTRY_BYTES;
    }
    if (after !== undefined && [...fields].every((field) => equalPlain(before[field], after[field]))) return 0;
    const row = Object.fromEntries([...primaryKey, ...fields].map((field) => [field, before[field]]));
    const lookups = [...versionLookups].flatMap(([name, lookup]) => {
      const values = linkValues(row, lookup);
      return values === undefined ? [] : [[name, values] as const];
    });
    this.oldVersions.add({ offset, key, row, isDeleted: after === undefined }, lookups);
    return ENTRY_BYTES + (1 + lookups.length) * sizeOf(row);
  }

  of(key: readonly unknown[]): KeyTimeline {
    return this.#keys.get(idOfAll(key)) ?? UNCHANGED;
  }

  /** The last versions of the rows with some values that were deleted, or lost a link, after an offset. */
  *removedAfter(offset: number, fields: readonly string[], values: readonly unknown[]): Iterable<Row> {
    const removals = this.#removals.get(JSON.stringify(fields))!.get(idOfAll(values)) ?? [];
    for (let index = indexAfter(removals, offset); index < removals.length; index++) yield removals[index]!.row;
  }

  #timelineFor(key: unknown): KeyTimeline {
    const id = idOfAll([key].flat());
    const timeline = this.#keys.get(id) ?? new KeyTimeline();
    this.#keys.set(id, timeline);
    return timeline;
  }

  #addRemoval(offset: number, version: Row): Removal {
    const { fields, lookups } = this.#needs;
    const row = Object.fromEntries(Object.entries(version).filter(([field]) => fields.has(field)));
    const removal = { offset, row };
    for (const [name, lookup] of lookups) {
      const values = linkValues(row, lookup);
      if (values === undefined) continue;
      const byValues = this.#removals.get(name)!;
      const removals = byValues.get(idOfAll(values)) ?? [];
      byValues.set(idOfAll(values), removals);
      addInOrder(removals, removal);
    }
    return removal;
  }
}

/** The values of some fields; undefined if one of them links to nothing. */
export function linkValues(row: Row, fields: readonly string[]): unknown[] | undefined {
  const values = fields.map((field) => row[field]);
  return values.some((value) => isNull(value) || Number.isNaN(value)) ? undefined : values;
}

function isNull(value: unknown): boolean {
  return value === null || value === undefined;
}

/** The versions that the rows of a table had in earlier states. Changes can be added in any order. */
class OldVersions {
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
