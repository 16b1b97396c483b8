import { showOutline } from '../../platform/errors.js';
import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import type { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import type { FieldNode } from '../schema-history/field-node.js';
import { findIdentity, hasName, type Identity } from '../schema-history/schema-history.js';
import { dereference } from '../shapes/named-shapes.js';
import type { FieldShape, RecordShape, Shape, UnionShape } from '../shapes/shape.js';
import { matchesShape } from '../shapes/union-branch.js';
import { cloneData, getOwn, isPlainObject, plainObjectClass, setOwn, toSmallInteger } from '../values/plain-data.js';
import { plainFromJson, plainToJson } from '../values/plain-json.js';
import { plainConverter } from './plain-conversion.js';
import { isOmitted, type UnknownValue } from './unknown-values.js';

export interface FromIdsOptions {
  /** Applies the `drop` options of only the releases before this index. Default: all releases. */
  readonly dropsBefore?: number;
  /** The release that has written the rows. Default: one that knew no defaults inside plain data. */
  readonly writtenBy?: number;
  /** True if the writer has allowed any number where the reader has an integer. */
  readonly isNarrowing?: boolean;
  /** True to leave a value as it is if it does not fit, instead of throwing. */
  readonly isLenient?: boolean;
  /** True to throw for a field that no definition of this version has had, instead of keeping it. */
  readonly refusesForeignFields?: boolean;
}

/** A row converted to a definition, plus the stored values for which the definition has no field. */
export interface ConvertedRow {
  readonly row: Row;
  readonly unknown: readonly UnknownValue[];
}

/** @throws a `ValueError` `SchemaIncompatible` for a row that does not fit */
export type FromIds = (row: Row) => ConvertedRow;

/** The second half of a conversion, after `toIds`: converts a row keyed by field ids to the reader's definition. */
export function fromIds(reader: ResolvedDefinition, options: FromIdsOptions = {}): FromIds {
  const convert = new Converters(reader, options).of(reader.row, reader.root);
  return (value) => {
    const run: Run = { path: [], unknown: [], isLenient: options.isLenient === true, mismatch: undefined };
    const row = convert(value, run);
    if (row !== MISMATCH) return { row: row as Row, unknown: run.unknown };
    if (run.isLenient) return { row: value, unknown: [] };
    const error = new ValueError('SchemaIncompatible', run.mismatch!.describe());
    error.path.push(...run.mismatch!.path);
    throw error;
  };
}

/** Returned for a value that does not fit its type. Throwing would be too slow, as unions try each branch. */
const MISMATCH = Symbol('mismatch');

/** The state of the conversion of one row. */
interface Run {
  readonly path: (string | number)[];
  unknown: UnknownValue[];
  isLenient: boolean;
  mismatch: { readonly path: Run['path']; readonly describe: () => string; isTag?: true } | undefined;
}

type Convert = (value: unknown, run: Run) => unknown;

interface FieldPlan extends FieldShape {
  readonly ids: readonly string[];
  readonly convert: Convert;
  /** The ids of the field that is copied if this field has no value. */
  readonly copied: readonly string[];
  /** The default, as JSON, if there is no value to copy either. */
  readonly defaultJson: string | undefined;
  /** True if, under the reader's definition, an absent field already means that it was omitted on purpose. */
  readonly keepsOmitted: boolean;
}

class Converters {
  readonly #reader: ResolvedDefinition;
  readonly #options: FromIdsOptions;
  readonly #records = new Map<FieldNode, Map<RecordShape, Convert>>();

  constructor(reader: ResolvedDefinition, options: FromIdsOptions) {
    this.#reader = reader;
    this.#options = options;
  }

  /** Returns a converter that is compiled at its first call, since a type can be recursive. */
  of(shape: Shape, node: FieldNode): Convert {
    const { kind } = shape;
    if (kind === 'string' || kind === 'boolean' || kind === 'number')
      return (value, run) => (typeof value === kind ? value : widened(shape, value, run));
    let convert: Convert | undefined;
    return (value, run) => {
      convert ??= this.#compile(shape, node);
      return convert(value, run);
    };
  }

  #compile(given: Shape, node: FieldNode): Convert {
    const shape = dereference(given, node.names);
    switch (shape.kind) {
      case 'record':
        return this.#recordAt(shape, node.ownerOf(shape));
      case 'union':
        return this.#union(shape, node);
      case 'map':
        return mapOf(this.of(shape.item, node));
      case 'list': {
        const item = this.of(shape.item, node);
        return listOf(() => item);
      }
      case 'tuple': {
        const items = shape.items.map((item) => this.of(item, node));
        return listOf((i) => items[i]!, items.length);
      }
      case 'plain': {
        const notes = this.#reader.plainNotesAt(node);
        if (notes.length === 0) return withoutOmitted;
        const releases = { writer: this.#options.writtenBy ?? -1, reader: this.#reader.usedBy };
        const convert = plainConverter(shape, notes, releases);
        return (value) => convert(withoutOmitted(value));
      }
      default:
        // Unlike any number, an integer must fit a long of Avro, and is never −0.
        if (shape.kind === 'int' && this.#options.isNarrowing === true)
          return (value, run) => (Number.isSafeInteger(value) ? (value as number) + 0 : widened(shape, value, run));
        return (value, run) => (matchesShape(shape, value, node.names) ? value : widened(shape, value, run));
    }
  }

  #recordAt(record: RecordShape, owner: FieldNode): Convert {
    const known = this.#records.get(owner) ?? new Map<RecordShape, Convert>();
    this.#records.set(owner, known);
    return known.getOrInsertComputed(record, () => this.#record(record, owner));
  }

  #record(record: RecordShape, owner: FieldNode): Convert {
    const siblings = this.#reader.identityAt(owner)?.fields;
    const fields = record.fields.map((field) => this.#plan(field, owner.fields.get(field.name)!));
    const defined = new Set(fields.flatMap(({ ids }) => ids));
    const tags = fields.filter(({ shape }) => dereference(shape, owner.names).kind === 'enum');
    const Plain = plainObjectClass();
    return (value, run) => {
      if (!isPlainObject(value)) return mismatch(value, run);
      // Check the discriminator fields first, to reject most wrong union branches before converting anything.
      for (const tag of tags) if (!fitsTag(tag, value, run)) return MISMATCH;
      const object = new Plain();
      for (const field of fields) {
        const item = convertField(field, value, run);
        if (item === MISMATCH) return MISMATCH;
        if (item !== undefined) setOwn(object, field.name, item);
      }
      for (const id in value) if (!defined.has(id) && !this.#keep(id, value[id], siblings, run)) return MISMATCH;
      return object;
    };
  }

  #plan(field: FieldShape, node: FieldNode): FieldPlan {
    const reader = this.#reader;
    const convert = this.of(field.shape, node);
    const tag = reader.typeTagAt(node);
    const isTypeName = (value: unknown): boolean => typeof value === 'string' && hasName(reader.identity!, value);
    return {
      ...field,
      ids: reader.idsAt(node),
      convert: tag === undefined ? convert : (value, run) => (isTypeName(value) ? tag : convert(value, run)),
      copied: reader.copiedIdsAt(node),
      defaultJson: reader.defaultAt(node)?.value,
      keepsOmitted: field.optional && reader.omitsOnPurpose(node),
    };
  }

  /** Keeps the value of a field that the reader lacks, unless it is dropped. Returns false if it is refused. */
  #keep(id: string, value: unknown, siblings: readonly Identity[] | undefined, run: Run): boolean {
    const { dropsBefore = Infinity, refusesForeignFields = false } = this.#options;
    if (value === undefined) return true;
    const identity = findIdentity(siblings, id);
    if (refusesForeignFields && this.#isForeign(identity)) {
      run.mismatch = { path: [...run.path, id], describe: () => 'is not a field of the definition' };
      return false;
    }
    const isRemoved = (identity?.last ?? Infinity) < this.#reader.usedBy;
    if ((identity?.dropped ?? Infinity) >= dropsBefore) run.unknown.push({ path: [...run.path], id, value, isRemoved });
    return true;
  }

  /**
   * True if the field is unknown, or only earlier table versions defined it. False for a dropped field and for one
   * added by a hotfix, because the migration step could not know of those.
   */
  #isForeign(field: Identity | undefined): boolean {
    const { version, identity } = this.#reader;
    const since = identity?.versions.find((one) => one.version === version)?.since ?? Infinity;
    if (field === undefined) return true;
    return field.dropped === undefined && field.version < version && (field.last ?? -1) < since;
  }

  /** Converts a union. Prefers a branch that fits the value unchanged, then the one that lacks the fewest fields. */
  #union({ branches }: UnionShape, node: FieldNode): Convert {
    const converts = branches.map((branch) => this.of(branch, node));
    const kinds = branches.map((branch) => dereference(branch, node.names).kind);
    const scalars = branches.filter((_, i) => !['record', 'map', 'list', 'tuple'].includes(kinds[i]!));
    const hasChoice = branches.length - scalars.length > 1;
    const fits = branches.map((branch) => (value: unknown) => matchesShape(branch, value, node.names));
    return (value, run) => {
      const mayBeNarrowed = typeof value === 'number' && this.#options.isNarrowing === true;
      if (!mayBeNarrowed && scalars.some((branch) => matchesShape(branch, value, node.names))) return value;
      let best: { readonly value: unknown; readonly unknown: readonly UnknownValue[]; readonly i: number } | undefined;
      let deepest: Run['mismatch'];
      for (const [i, convert] of converts.entries()) {
        const attempt: Run = { path: run.path, unknown: [], isLenient: false, mismatch: undefined };
        const result = convert(value, attempt);
        if (result !== MISMATCH && attempt.unknown.length < (best?.unknown.length ?? Infinity))
          best = { value: result, unknown: attempt.unknown, i };
        if (best?.unknown.length === 0) break;
        if (depthOf(attempt.mismatch) > depthOf(deepest)) deepest = attempt.mismatch;
      }
      if (best === undefined) {
        run.mismatch = deepest;
        return MISMATCH;
      }
      for (const one of best.unknown) {
        const branch = { up: one.path.length - run.path.length, fits: fits[best.i]! };
        run.unknown.push(hasChoice ? { ...one, branches: [...(one.branches ?? []), branch] } : one);
      }
      return best.value;
    };
  }
}

export function valueOf(object: Row, ids: readonly string[]): unknown {
  for (const id of ids) {
    const value = getOwn(object, id);
    if (value !== undefined) return value;
  }
  return undefined;
}

/**
 * Picks the value of a merged field. Snapshots store defaults as ordinary values, so a value that equals the default
 * gives way to one written under the field's other name.
 */
function mergedValueOf(object: Row, { ids, defaultJson }: FieldPlan): unknown {
  const [first, second] = ids.map((id) => getOwn(object, id)).filter((value) => value !== undefined);
  return second !== undefined && !isOmitted(second) && plainToJson(first) === defaultJson ? second : first;
}

function fitsTag({ name, ids, convert }: FieldPlan, object: Row, run: Run): boolean {
  const value = valueOf(object, ids);
  if (value === undefined || isOmitted(value) || convertAt(name, value, convert, run) !== MISMATCH) return true;
  run.mismatch!.isTag = true;
  return false;
}

/** How far the conversion of a branch has come. The tags of an object are checked before its other fields. */
function depthOf(found: Run['mismatch']): number {
  return found === undefined ? -1 : found.path.length - (found.isTag === true ? 0.5 : 0);
}

const UNFIT_DEFAULT = 'is missing, and its first default, which stays unless it gets a new name, has another type';

function convertField(field: FieldPlan, object: Row, run: Run): unknown {
  const { name, ids, convert, optional } = field;
  const value = ids.length > 1 && field.defaultJson !== undefined ? mergedValueOf(object, field) : valueOf(object, ids);
  if (value !== undefined && !isOmitted(value)) return convertAt(name, value, convert, run);
  if (value !== undefined) {
    if (!field.keepsOmitted) run.unknown.push({ path: [...run.path], id: ids[0]!, value, shownAs: name });
    if (optional) return undefined;
  }
  const copied = valueOf(object, field.copied);
  if (copied !== undefined && !isOmitted(copied)) return convertAt(name, cloneData(copied), convert, run);
  if (field.defaultJson !== undefined) {
    const converted = convertAt(name, plainFromJson(JSON.parse(field.defaultJson)), convert, run);
    if (converted !== MISMATCH) return converted;
  }
  if (optional || run.isLenient) return undefined;
  const problem = field.defaultJson === undefined ? 'is missing, but required here' : UNFIT_DEFAULT;
  run.mismatch = { path: [...run.path, name], describe: () => problem };
  return MISMATCH;
}

function convertAt(step: string | number, value: unknown, convert: Convert, run: Run): unknown {
  run.path.push(step);
  const converted = convert(value, run);
  run.path.pop();
  return converted === MISMATCH && run.isLenient ? value : converted;
}

function listOf(convertOf: (index: number) => Convert, length?: number): Convert {
  return (value, run) => {
    if (!Array.isArray(value) || value.length !== (length ?? value.length)) return mismatch(value, run);
    const items = value.map((item, i) => convertAt(i, item, convertOf(i), run));
    return items.includes(MISMATCH) ? MISMATCH : items;
  };
}

function mapOf(convert: Convert): Convert {
  return (value, run) => {
    if (!isPlainObject(value)) return mismatch(value, run);
    const map: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(value)) {
      if (item === undefined) continue;
      const converted = convertAt(name, item, convert, run);
      if (converted === MISMATCH) return MISMATCH;
      setOwn(map, name, converted);
    }
    return map;
  };
}

/** Converts between integers and bigints. */
function widened({ kind }: Shape, value: unknown, run: Run): unknown {
  if (kind === 'bigint' && Number.isInteger(value)) return BigInt(value as number);
  const isSmall = typeof value === 'bigint' && Number.isSafeInteger(Number(value));
  return isSmall && (kind === 'int' || kind === 'number') ? toSmallInteger(Number(value)) : mismatch(value, run);
}

function withoutOmitted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutOmitted);
  if (!isPlainObject(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => !isOmitted(item));
  return Object.fromEntries(entries.map(([name, item]) => [name, withoutOmitted(item)]));
}

function mismatch(value: unknown, run: Run): typeof MISMATCH {
  run.mismatch = {
    path: [...run.path],
    describe: () => `is ${showOutline(value)}, which the definition here does not allow`,
  };
  return MISMATCH;
}
