import * as t from 'io-ts';

import { invalidDefinition } from '../../platform/errors.js';
import { isStackFull } from '../../platform/runtime/stack-guard.js';
import { shapeOf } from '../shapes/shape-from-codec.js';
import { PLAIN, structure, union, type Structure } from './structural-codecs.js';

/**
 * Returns the structure of the output of one node of a schema; undefined if it cannot be known.
 *
 * @param read does the same for another node. Nodes may form cycles
 * @param transformed returns the output structure of a transform, which may rename or remove the fields of `input`
 * @param loose given only to find the names of fields: joins the parts of a node that is otherwise plain data
 */
export type ReadNode<N> = (
  node: N,
  read: (node: N) => Structure,
  transformed: (input: Structure) => Structure,
  loose?: (...parts: Structure[]) => Structure,
) => Structure | undefined;

interface SchemaStructure {
  readonly codec: Structure;
  /** The names of fields that functions of the schema may remove on purpose. */
  readonly removable: ReadonlySet<string>;
}

/**
 * Reads the structure of a schema. What cannot be known or encoded becomes plain data.
 *
 * @param isRow true if the schema accepts its own output, so that a field that it requires is also in its output
 */
export function readStructure<N>(root: N, readNode: ReadNode<N>, isRow?: boolean): SchemaStructure {
  const removable = new Set<string>();
  const transformed = (input: Structure): Structure => {
    for (const { props = {} } of partsOf(input)) for (const name of Object.keys(props)) removable.add(name);
    return plainLike(isRow ? input : t.unknown);
  };
  const codec = readNodes(root, (node, read) => readNode(node, read, transformed));
  if (!hasShape(codec))
    // Replace unencodable fields with plain data, innermost first, so that as much as possible keeps its shape.
    for (const { props = {} } of [...partsOf(codec)].toReversed())
      for (const [name, field] of Object.entries(props)) if (!hasShape(field)) props[name] = plainLike(field);
  return { codec: hasShape(codec) ? codec : PLAIN, removable };
}

/** Reads each node once. @throws `DefinitionInvalid` if the nodes never repeat, so that the stack overflows */
export function readNodes<N>(
  root: N,
  readNode: (node: N, read: (node: N) => Structure) => Structure | undefined,
): Structure {
  const done = new Map<N, Structure>();
  const read = (node: N): Structure => {
    if (!done.has(node)) {
      // A placeholder for recursive references to this node. The `t.readonly` tag makes memoir unwrap it.
      const inner: Structure = structure('{…}', (value) => inner.type!.is(value), {
        _tag: 'ReadonlyType',
        type: PLAIN,
      });
      done.set(node, inner);
      inner.type = readNode(node, read) ?? PLAIN;
      done.set(node, inner.type);
    }
    return done.get(node)!;
  };
  try {
    return read(root);
  } catch (error) {
    if (!isStackFull(error)) throw error;
    throw invalidDefinition(
      'schema',
      'is recursive, and creates a new schema at each level, so its fields cannot be listed. Keep it in a constant, ' +
        'and refer to that: const Tree = z.object({ value, children: z.array(z.lazy(() => Tree)) })',
    );
  }
}

/** Returns a plain-data codec, which is optional if `codec` accepts undefined. */
function plainLike(codec: Structure): Structure {
  return codec.is(undefined) ? union([PLAIN, t.undefined]) : PLAIN;
}

/** A codec and all codecs within it, outer ones first. */
function partsOf(codec: Structure): ReadonlySet<Structure> {
  const parts = new Set([codec]);
  for (const { props = {}, types = [], type, codomain } of parts)
    for (const part of [...Object.values(props), ...types, type, codomain]) if (part) parts.add(part);
  return parts;
}

/** False for what Avro cannot express, such as a union of two lists, or of objects without a tag. */
function hasShape(codec: Structure): boolean {
  try {
    shapeOf(codec);
    return true;
  } catch {
    return false;
  }
}
