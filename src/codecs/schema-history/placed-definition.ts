import type { RowSchema } from '../schema/store-schema.js';
import type { Shape } from '../shapes/shape.js';
import { definitionDigest } from './digests.js';
import { allPositions, Position } from './position.js';
import {
  findIdentity,
  idsOf,
  type FieldDefault,
  type Identity,
  type Ids,
  type Kind,
  type RootIdentity,
  type SchemaRecord,
} from './schema-history.js';

export interface Placement {
  readonly row: Shape;
  readonly version: number;
  readonly ids: Ids;
  /** Undefined if the history does not have this definition. */
  readonly identity: RootIdentity | undefined;
  /** The first release with this definition; −1 if the history does not have it. */
  readonly release: number;
  /** The release that uses the definition. It knows only the defaults recorded up to then. Default: `release`. */
  readonly usedBy?: number;
}

/** A definition of a table or an event type, with its names resolved to identities in a schema history. */
export class PlacedDefinition implements Placement {
  readonly row: Shape;
  readonly version: number;
  readonly ids: Ids;
  readonly identity: RootIdentity | undefined;
  readonly release: number;
  readonly usedBy: number;
  readonly root: Position;

  constructor({ row, version, ids, identity, release, usedBy = release }: Placement) {
    this.row = row;
    this.version = version;
    this.ids = ids;
    this.identity = identity;
    this.release = release;
    this.usedBy = Math.max(usedBy, release);
    this.root = Position.ofRow(row);
  }

  static of(definition: RowSchema, kind: Kind, record: SchemaRecord): PlacedDefinition {
    const identity = rootIdentityOf(definition.name, kind, record);
    const digest = definitionDigest(definition);
    const release = identity?.definitions.find(([one]) => one === digest)?.[1] ?? -1;
    return new PlacedDefinition({
      row: definition.row,
      version: definition.version,
      ids: idsOf(record.ids, kind, definition.name),
      identity,
      release,
      usedBy: record.release,
    });
  }

  idAt({ path, name }: Position): string {
    return this.ids[path] ?? name;
  }

  identityAt(position: Position): Identity | undefined {
    const { parent } = position;
    return parent === undefined ? this.identity : findIdentity(this.identityAt(parent)?.fields, this.idAt(position));
  }

  /** All ids of a field, newest first. */
  idsAt(position: Position): readonly string[] {
    return this.identityAt(position)?.ids.toReversed() ?? [this.idAt(position)];
  }

  /** The ids of the source field whose value is copied into this field in rows that lack it. */
  copiedIdsAt(position: Position): readonly string[] {
    const copy = this.defaultAt(position)?.copy;
    if (copy === undefined) return [];
    return findIdentity(this.identityAt(position.parent!)?.fields, copy)?.ids.toReversed() ?? [];
  }

  defaultAt(position: Position): FieldDefault | undefined {
    return this.identityAt(position)?.defaults?.find(({ version }) => version === this.version);
  }

  /** True if an absent optional field stays absent, because the writer already knew of the field's default. */
  omitsOnPurpose(position: Position): boolean {
    const isOptional = position.definitions.some(({ optional, isUnknown }) => optional && isUnknown !== true);
    return isOptional && (this.defaultAt(position)?.since ?? Infinity) <= this.usedBy;
  }

  /** True if one of its fields has had another name, or has a default. */
  get hasFieldHistory(): boolean {
    const fields = allPositions(this.root).slice(1);
    return fields.some((position) => this.idsAt(position).length > 1 || this.defaultAt(position) !== undefined);
  }

  /** Its optional fields that have a default. */
  get optionalWithDefault(): readonly Position[] {
    const isOptional = ({ definitions }: Position): boolean => definitions.some(({ optional }) => optional);
    return allPositions(this.root).filter((position) => isOptional(position) && this.defaultAt(position) !== undefined);
  }
}

export function rootIdOf(name: string, kind: Kind, ids: SchemaRecord['ids'] | undefined): string {
  return idsOf(ids, kind, name)[''] ?? name;
}

export function rootIdentityOf(name: string, kind: Kind, { history, ids }: SchemaRecord): RootIdentity | undefined {
  return findIdentity(history[kind], rootIdOf(name, kind, ids));
}
