import { joinFields } from '../shapes/join-fields.js';
import { matchesShape } from '../shapes/union-branch.js';
import { fromEnumValue } from '../shapes/enum-value.js';
import { namedShapes, dereference, type NamedShapes } from '../shapes/named-shapes.js';
import { shapeToJson } from '../shapes/shape-json.js';
import type { EnumShape, FieldShape, RecordShape, Shape, TupleShape, UnionShape } from '../shapes/shape.js';

/** Limits on the comparisons and on the nesting of types, beyond which shapes are reported as incompatible. */
const COMPARISONS_MAX = 2 ** 20;
const OPEN_MAX = 256;

/** A reason why stored values cannot be read. */
export interface Incompatibility {
  readonly reason: string;
  /** The values were stored as plain data, without a shape. */
  readonly isAboutPlainData?: boolean;
  /** Numbers are read as integers, which works unless a stored value has a fraction. */
  readonly isNarrowing?: boolean;
}

/** All reasons why rows of the writer's shape cannot be read as the reader's, with paths; empty if they can. */
export function shapeIncompatibilities(writer: Shape, reader: Shape, what = 'row', match = byName): Incompatibility[] {
  return isSameShape(writer, reader) ? [] : fieldIncompatibilities(writer, reader, what, match);
}

/** Like `shapeIncompatibilities`, but compares even equal shapes: `match` may treat same-named fields as different. */
export function fieldIncompatibilities(
  writer: Shape,
  reader: Shape,
  what: string,
  match: FieldMatcher,
): Incompatibility[] {
  return new SchemaResolution(writer, reader).faults(writer, reader, what, match);
}

/** Says where a field of the reader's object gets its value from. */
export type FieldMatcher = (
  field: FieldShape,
  from: RecordShape,
  to: RecordShape,
) => {
  readonly written: FieldShape | undefined;
  readonly hasDefault: boolean;
  /** True if both fields hold the name of their event type, and so follow its renames. */
  readonly isTypeTag?: boolean;
  /** If the field's schema has a default for writes: its source text, or `…`. It takes the field's path. */
  readonly schemaDefault?: ((path: string) => string | undefined) | undefined;
  /** The matcher for the fields nested in these two fields. */
  readonly inner: FieldMatcher | undefined;
};

const byName: FieldMatcher = (field, from) => ({
  written: writtenField(field, from),
  hasDefault: field.fallback !== undefined,
  inner: byName,
});

export function isSameShape(writer: Shape, reader: Shape): boolean {
  return writer === reader || shapeToJson(writer) === shapeToJson(reader);
}

/** Matches the writer's shape with the reader's by Avro's rules of schema resolution. */
class SchemaResolution {
  readonly writers: NamedShapes;
  readonly readers: NamedShapes;
  /** The pairs of named types being compared; a recursive reference to one is assumed to be compatible. */
  readonly #open = new Set<string>();
  #left = COMPARISONS_MAX;

  constructor(writer: Shape, reader: Shape) {
    this.writers = namedShapes(writer);
    this.readers = namedShapes(reader);
  }

  faults(writer: Shape, reader: Shape, path: string, match: FieldMatcher): Incompatibility[] {
    if (--this.#left < 0 || this.#open.size > OPEN_MAX) return [{ reason: `${path}: is too complex to compare` }];
    const from = dereference(writer, this.writers);
    const to = dereference(reader, this.readers);
    if (to.kind === 'plain') return [];
    if (from.kind === 'union') return from.branches.flatMap((branch) => this.faults(branch, to, path, match));
    if (from.kind === 'enum') return this.#enumFaults(from, to, path);
    const isAboutPlainData = from.kind === 'plain';
    if (to.kind === 'union') {
      const branch = this.branchFor(from, to, match);
      return branch === undefined
        ? [{ reason: `${path}: may be ${describe(from)}, for which the current union has no branch`, isAboutPlainData }]
        : this.faults(from, branch, path, match);
    }
    if (from.kind === 'record' && to.kind === 'record')
      return this.#once(from, to, () => this.#fields(from, to, path, match));
    if (from.kind === 'tuple' && to.kind === 'tuple')
      return this.#once(from, to, () => this.#items(from, to, path, match));
    if ((from.kind === 'list' || from.kind === 'map') && from.kind === to.kind)
      return this.faults(from.item, to.item, `${path}.item`, match);
    if (from.kind === to.kind || isPromotable(from.kind, to.kind)) return [];
    const reason = `${path}: was written as ${describe(from)}, which cannot be read as ${describe(to)}`;
    return [{ reason, isAboutPlainData, isNarrowing: from.kind === 'number' && to.kind === 'int' }];
  }

  /**
   * The branch of the reader's union for a shape of the writer: a compatible one, preferably of the same name, else of
   * the same kind. Without one, the most similar branch, so that errors can tell why it does not fit.
   */
  branchFor(from: Shape, to: UnionShape, match = byName): Shape | undefined {
    const branches = to.branches.map((branch) => dereference(branch, this.readers));
    const alike = branches.filter((branch) => branch.kind === from.kind);
    const namesake = alike.filter((branch) => nameOf(branch) !== undefined && nameOf(branch) === nameOf(from));
    const holding = [...namesake, ...alike, ...branches].find(
      (branch) => this.faults(from, branch, '', match).length === 0,
    );
    const tags = tagsOf(from, this.writers);
    const sameTags = alike.find((branch) => tags !== '' && tagsOf(branch, this.readers) === tags);
    const isNarrower = (branch: Shape) => this.faults(from, branch, '', match).every((one) => one.isNarrowing);
    return (
      holding ?? namesake[0] ?? sameTags ?? branches.find(isNarrower) ?? (alike.length === 1 ? alike[0] : undefined)
    );
  }

  #once(
    from: RecordShape | TupleShape,
    to: RecordShape | TupleShape,
    compare: () => Incompatibility[],
  ): Incompatibility[] {
    const pair = `${from.name} ${to.name}`;
    if (this.#open.has(pair)) return [];
    this.#open.add(pair);
    const found = compare();
    this.#open.delete(pair);
    return found;
  }

  #fields(from: RecordShape, to: RecordShape, path: string, match: FieldMatcher): Incompatibility[] {
    const matches = to.fields.map((field) => match(field, from, to));
    const matched = new Set(matches.map(({ written }) => written));
    const removed = from.fields.filter((field) => !matched.has(field));
    return to.fields.flatMap((field, i) => {
      const at = `${path}.${field.name}`;
      const { written, hasDefault, isTypeTag, schemaDefault, inner = byName } = matches[i]!;
      const isSpared = field.optional || hasDefault;
      const advice = (alternative = ''): string => defaultAdvice(at, schemaDefault?.(at), alternative);
      if (written === undefined) {
        if (isSpared) return [];
        const first = aliasAdvice(at, removed);
        return [
          { reason: `${at}: is required but missing in the stored rows: ${first}${advice('make it optional, or ')}` },
        ];
      }
      const may =
        written.optional && !isSpared
          ? [{ reason: `${at}: is required but may be missing in the stored rows: ${advice()}` }]
          : [];
      return isTypeTag === true ? may : [...may, ...this.faults(written.shape, field.shape, at, inner)];
    });
  }

  #items(from: TupleShape, to: TupleShape, path: string, match: FieldMatcher): Incompatibility[] {
    const stored = from.items.length;
    const own = to.items.length;
    if (stored !== own)
      return [{ reason: `${path}: was written with ${stored} items, but the current definition has ${own}` }];
    return from.items.flatMap((item, i) => this.faults(item, to.items[i]!, `${path}.${i}`, match));
  }

  #enumFaults(from: EnumShape, to: Shape, path: string): Incompatibility[] {
    const lost = from.values.map(fromEnumValue).filter((value) => !matchesShape(to, value, this.readers));
    return lost.length === 0
      ? []
      : [{ reason: `${path}: may be ${lost.join(', ')}, which the current definition does not allow` }];
  }
}

/** @param inSchema the default that the field's schema has @param alternative what else the program can do */
function defaultAdvice(path: string, inSchema: string | undefined, alternative: string): string {
  const option = `{ ${pathInOptions(path)}: { default: ${inSchema ?? '…'} } }`;
  return inSchema === undefined
    ? `${alternative}give it a default in the option \`fields\`: ${option}`
    : `the default in its schema applies only to writes, so add the option \`fields: ${option}\``;
}

/** Suggests `aliases`. This advice comes first, because a default would hide all stored values of a renamed field. */
function aliasAdvice(path: string, removed: readonly FieldShape[]): string {
  if (removed.length === 0) return '';
  const names = removed.map(({ name }) => name);
  const option = `{ ${pathInOptions(path)}: { aliases: [${names.length === 1 ? `'${names[0]}'` : '…'}] } }`;
  return `if it was called ${names.join(' or ')}, say so in the option \`fields\`: ${option}. If it is new, `;
}

/** Converts a field's path in an error message to its key in the option `fields`. */
function pathInOptions(path: string): string {
  const [, ...names] = path.replaceAll(/\.(item|\d+)(?=\.)/g, '').split('.');
  const key = names.join('.');
  return /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(key) ? key : `'${key.replaceAll(/['\\]/g, '\\$&')}'`;
}

/** The writer's field for a field of the reader: that of the same name, else of one of its aliases. */
function writtenField({ name, aliases = [] }: FieldShape, { fields }: RecordShape): FieldShape | undefined {
  return fields.find((field) => field.name === name) ?? fields.find((field) => aliases.includes(field.name));
}

/** True if values can be converted between the kinds: integers to numbers and bigints, and safe bigints to integers. */
function isPromotable(from: string, to: string): boolean {
  return (from === 'int' && (to === 'number' || to === 'bigint')) || (from === 'bigint' && to === 'int');
}

/** The last part of a shape's name. */
function nameOf(shape: Shape): string | undefined {
  return 'name' in shape ? shape.name.slice(shape.name.lastIndexOf('.') + 1) : undefined;
}

/** The fields of a record that have only one value, such as the `_tag` of a `Some`, as text. */
function tagsOf(record: Shape, names: NamedShapes): string {
  const tags = (record.kind === 'record' ? record.fields : []).flatMap(({ name, shape }) => {
    const type = dereference(shape, names);
    return type.kind === 'enum' && type.values.length === 1 ? [name, fromEnumValue(type.values[0]!)] : [];
  });
  return tags.join();
}

function describe(shape: Shape): string {
  return 'name' in shape ? `${shape.kind} ${shape.name}` : shape.kind;
}

/** Returns a shape that can hold rows of both shapes, or undefined if they are incompatible. */
export function joinRows(older: Shape, newer: Shape): Shape | undefined {
  if (older.kind !== 'record' || newer.kind !== 'record')
    return shapeIncompatibilities(older, newer).length === 0 ? newer : undefined;
  const had = new Set(older.fields.map(({ name }) => name));
  const fields = newer.fields.map((field) => (had.has(field.name) ? field : { ...field, optional: true }));
  const joined = joinFields({ ...newer, fields }, older);
  return shapeIncompatibilities(older, joined).length === 0 ? joined : undefined;
}
