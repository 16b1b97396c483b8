import { generate, numbered } from '../../platform/runtime/generated-code.js';
import { atPath, ValueError } from '../bytes/value-error.js';
import { getOwn, isInherited, plainObjectClass, setOwn } from './plain-data.js';
import type { TraversalLimits } from './traversal-limits.js';

type Data = Readonly<Record<string, unknown>>;

/** A field that a codec knows. */
export interface KnownField {
  readonly name: string;
  readonly isOptional: boolean;
  /** True if its values are immutable by their type, so that a value of `base` need not be validated again. */
  readonly isImmutable: boolean;
  readonly normalize: (value: unknown, limits: TraversalLimits) => unknown;
  /** The name of the field's codec. */
  readonly expected: string;
}

/** Returns a new object with the normal forms of the known fields. Throws a `ValueError` with the field in its path. */
export type CopyFields = (value: Data, limits: TraversalLimits, base: Data | undefined) => Record<string, unknown>;

/**
 * Like `CopyFields`, for `{ ...base, ...patch }` without making that object, and counts the copy in `limits`. Returns
 * undefined if the patch has other fields.
 */
export type PatchFields = (base: Data, patch: Data, limits: TraversalLimits) => Record<string, unknown> | undefined;

type PlainClass = ReturnType<typeof plainObjectClass>;

/** Compiles the copying of an object's known fields. `patch` is undefined where code cannot be generated. */
export function fieldCopier(fields: readonly KnownField[]): { copy: CopyFields; patch: PatchFields | undefined } {
  // `copy` and `patch` share this constructor, so that their results have the same V8 hidden class.
  const Plain = plainObjectClass();
  const normalizers = fields.map(({ normalize }) => normalize);
  const scope = { fields, Plain, missing, atPath, get, getOwn, setOwn, ...numbered('normalize', normalizers) };
  return {
    copy: generate(codeOfCopy(fields), scope) ?? loopingCopier(fields, Plain),
    patch: generate(codeOfPatch(fields), scope),
  };
}

function loopingCopier(fields: readonly KnownField[], Plain: PlainClass): CopyFields {
  const plan = fields.map((field) => ({ ...field, isInherited: isInherited(field.name) }));
  return (value, limits, base) => {
    const copy = new Plain();
    let current = '';
    try {
      for (const field of plan) {
        current = field.name;
        const item = field.isInherited ? getOwn(value, current) : value[current];
        if (item === undefined) {
          if (!field.isOptional) throw missing(field);
        } else if (field.isInherited) setOwn(copy, current, field.normalize(item, limits));
        else
          copy[current] =
            base !== undefined && field.isImmutable && item === base[current] ? item : field.normalize(item, limits);
      }
    } catch (error) {
      throw atPath(error, current, 'RowInvalid');
    }
    return copy;
  };
}

function codeOfCopy(fields: readonly KnownField[]): string {
  return `(value, limits, base) => {
    ${codeOfSteps(fields, (field) => codeOfKnown(field, 'value'))}
    return copy;
  }`;
}

function codeOfPatch(fields: readonly KnownField[]): string {
  const reads = fields.map((field, i) => `let field${i} = ${codeOfKnown(field, 'base')};`);
  const cases = fields.map(({ name }, i) => `case ${JSON.stringify(name)}: field${i} = patch[name]; break;`);
  return `(base, patch, limits) => {
    ${reads.join(' ')}
    for (const name in patch) {
      if (!Object.prototype.hasOwnProperty.call(patch, name)) continue;
      switch (name) { ${cases.join(' ')} default: return undefined; }
    }
    limits.enter();
    ${codeOfSteps(fields, (_, i) => `field${i}`)}
    limits.leave();
    return copy;
  }`;
}

/** Statements that do what `loopingCopier` does, and define `copy`. @param read returns code for a field's value */
function codeOfSteps(fields: readonly KnownField[], read: (field: KnownField, i: number) => string): string {
  const steps = fields.map((field, i) => {
    const { name, isOptional, isImmutable } = field;
    const quoted = JSON.stringify(name);
    const normal = `normalize${i}(item, limits)`;
    const result = isImmutable
      ? `base !== undefined && item === ${codeOfKnown(field, 'base')} ? item : ${normal}`
      : normal;
    const store = isInherited(name) ? `setOwn(copy, ${quoted}, ${normal});` : `copy[${quoted}] = ${result};`;
    const otherwise = isOptional ? '' : `else throw missing(fields[${i}]);`;
    return `at = ${i}; item = ${read(field, i)}; if (item !== undefined) ${store} ${otherwise}`;
  });
  return `const copy = new Plain();
    let at = 0;
    let item;
    try {
      ${steps.join('\n')}
    } catch (error) {
      throw atPath(error, fields[at].name, 'RowInvalid');
    }`;
}

function codeOfKnown({ name, isOptional }: KnownField, from: string): string {
  return codeOfField({ name, optional: isOptional }, from);
}

/**
 * Reads a field that may be absent. V8 is slow at finding that a constant property is absent from objects of many
 * forms, and faster if the name varies, as it does in this function.
 */
export function get(source: Data, name: string): unknown {
  return source[name];
}

/** Returns code that reads a field of a variable with `get` and `getOwn`. */
export function codeOfField(
  { name, optional }: { readonly name: string; readonly optional: boolean },
  from = 'value',
): string {
  const quoted = JSON.stringify(name);
  const read = isInherited(name) ? 'getOwn' : optional ? 'get' : undefined;
  return read === undefined ? `${from}[${quoted}]` : `${read}(${from}, ${quoted})`;
}

function missing({ expected }: KnownField): ValueError {
  return new ValueError('RowInvalid', `is missing: expected ${expected}`);
}
