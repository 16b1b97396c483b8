import type { RowSchema } from '../schema/store-schema.js';
import { dereference } from '../shapes/named-shapes.js';
import type { Shape } from '../shapes/shape.js';
import { definitionDigest } from './digests.js';
import { allFieldNodes, FieldNode } from './field-node.js';
import {
  findIdentity,
  hasName,
  idsOf,
  type FieldDefault,
  type Identity,
  type Ids,
  type Kind,
  type PlainNote,
  type RootIdentity,
  type SchemaRecord,
} from './schema-history.js';

export interface ResolvedNames {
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
export class ResolvedDefinition implements ResolvedNames {
  readonly row: Shape;
  readonly version: number;
  readonly ids: Ids;
  readonly identity: RootIdentity | undefined;
  readonly release: number;
  readonly usedBy: number;
  readonly root: FieldNode;

  constructor({ row, version, ids, identity, release, usedBy = release }: ResolvedNames) {
    this.row = row;
    this.version = version;
    this.ids = ids;
    this.identity = identity;
    this.release = release;
    this.usedBy = Math.max(usedBy, release);
    this.root = FieldNode.ofRow(row);
  }

  static of(definition: RowSchema, kind: Kind, record: SchemaRecord): ResolvedDefinition {
    const identity = rootIdentityOf(definition.name, kind, record);
    const digest = definitionDigest(definition);
    const release = identity?.definitions.find(([one]) => one === digest)?.[1] ?? -1;
    return new ResolvedDefinition({
      row: definition.row,
      version: definition.version,
      ids: idsOf(record.ids, kind, definition.name),
      identity,
      release,
      usedBy: record.release,
    });
  }

  idAt({ path, name }: FieldNode): string {
    return this.ids[path] ?? name;
  }

  identityAt(node: FieldNode): Identity | undefined {
    const { parent } = node;
    return parent === undefined ? this.identity : findIdentity(this.identityAt(parent)?.fields, this.idAt(node));
  }

  /** All ids of a field, newest first. */
  idsAt(node: FieldNode): readonly string[] {
    return this.identityAt(node)?.ids.toReversed() ?? [this.idAt(node)];
  }

  /** The ids of the source field whose value is copied into this field in rows that lack it. */
  copiedIdsAt(node: FieldNode): readonly string[] {
    const copy = this.defaultAt(node)?.copy;
    if (copy === undefined) return [];
    return findIdentity(this.identityAt(node.parent!)?.fields, copy)?.ids.toReversed() ?? [];
  }

  defaultAt(node: FieldNode): FieldDefault | undefined {
    return this.identityAt(node)?.defaults?.find(({ version }) => version === this.version);
  }

  plainNotesAt(node: FieldNode): readonly PlainNote[] {
    return this.identityAt(node)?.plainNotes?.filter(({ version }) => version === this.version) ?? [];
  }

  get hasPlainNotes(): boolean {
    return allFieldNodes(this.root).some((node) => node.isPlain && this.plainNotesAt(node).length > 0);
  }

  /** If a field's only value is a name of its event type, as that of `_tag` in a tagged union, returns this name. */
  typeTagAt({ parent, definitions, names }: FieldNode): string | undefined {
    const { identity } = this;
    if (parent !== this.root || identity === undefined || identity.versions[0]?.primaryKey !== undefined)
      return undefined;
    const types = definitions.map(({ shape }) => dereference(shape, names));
    const [tag, ...others] = new Set(
      types.flatMap<unknown>((type) => (type.kind === 'enum' ? type.values : [undefined])),
    );
    return others.length === 0 && typeof tag === 'string' && hasName(identity, tag) ? tag : undefined;
  }

  /** True if an absent optional field stays absent, because the writer already knew of the field's default. */
  omitsOnPurpose(node: FieldNode): boolean {
    const isOptional = node.definitions.some(({ optional, isUnknown }) => optional && isUnknown !== true);
    return isOptional && (this.defaultAt(node)?.since ?? Infinity) <= this.usedBy;
  }

  /** True if one of its fields has had another name or another tag, or has a default. */
  get hasFieldHistory(): boolean {
    const fields = allFieldNodes(this.root).slice(1);
    const isRenamed = (this.identity?.ids.length ?? 0) > 1;
    if (this.hasPlainNotes || (isRenamed && fields.some((node) => this.typeTagAt(node) !== undefined))) return true;
    return fields.some((node) => this.idsAt(node).length > 1 || this.defaultAt(node) !== undefined);
  }

  /** Its optional fields that have a default. */
  get optionalWithDefault(): readonly FieldNode[] {
    const isOptional = ({ definitions }: FieldNode): boolean => definitions.some(({ optional }) => optional);
    return allFieldNodes(this.root).filter((node) => isOptional(node) && this.defaultAt(node) !== undefined);
  }
}

export function rootIdOf(name: string, kind: Kind, ids: SchemaRecord['ids'] | undefined): string {
  return idsOf(ids, kind, name)[''] ?? name;
}

export function rootIdentityOf(name: string, kind: Kind, { history, ids }: SchemaRecord): RootIdentity | undefined {
  return findIdentity(history[kind], rootIdOf(name, kind, ids));
}
