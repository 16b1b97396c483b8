// All custom codecs have the stored shape `plain`, and so has a union with one. Only their names tell them apart.

import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { definedPart } from '../../codecs/schema-history/digests.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { allFieldNodes, FieldNode } from '../../codecs/schema-history/field-node.js';
import type { Kind } from '../../codecs/schema-history/schema-history.js';
import type { RowSchema, StoreSchema } from '../../codecs/schema/store-schema.js';
import type { CustomCodec } from '../../codecs/schema/writer-note.js';
import { compareKeys } from '../../codecs/keys/key.js';
import { plainName } from '../../codecs/shapes/plain-shapes.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { changeOf, type ReleaseChange } from './release-changes.js';

const NOTE = 'the older release cannot open the log once it has values that its codec refuses';

/** The custom codecs of a program's own tables and events, in an order that does not depend on the program's. */
export function customCodecsOf(
  { tables, events = [] }: StoreSchema,
  derivedTables: ReadonlySet<string>,
): CustomCodec[] {
  const of = (kind: Kind, { name: root, row }: RowSchema): CustomCodec[] =>
    allFieldNodes(FieldNode.ofRow(row)).flatMap(({ path, definitions }) => {
      const names = new Set(definitions.flatMap(({ shape }) => namesIn(shape)));
      return names.size === 0 ? [] : [{ kind, root, path, name: [...names].sort().join(', ') }];
    });
  return [
    ...tables.filter(({ name }) => !derivedTables.has(name)).flatMap((table) => of('tables', table)),
    ...events.flatMap((event) => of('events', event)),
  ].sort((a, b) => compareKeys([a.kind, a.root, a.path], [b.kind, b.root, b.path]));
}

/** The codec names in a shape. Names within objects are left out, because they belong to the objects' fields. */
function namesIn(shape: Shape): readonly string[] {
  if (shape.kind === 'list' || shape.kind === 'map') return namesIn(shape.item);
  if (shape.kind === 'tuple') return shape.items.flatMap(namesIn);
  if (shape.kind === 'union') return shape.branches.flatMap(namesIn);
  const name = plainName(shape);
  return name === undefined ? [] : [name];
}

/**
 * The fields whose custom codec differs from the older release's, if that release recorded its codecs.
 *
 * @param codecs the custom codecs of the newer release
 */
export function codecChanges(mapping: SchemaMapping, codecs: readonly CustomCodec[]): ReleaseChange[] {
  const { written, current } = mapping;
  const named = (schema: StoreSchema, { kind, root }: CustomCodec) => schema[kind]?.find(({ name }) => name === root);
  const older = new Map<unknown, string>();
  for (const codec of written.writer?.codecs ?? []) {
    const stored = named(written, codec);
    if (stored !== undefined)
      older.set(identityAt(mapping.asWritten({ ...stored, row: definedPart(stored.row) }), codec), codec.name);
  }
  older.delete(undefined);
  return codecs.flatMap((codec) => {
    const { root, path, name } = codec;
    const old = older.get(identityAt(mapping.asDefined(named(current, codec)!), codec)) ?? name;
    return old === name
      ? []
      : [changeOf(`changes the codec of ${root}${path} from ${old} to ${name}`, 'limited', NOTE)];
  });
}

/** True if a stored table or event type has a custom codec that the release which wrote it did not have there. */
export function hasNewCodecs(mapping: SchemaMapping, codecs: readonly CustomCodec[]): boolean {
  const { written, current } = mapping;
  const textOf = ({ kind, root, path, name }: CustomCodec): string => JSON.stringify([kind, root, path, name]);
  const known = new Set(written.writer?.codecs?.map(textOf));
  const isStored = ({ kind, root }: CustomCodec): boolean =>
    mapping.storedAs(current[kind]!.find(({ name }) => name === root)!) !== undefined;
  return codecs.some((codec) => !known.has(textOf(codec)) && isStored(codec));
}

/** An identity for a field that is the same under all its names. */
function identityAt(definition: ResolvedDefinition, { path }: CustomCodec): unknown {
  const node = allFieldNodes(definition.root).find((one) => one.path === path);
  return node && definition.identityAt(node);
}
