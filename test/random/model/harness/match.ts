import { inspect } from 'node:util';

/** An expected value where the documentation allows more than one. */
export abstract class Pattern {
  abstract accepts(actual: unknown): boolean;
}

class AnyOf extends Pattern {
  constructor(readonly choices: readonly unknown[]) {
    super();
  }

  accepts(actual: unknown): boolean {
    return this.choices.some((choice) => matches(actual, choice));
  }
}

export const anyOf = (...choices: readonly unknown[]): Pattern => new AnyOf(choices);

/** Compares plain data. A missing field equals an undefined one. */
export function matches(actual: unknown, expected: unknown): boolean {
  // A promise has no fields, so it would equal any other.
  if (actual instanceof Promise || expected instanceof Promise) throw new TypeError('a promise was not awaited');
  if (expected instanceof Pattern) return expected.accepts(actual);
  if (expected instanceof Date) return actual instanceof Date && actual.getTime() === expected.getTime();
  if (!isObject(actual) || !isObject(expected)) return actual === expected;
  if (Array.isArray(actual) !== Array.isArray(expected)) return false;
  return Object.keys({ ...actual, ...expected }).every((name) => matches(actual[name], expected[name]));
}

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null;

export const show = (value: unknown): string => inspect(value, { depth: 6, breakLength: Infinity, compact: true });

/** The store differs from the model. */
export class Mismatch extends Error {
  /** @param subject what differs, without numbers that change when the program is shrunk */
  constructor(
    readonly subject: string,
    details: string,
  ) {
    super(`${subject}: ${details}`);
  }
}

export function expectMatch(subject: string, actual: unknown, expected: unknown): void {
  if (!matches(actual, expected)) throw new Mismatch(subject, `\n  store: ${show(actual)}\n  model: ${show(expected)}`);
}

export function expectTrue(subject: string, holds: boolean, details: unknown): asserts holds {
  if (!holds) throw new Mismatch(subject, show(details));
}
