import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { FieldShape, Shape } from '../shapes/shape.js';
import { matchesShape } from '../shapes/union-branch.js';
import { copyPlain } from '../values/plain-data.js';
import { plainToJson } from '../values/plain-json.js';
import { allFieldNodes, FieldNode } from './field-node.js';

/** What the option `fields` says about a field. */
export type Notes = Pick<FieldShape, 'aliases' | 'fallback'>;

const known = new WeakMap<Shape, ReadonlyMap<string, Notes>>();

/**
 * The aliases and defaults of a definition, by the path of their field.
 *
 * @param what names the definition in errors
 * @throws `DefinitionInvalid` for the options of a nested field, which `table` and `event` leave unchecked
 */
export function notesOf(row: Shape, what: string): ReadonlyMap<string, Notes> {
  return known.getOrInsertComputed(row, () => collectNotes(row, what));
}

export function defaultText({ fallback }: Notes): string | undefined {
  return fallback === undefined ? undefined : plainToJson(fallback);
}

function collectNotes(row: Shape, what: string): ReadonlyMap<string, Notes> {
  const root = FieldNode.ofRow(row);
  const notes = new Map<string, Notes>();
  for (const { path, definitions } of root.fields.values()) {
    const { aliases, fallback, nested } = definitions[0]!;
    if (aliases !== undefined || fallback !== undefined) notes.set(path, { ...(aliases && { aliases }), fallback });
    for (const [name, given] of nested ?? []) {
      const node = allFieldNodes(root).find((one) => one.path === `.${name}`);
      if (node === undefined) throw invalid(`${what}.fields.${name}`, 'is not a field of the rows');
      const value = readDefault(given.fallback, node, `${what}.fields.${name}.default`);
      notes.set(node.path, { ...given, fallback: value });
    }
  }
  return notes;
}

function readDefault(given: unknown, { definitions, names }: FieldNode, path: string): unknown {
  if (given === undefined) return undefined;
  if (definitions.some(({ shape }) => matchesShape(shape, given, names))) return copyPlain(given, 'DefinitionInvalid');
  throw invalid(path, `must have the type of the field, got ${show(given)}`);
}
