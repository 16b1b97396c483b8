import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { RowSchema } from '../schema/store-schema.js';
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

/** The values to which the codecs of a definition decode missing fields, as JSON, by the path of their field. */
export function decodedDefaultsOf({
  row,
  isDerived,
}: RowSchema & { readonly isDerived?: boolean }): ReadonlyMap<string, string> {
  // A projection computes a new field of its table from its sources.
  if (isDerived === true) return new Map();
  return new Map(
    allFieldNodes(FieldNode.ofRow(row)).flatMap(({ path, definitions }) => {
      const [value, ...others] = new Set(definitions.map((field) => field.decodedDefault));
      return value === undefined || others.length > 0 ? [] : [[path, value]];
    }),
  );
}

function collectNotes(row: Shape, what: string): ReadonlyMap<string, Notes> {
  const root = FieldNode.ofRow(row);
  const notes = new Map<string, Notes>();
  for (const { path, definitions } of root.fields.values()) {
    const { aliases, fallback, nested } = definitions[0]!;
    if (aliases !== undefined || fallback !== undefined) notes.set(path, { ...(aliases && { aliases }), fallback });
    for (const [name, given] of nested ?? []) {
      const node = allFieldNodes(root).find((one) => one.path === `.${name}`);
      const isInPlainData = allFieldNodes(root).some((one) => one.isPlain && `.${name}`.startsWith(`${one.path}.`));
      if (node === undefined && !isInPlainData) throw invalid(`${what}.fields.${name}`, 'is not a field of the rows');
      const value = readDefault(given.fallback, node, `${what}.fields.${name}.default`);
      notes.set(`.${name}`, { ...given, fallback: value });
    }
  }
  return notes;
}

/** @param node undefined for a field inside plain data, whose type is not known */
function readDefault(given: unknown, node: FieldNode | undefined, path: string): unknown {
  if (given === undefined) return undefined;
  const fits = node?.definitions.some(({ shape }) => matchesShape(shape, given, node.names)) ?? true;
  if (fits) return copyPlain(given, 'DefinitionInvalid');
  throw invalid(path, `must have the type of the field, got ${show(given)}`);
}
