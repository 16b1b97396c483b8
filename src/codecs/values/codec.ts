/**
 * The interface that memoir requires of a codec; io-ts codecs have it. memoir inspects the structure of codecs with
 * io-ts tags (`_tag`, `props`, `types` …). For a codec without tags it only calls `is`, and copies the value as plain
 * data.
 */
export interface Codec {
  /** Shown in error messages. */
  readonly name: string;
  /** True if the value is valid. */
  readonly is: (value: unknown) => boolean;
  readonly decode: (value: never) => unknown;
  readonly encode: (value: never) => unknown;
}

/** The type of an io-ts codec's values, or of a Standard Schema's output: `type Task = TypeOf<typeof Task>`. */
export type TypeOf<C> = C extends {
  readonly '~standard': { readonly types?: { readonly output: infer O } | undefined };
}
  ? O
  : C extends { readonly is: (value: unknown) => value is infer A }
    ? A
    : never;

/** The tags and properties of io-ts codecs that memoir reads. */
export type Tagged =
  | { readonly _tag: 'StringType' | 'NumberType' | 'BooleanType' | 'BigIntType' | 'NullType' | 'UndefinedType' }
  | { readonly _tag: 'VoidType' | 'UnknownType' | 'AnyType' | 'NeverType' | 'FunctionType' | 'ObjectType' }
  | { readonly _tag: 'DateType' | 'BytesType' | 'AnyArrayType' | 'AnyDictionaryType' }
  | { readonly _tag: 'LiteralType'; readonly value: unknown }
  | { readonly _tag: 'KeyofType'; readonly keys: object }
  | { readonly _tag: 'InterfaceType' | 'PartialType'; readonly props: Readonly<Record<string, Codec>> }
  | { readonly _tag: 'ExactType' | 'ReadonlyType'; readonly type: Codec }
  | { readonly _tag: 'RefinementType'; readonly type: Codec; readonly predicate: (value: unknown) => boolean }
  | { readonly _tag: 'RecursiveType'; readonly type: Codec }
  | { readonly _tag: 'ArrayType' | 'ReadonlyArrayType'; readonly type: Codec }
  | { readonly _tag: 'DictionaryType'; readonly domain: Codec; readonly codomain: Codec }
  | { readonly _tag: 'UnionType' | 'IntersectionType' | 'TupleType'; readonly types: readonly Codec[] };

const TAGS: ReadonlySet<string> = new Set<Tagged['_tag']>([
  ...(['StringType', 'NumberType', 'BooleanType', 'BigIntType', 'NullType', 'UndefinedType', 'VoidType'] as const),
  ...(['UnknownType', 'AnyType', 'NeverType', 'FunctionType', 'ObjectType', 'DateType', 'BytesType'] as const),
  ...(['AnyArrayType', 'AnyDictionaryType', 'LiteralType', 'KeyofType', 'InterfaceType', 'PartialType'] as const),
  ...(['ExactType', 'ReadonlyType', 'RefinementType', 'RecursiveType', 'ArrayType', 'ReadonlyArrayType'] as const),
  ...(['DictionaryType', 'UnionType', 'IntersectionType', 'TupleType'] as const),
]);

/**
 * The property that holds the tags of a result of `withShape`. They are hidden from io-ts, whose unions choose the
 * member that decodes an input by the members' tags.
 */
export const GIVEN_TAGS = Symbol.for('memoir.givenTags');

/** The codec with its type narrowed by its tag, or undefined if it has no known tag. */
export function tagged(codec: Codec & { readonly [GIVEN_TAGS]?: Tagged }): Tagged | undefined {
  if (codec[GIVEN_TAGS] !== undefined) return codec[GIVEN_TAGS];
  const tag = (codec as { readonly _tag?: unknown })._tag;
  return typeof tag === 'string' && TAGS.has(tag) ? (codec as unknown as Tagged) : undefined;
}

/** True for objects and functions. */
export function isObject(value: unknown): value is object {
  return (typeof value === 'object' && value !== null) || typeof value === 'function';
}

export function isCodec(value: unknown): value is Codec {
  return isObject(value) && typeof (value as Codec).is === 'function' && typeof (value as Codec).name === 'string';
}

/** False for a codec that memoir has derived from a Standard Schema. */
export function isIoTs(codec: Codec): boolean {
  return 'validate' in codec;
}

/** Calls only the refinement's own predicate, because its `is` would check the base codec again. */
export function satisfiesRefinement(codec: Codec, copy: unknown): boolean {
  const tag = tagged(codec);
  return tag?._tag === 'RefinementType' && typeof tag.predicate === 'function' ? tag.predicate(copy) : codec.is(copy);
}

/** True if values in normal form are immutable by their type. Excludes numbers, because `===` takes −0 for 0. */
export function isImmutable(codec: Codec): boolean {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'StringType':
    case 'BooleanType':
    case 'KeyofType':
      return true;
    case 'ReadonlyType':
    case 'ArrayType':
    case 'ReadonlyArrayType':
      return isImmutable(tag.type);
    default:
      return false;
  }
}

/** True if the codec accepts a missing field. */
export function allowsUndefined(codec: Codec): boolean {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'UndefinedType':
    case 'VoidType':
    case 'UnknownType':
    case 'AnyType':
      return true;
    case 'UnionType':
      return tag.types.some(allowsUndefined);
    case 'ReadonlyType':
    case 'RefinementType':
      return allowsUndefined(tag.type);
    default:
      return false;
  }
}
