import { tagged, type Codec } from '../values/codec.js';

/** The type name of rows whose codec has no name. */
export const ROW = 'Row';

/** Characters that are invalid in Avro names, and `_` before `x`, because `_x` begins an escape. */
const INVALID = /_(?=x)|[^A-Za-z0-9_]|^[0-9]/gu;

/**
 * Escapes a name for Avro reversibly: `a-b` becomes `a_x2d_b`. Names of properties that all objects inherit are escaped
 * too, because some Avro implementations look names up in plain objects.
 */
export function avroName(name: string): string {
  if (name === '') return '_x_';
  if (name in Object.prototype) return escape(name[0]!) + name.slice(1).replace(INVALID, escape);
  return name.replace(INVALID, escape);
}

/** Reverses `avroName`. */
export function fromAvroName(name: string): string {
  if (name === '_x_') return '';
  return name.replace(/_x([\da-f]+)_/g, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)));
}

function escape(character: string): string {
  return `_x${character.codePointAt(0)!.toString(16)}_`;
}

/** The Avro name of a codec's own name. It cannot collide with names derived from paths. */
export function typeName(name: string): string {
  return name === ROW ? escape(name[0]!) + name.slice(1) : avroName(name);
}

/** Avro's specification, "Names": a primitive type's name cannot be defined in any namespace. */
const PRIMITIVE_AT_END = /(?<=^|\.)(?:null|boolean|int|long|float|double|bytes|string)$/;

/** The name of a shape in an Avro schema. The shape keeps its own name, which is part of stored fingerprints. */
export function definableName(name: string): string {
  return name.replace(PRIMITIVE_AT_END, (last) => escape(last[0]!) + last.slice(1));
}

/** Matches the names that io-ts generates. */
const GENERATED = /^[{([]|^(Partial|Exact|Readonly|Array|ReadonlyArray|Record|Dictionary)<|^"/;

/** The name that was passed to the codec; undefined if io-ts generated it. */
export function explicitName(codec: Codec): string | undefined {
  const tag = tagged(codec);
  if (tag?._tag === 'LiteralType' && codec.name === String(tag.value)) return undefined;
  return codec.name === '' || GENERATED.test(codec.name) ? undefined : codec.name;
}
