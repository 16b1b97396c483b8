import { invalidDefinition as invalid, MemoirError, refuseUnknownOptions, show } from '../../platform/errors.js';
import { isObject } from '../values/codec.js';
import { toMemoirError } from '../bytes/value-error.js';
import { normalizer } from '../values/validate-and-copy.js';
import { isPlainObject } from '../values/plain-data.js';
import type { RowFields } from '../definitions/row-fields.js';
import type { FieldShape, Shape } from '../shapes/shape.js';
import type { FieldNotes } from '../definitions/table-types.js';
import { TraversalLimits } from '../values/traversal-limits.js';

/** Adds the `fields` options of a definition to the shape of its rows. @throws `DefinitionInvalid` */
export function withFieldOptions(shape: Shape, options: unknown, fields: RowFields): Shape {
  if (options === undefined) return shape;
  if (!isPlainObject(options))
    throw invalid('fields', `must be an object of { aliases, default } by field, got ${show(options)}`);
  const byField = new Map<string, Partial<FieldShape>>();
  for (const [name, value] of Object.entries(options)) {
    const outer = fields.byName.has(name) ? name : name.split('.')[0]!;
    const own = readOptions(name, outer, value, fields);
    const known = byField.get(outer);
    byField.set(outer, { ...known, ...(outer === name ? own : { nested: [...(known?.nested ?? []), [name, own]] }) });
  }
  return applyOptions(shape, byField);
}

/** Adds options to the top-level fields of a shape, by their names. */
export function applyOptions(shape: Shape, options: ReadonlyMap<string, Partial<FieldShape>>): Shape {
  if (shape.kind === 'union')
    return { ...shape, branches: shape.branches.map((branch) => applyOptions(branch, options)) };
  if (shape.kind !== 'record') return shape;
  return { ...shape, fields: shape.fields.map((field) => ({ ...field, ...options.get(field.name) })) };
}

/** @param outer the top-level field that is, or contains, the named field */
function readOptions(name: string, outer: string, value: unknown, { byName }: RowFields): Partial<FieldShape> {
  const path = `fields.${name}`;
  const field = byName.get(outer);
  if (field === undefined)
    throw invalid(path, `is not a field of the rows: use one of ${[...byName.keys()].join(', ')}`);
  if (!isObject(value)) throw invalid(path, `must be { aliases, default }, got ${show(value)}`);
  refuseUnknownOptions(`${path}.`, value, ['aliases', 'default'], 'is not an option: use aliases, default');
  const { aliases, default: given } = value as FieldNotes;
  const fallback =
    outer === name && given !== undefined ? readDefault(`${path}.default`, given, field[0]!.codec) : given;
  return {
    ...(aliases !== undefined && { aliases: checkAliases(`${path}.aliases`, aliases) }),
    ...(fallback !== undefined && { fallback }),
  };
}

/** Checks a list of former names. @throws `DefinitionInvalid` */
export function checkAliases(path: string, value: unknown): readonly string[] {
  if (Array.isArray(value) && value.every((name) => typeof name === 'string')) return [...value];
  throw invalid(path, `must be a list of names, got ${show(value)}`);
}

function readDefault(path: string, value: unknown, codec: Parameters<typeof normalizer>[0]): unknown {
  try {
    return normalizer(codec)(value, new TraversalLimits('DefinitionInvalid'));
  } catch (error) {
    const found = toMemoirError(error, path);
    throw found instanceof MemoirError ? invalid(path, `must be ${codec.name}, got ${show(value)}`) : found;
  }
}
