import { matchesShape, UnionValue } from '../shapes/union-branch.js';
import { ValueError } from '../bytes/value-error.js';
import { dereference } from '../shapes/named-shapes.js';
import { copyPlain, getOwn, plainObjectClass, setOwn, toSmallInteger } from '../values/plain-data.js';
import { isPromotable, SchemaResolution, writtenField } from './schema-resolution.js';
import type { RecordShape, Shape, TupleShape, UnionShape } from '../shapes/shape.js';

/** Converts a value from the writer's shape, with unions read as `UnionValue`, to the reader's. */
export type ConvertValue = (value: unknown) => unknown;

/** Compiles the conversion from one shape to another. It throws for rows that do not fit the reader's shape. */
export function shapeConverter(writer: Shape, reader: Shape): ConvertValue {
  return new Translations(writer, reader).of(writer, reader);
}

class Translations {
  readonly #resolution: SchemaResolution;
  /** The compiled conversions of named types, by both names. */
  readonly #made = new Map<string, ConvertValue>();

  constructor(writer: Shape, reader: Shape) {
    this.#resolution = new SchemaResolution(writer, reader);
  }

  of(writer: Shape, reader: Shape): ConvertValue {
    const from = dereference(writer, this.#resolution.writers);
    const to = dereference(reader, this.#resolution.readers);
    if (to.kind === 'plain') return withoutBranches;
    if (from.kind === 'union') return this.#branches(from, to);
    if (from.kind === 'enum')
      return (value) => (matchesShape(to, value, this.#resolution.readers) ? value : refuse(value));
    if (to.kind === 'union') {
      const branch = this.#resolution.branchFor(from, to);
      return branch === undefined ? refuse : this.of(from, branch);
    }
    if (from.kind === 'record' && to.kind === 'record') return this.#once(from, to, () => this.#record(from, to));
    if (from.kind === 'tuple' && to.kind === 'tuple') return this.#once(from, to, () => this.#tuple(from, to));
    if (from.kind === 'list' && to.kind === 'list') return list(this.of(from.item, to.item));
    if (from.kind === 'map' && to.kind === 'map') return map(this.of(from.item, to.item));
    return from.kind === to.kind ? (value) => value : isPromotable(from.kind, to.kind) ? WIDENED[to.kind]! : refuse;
  }

  #once(from: RecordShape | TupleShape, to: RecordShape | TupleShape, compile: () => ConvertValue): ConvertValue {
    const pair = `${from.name} ${to.name}`;
    const known = this.#made.get(pair);
    if (known !== undefined) return known;
    // Registered before it is compiled, for recursive types.
    let made: ConvertValue = refuse;
    this.#made.set(pair, (value) => made(value));
    made = compile();
    return made;
  }

  #branches(from: UnionShape, to: Shape): ConvertValue {
    const translations = from.branches.map((branch) => this.of(branch, to));
    return (value) => {
      const branch = value as UnionValue;
      return translations[branch.index]!(branch.value);
    };
  }

  #record(from: RecordShape, to: RecordShape): ConvertValue {
    const plan = to.fields.map((field) => {
      const { name, shape, optional, fallback } = field;
      const written = writtenField(field, from);
      const translate = written === undefined ? refuse : this.of(written.shape, shape);
      return { name, as: written?.name ?? name, optional, fallback, translate };
    });
    const Plain = plainObjectClass();
    return (value) => {
      const made = new Plain();
      for (const { name, as, optional, fallback, translate } of plan) {
        const item = getOwn(value as Readonly<Record<string, unknown>>, as);
        if (item !== undefined) setOwn(made, name, translate(item));
        // Copied, so that rows do not share objects.
        else if (fallback !== undefined) setOwn(made, name, copyPlain(fallback, 'Defect'));
        else if (!optional) refuse(item);
      }
      return made;
    };
  }

  #tuple(from: TupleShape, to: TupleShape): ConvertValue {
    if (from.items.length !== to.items.length) return refuse;
    const items = from.items.map((item, i) => this.of(item, to.items[i]!));
    return (value) => items.map((translate, i) => translate((value as readonly unknown[])[i]));
  }
}

function list(translate: ConvertValue): ConvertValue {
  return (value) => (value as readonly unknown[]).map((item) => translate(item));
}

function map(translate: ConvertValue): ConvertValue {
  return (value) => {
    const made: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(value as object)) setOwn(made, name, translate(item));
    return made;
  };
}

const WIDENED: Readonly<Record<string, ConvertValue>> = {
  number: (value) => value,
  bigint: (value) => BigInt(value as number),
  int: (value) => (Number.isSafeInteger(Number(value)) ? toSmallInteger(Number(value)) : refuse(value)),
};

/** Replaces each `UnionValue` by its value. */
function withoutBranches(value: unknown): unknown {
  if (value instanceof UnionValue) return withoutBranches(value.value);
  if (Array.isArray(value)) return value.map(withoutBranches);
  if (typeof value !== 'object' || value === null || value instanceof Date || value instanceof Uint8Array) return value;
  return map(withoutBranches)(value);
}

function refuse(value: unknown): never {
  const what = value === undefined ? 'nothing' : `a ${typeof value}`;
  throw new ValueError('SchemaIncompatible', `contains ${what}, which the current definition does not allow`);
}
