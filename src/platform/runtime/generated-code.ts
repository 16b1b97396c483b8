/** The maximum length of generated code, about a hundred fields. V8 optimises longer functions slowly or never. */
const CODE_MAX = 2 ** 15;

/**
 * Compiles an expression, such as a function made for a table, whose accesses V8 can then optimise for the rows of that
 * table. Returns undefined where code generation is forbidden, so every caller needs a fallback.
 *
 * It does not try in browsers: a Content Security Policy may forbid it, and would report each attempt.
 *
 * @param code names of fields must be in it as JSON strings
 * @param scope the values that the code may use, by name
 */
export function generate<A>(code: string, scope: Readonly<Record<string, unknown>>): A | undefined {
  if (code.length > CODE_MAX) return undefined;
  const { process } = globalThis as { readonly process?: { readonly versions?: { readonly node?: string } } };
  if (process?.versions?.node === undefined) return undefined;
  try {
    // oxlint-disable-next-line typescript/no-implied-eval
    return new Function(...Object.keys(scope), `'use strict'; return ${code};`)(...Object.values(scope)) as A;
  } catch (error) {
    if (error instanceof EvalError) return undefined;
    throw error;
  }
}

/** The functions of `generateShared`, by their code. */
const shared = new Map<string, unknown>();

/** Limits the cache, so that a program that keeps defining new tables does not leak memory. */
const SHARED_MAX = 1000;

/**
 * Like `generate`, but returns the same function for the same code, which V8 has then mostly optimised already: stores
 * with the same tables share it. The scope must not depend on anything else.
 */
export function generateShared<A>(code: string, scope: Readonly<Record<string, unknown>>): A | undefined {
  const known = shared.get(code) ?? generate(code, scope);
  if (shared.size < SHARED_MAX) shared.set(code, known);
  return known as A | undefined;
}

/** The values of a list by name, for `scope`: `{ a0: values[0], a1: values[1] … }`. */
export function numbered(prefix: string, values: readonly unknown[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(values.map((value, i) => [`${prefix}${i}`, value]));
}
