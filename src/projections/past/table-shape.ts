import { fromIds } from '../../codecs/evolution/from-ids.js';
import { canReadTable, couldReadTable } from '../../codecs/evolution/incompatibilities.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { toIds } from '../../codecs/evolution/to-ids.js';
import { definitionDigest } from '../../codecs/schema-history/digests.js';
import { allFieldNodes, type FieldNode } from '../../codecs/schema-history/field-node.js';
import { ResolvedDefinition, rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import type { TableSchema } from '../../codecs/schema/store-schema.js';

const shapes = new WeakMap<SchemaMapping, Map<string, TableShape | undefined>>();

/** How one release has stored a projection's table, compared with the current definition. */
export class TableShape {
  /** The same for all releases with the same definition of the table. */
  readonly id: string;
  readonly isCurrent: boolean;
  readonly isReadable: boolean;
  /** True if the release had fields that the current definition lacks. */
  readonly hasFurtherFields: boolean;
  readonly #mapping: SchemaMapping;
  readonly #table: string;
  readonly #stored: TableSchema;
  readonly #writer: ResolvedDefinition;
  readonly #reader: ResolvedDefinition;
  readonly #missing: readonly FieldNode[];

  private constructor(mapping: SchemaMapping, stored: TableSchema) {
    const now = mapping.tableOf(stored.name)!;
    this.#mapping = mapping;
    this.#table = now.name;
    this.#stored = stored;
    this.#writer = mapping.asWritten(stored);
    this.#reader = mapping.asDefined(now);
    this.id = idOf(stored, this.#writer);
    this.isCurrent = this.id === idOf(now, this.#reader);
    this.isReadable = canReadTable(mapping, now.name);
    // Fields cannot be matched across a migration step.
    const isComparable = this.isReadable && !this.isCurrent && stored.version === now.version;
    const fields = isComparable ? allFieldNodes(this.#reader.root) : [];
    this.#missing = fields.filter((node) => !this.#storedField(node));
    const sharedCount = fields.length - this.#missing.length;
    this.hasFurtherFields = isComparable && allFieldNodes(this.#writer.root).length > sharedCount;
  }

  /** Returns undefined if the release lacked the table. */
  static of(mapping: SchemaMapping, table: string): TableShape | undefined {
    const byTable = shapes.getOrInsertComputed(mapping, () => new Map());
    return byTable.getOrInsertComputed(table, () => {
      const stored = mapping.written.tables.find(({ name }) => mapping.tableOf(name)?.name === table);
      return stored && new TableShape(mapping, stored);
    });
  }

  /** The index of the release in the schema history; undefined if memoir recorded none yet. */
  get release(): number | undefined {
    return this.#mapping.written.record?.release;
  }

  /** The paths of the current fields that the release lacked. */
  get missingFields(): readonly string[] {
    return this.#missing.map(({ path }) => path);
  }

  /** Those of `missingFields` that an earlier writer may have had, as after a rollback. */
  get removedFields(): readonly string[] {
    const then = this.#asRecorded;
    return this.#missing.filter((node) => then?.identityAt(node) !== undefined).map(({ path }) => path);
  }

  /** True if the table had never had another definition when this schema was written. */
  get isFirst(): boolean {
    return this.#asRecorded?.identity?.definitions.length === 1;
  }

  /** True if a release without the table may save its rows in a form that no projection reads: see `UnknownTable`. */
  get mayBeGeneralized(): boolean {
    return (this.release !== undefined && !this.isFirst) || this.#writer.optionalWithDefault.length > 0;
  }

  /** True if the release could read rows of the other shape. Otherwise it ignored them. */
  couldRead(other: TableShape): boolean {
    return other.id === this.id || couldReadTable(other.#mapping, this.#mapping, this.#table);
  }

  /** True if a snapshot of this shape preserves all that the current definition reads from rows of the other. */
  preserves(other: TableShape): boolean {
    const { missingFields } = other;
    return this.isReadable && this.couldRead(other) && this.missingFields.every((one) => missingFields.includes(one));
  }

  /** Returns a function that removes the `missingFields` from a row, or resets them to their defaults. */
  rowNarrower(): (row: Row) => Row {
    if (this.#missing.length === 0) return (row) => row;
    const narrow = converter(this.#reader, this.#writer);
    const widen = converter(this.#writer, this.#reader);
    return (row) => widen(narrow(row));
  }

  /** The definition in the schema history that its writer knew. */
  get #asRecorded(): ResolvedDefinition | undefined {
    const { record } = this.#mapping.written;
    return record && ResolvedDefinition.of(this.#stored, 'tables', record);
  }

  #storedField(current: FieldNode): FieldNode | undefined {
    if (current.parent === undefined) return this.#writer.root;
    const ids = this.#reader.idsAt(current);
    const siblings = this.#storedField(current.parent)?.fields.values() ?? [];
    return [...siblings].find((node) => ids.includes(this.#writer.idAt(node)));
  }
}

/**
 * True if processes may have different rows of a table after a release has written. Either the current definition
 * discards rows or values of that release, which its readers keep. Or the release has run after the current definition,
 * and its snapshots may lack rows or values that a replay of its batches keeps.
 */
export function hasInterrupted(mapping: SchemaMapping, table: string): boolean {
  const { record } = mapping.written;
  const now = mapping.current.tables.find(({ name }) => name === table)!;
  const known = (record && rootIdentityOf(table, 'tables', record))?.definitions ?? [];
  const shape = TableShape.of(mapping, table);
  if (shape?.isCurrent === false && (!shape.isReadable || shape.hasFurtherFields)) return true;
  if (!known.some(([digest]) => digest === definitionDigest(now))) return shape === undefined && known.length > 0;
  // See `mayBeGeneralized`.
  if (shape === undefined) return known.length > 1 || mapping.asDefined(now).optionalWithDefault.length > 0;
  if (shape.isCurrent) return false;
  return shape.missingFields.length > 0 || !couldReadTable(undefined, mapping, table);
}

function idOf(table: TableSchema, { ids }: ResolvedDefinition): string {
  return `${definitionDigest(table)} ${JSON.stringify([table.primaryKey, ids])}`;
}

function converter(from: ResolvedDefinition, to: ResolvedDefinition): (row: Row) => Row {
  const withIds = toIds(from);
  // The target can require a field that the source lacks.
  const withNames = fromIds(to, { isLenient: true });
  return (row) => withNames(withIds(row, [])).row;
}
