// The code of a node is an expression of the variables `item` and `limits`. Its value is a copy of `item` in normal
// form if Zod certainly returns `item` unchanged, and otherwise undefined. No code accepts undefined itself.
import { onlyChecks } from '../only-checks.js';
import type { Structure } from '../structural-codecs.js';
import type { ZodNode } from '../zod.js';
import { checksOf, codeOfCheck } from './check-code.js';
import { compileObject, wrappedTypes, type CompiledObject } from './object-code.js';
import { UnsupportedSchema, type Scope } from './scope.js';

/** Whether −0 becomes 0 depends on the field's codec, so generated code does not accept it. */
const NOT_MINUS_ZERO = '!Object.is(item, -0)';

/** A coercion leaves a value of the right type unchanged, so these also serve `z.coerce`. */
const SCALARS = new Map([
  ['string', { test: `typeof item === 'string' && limits.count(item.length) && item.isWellFormed()`, copy: 'item' }],
  ['number', { test: `Number.isFinite(item) && ${NOT_MINUS_ZERO}`, copy: 'toSmallInteger(item)' }],
  ['bigint', { test: `typeof item === 'bigint' && limits.countBigint(item)`, copy: 'item' }],
  ['boolean', { test: `typeof item === 'boolean'`, copy: 'item' }],
  ['null', { test: 'item === null', copy: 'item' }],
  ['date', { test: 'isValidDate(item)', copy: 'limits.copyDate(item)' }],
]);

/** @throws `UnsupportedSchema` */
export function compileRow(node: ZodNode, codec: Structure, scope: Scope): CompiledObject {
  if (typeOf(node) === 'object' && checksOf(node).length === 0)
    return compileObject(node, scope, (field) => codeOf(field, scope), codec);
  return { copy: scope.evaluate(`(item, limits) => ${codeOf(node, scope)}`) };
}

function typeOf({ _zod }: ZodNode): string {
  if (_zod.version?.major !== 4) throw new UnsupportedSchema();
  return _zod.def.type;
}

function codeOf(node: ZodNode, scope: Scope): string {
  if (!scope.nodes.has(node)) {
    scope.nodes.set(node, undefined);
    scope.nodes.set(node, codeWithChecks(node, scope));
  }
  const code = scope.nodes.get(node);
  // The node contains itself.
  if (code === undefined) throw new UnsupportedSchema();
  return code;
}

function codeWithChecks(node: ZodNode, scope: Scope): string {
  const type = typeOf(node);
  const checks = checksOf(node).map((check) => codeOfCheck(check, scope));
  const when = (test: string, copy: string): string => `(${[test, ...checks].join(' && ')} ? ${copy} : undefined)`;
  const scalar = SCALARS.get(type);
  if (scalar !== undefined) return when(scalar.test, scalar.copy);
  if (type === 'array') return when('Array.isArray(item)', codeOfElements(node, scope));
  if (checks.length > 0) throw new UnsupportedSchema();
  return codeOfType(node, scope);
}

function codeOfType(node: ZodNode, scope: Scope): string {
  const { def } = node._zod;
  switch (def.type) {
    case 'enum':
    case 'literal': {
      const values = [...node._zod.values!].filter(isStorable);
      return `(${scope.constant(new Set(values))}.has(item) && ${NOT_MINUS_ZERO} ? item : undefined)`;
    }
    case 'any':
    case 'unknown':
      return `(item === undefined ? undefined : copyPlain(item, 'RowInvalid', limits))`;
    case 'nullable':
      return `(item === null ? null : ${codeOf(def.innerType, scope)})`;
    // These return a defined value unchanged if their inner schema does.
    case 'optional':
    case 'nonoptional':
    case 'default':
    case 'prefault':
    case 'catch':
      return codeOf(def.innerType, scope);
    case 'readonly':
      // Zod freezes the value, which throws for bytes.
      if (wrappedTypes(node).some((type) => type === 'any' || type === 'unknown')) throw new UnsupportedSchema();
      return codeOf(def.innerType, scope);
    case 'object':
      return `${scope.constant(compileObject(node, scope, (field) => codeOf(field, scope)).copy)}(item, limits)`;
    case 'record':
      return codeOfRecord(node, scope);
    case 'union':
      return def.discriminator === undefined ? codeOfUnion(node, scope) : codeOfTaggedUnion(node, scope);
    default:
      throw new UnsupportedSchema();
  }
}

function isStorable(value: unknown): boolean {
  if (typeof value === 'string') return value.isWellFormed();
  return value === null || typeof value === 'boolean' || typeof value === 'bigint' || Number.isFinite(value);
}

function codeOfElements(node: ZodNode, scope: Scope): string {
  return scope.call(`limits.enter();
    limits.countItems(value.length);
    const copy = new Array(value.length);
    for (let i = 0; i < copy.length; i++) {
      const item = value[i];
      const element = ${codeOf(node._zod.def.element, scope)};
      if (element === undefined) return;
      copy[i] = element;
    }
    limits.leave();
    return copy;`);
}

/** A record whose keys are strings. Zod treats symbols, hidden properties and inherited names specially. */
function codeOfRecord(node: ZodNode, scope: Scope): string {
  const { keyType, valueType } = node._zod.def;
  if (typeOf(keyType) !== 'string') throw new UnsupportedSchema();
  return scope.call(`if (!isPlainObject(value) || Object.getOwnPropertySymbols(value).length > 0) return;
    const names = Object.keys(value);
    if (Object.getOwnPropertyNames(value).length > names.length) return;
    limits.enter();
    limits.countItems(names.length);
    const copy = {};
    for (const name of names) {
      let item = name;
      if (isInherited(name) || ${codeOf(keyType, scope)} === undefined) return;
      item = value[name];
      const entry = ${codeOf(valueType, scope)};
      if (entry === undefined) return;
      copy[name] = entry;
    }
    limits.leave();
    return copy;`);
}

/** Zod returns the output of the first member that accepts a value, so no member may be able to change one. */
function codeOfUnion(node: ZodNode, scope: Scope): string {
  const { options, inclusive } = node._zod.def;
  // `z.xor` is not inclusive: it refuses a value that two members accept.
  if (inclusive === false || !options.every(isUnchangingScalar)) throw new UnsupportedSchema();
  const attempts = options.map((member) => `copy = ${codeOf(member, scope)}; if (copy !== undefined) return copy;`);
  return scope.call(`const item = value; let copy; ${attempts.join('\n')}`);
}

function isUnchangingScalar(node: ZodNode): boolean {
  const type = typeOf(node);
  return (SCALARS.has(type) || type === 'enum' || type === 'literal') && onlyChecks(node as never);
}

/** A `z.discriminatedUnion` of objects, in which each tag belongs to one member. */
function codeOfTaggedUnion(node: ZodNode, scope: Scope): string {
  const { options, discriminator } = node._zod.def;
  const seen = new Set<unknown>();
  const branches = options.map((member) => {
    const tags = typeOf(member) === 'object' ? member._zod.def.shape[discriminator!]?._zod.values : undefined;
    if (tags === undefined || [...tags].some((tag) => tag === undefined || seen.has(tag)))
      throw new UnsupportedSchema();
    for (const tag of tags) seen.add(tag);
    return `if (${scope.constant(tags)}.has(tag)) return ${codeOf(member, scope)};`;
  });
  return scope.call(`if (!isPlainObject(value)) return;
    const item = value;
    const tag = value[${JSON.stringify(discriminator)}];
    ${branches.join('\n')}`);
}
