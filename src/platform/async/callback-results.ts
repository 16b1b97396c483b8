// Recognises results of callbacks that look like success and are not: failures, and work that has not started. A getter
// or a proxy can throw when it is inspected. These checks take such a value for an ordinary result.
import { isObservable } from 'rxjs';

import { MemoirError } from '../errors.js';

/** The key of a cancel function on a handler's promise. A consumer calls it if it stops before the handler ends. */
export const CANCEL = Symbol.for('memoir.cancel');

/** True for `Left` as the module `Either` of fp-ts declares it. */
export function isLeft(value: unknown): value is { readonly left: unknown } {
  return isSide(value, 'Left', 'left');
}

export function isRight(value: unknown): value is { readonly right: unknown } {
  return isSide(value, 'Right', 'right');
}

function isSide(value: unknown, tag: string, field: string): boolean {
  if (typeof value !== 'object' || value === null) return false;
  try {
    return (value as { readonly _tag?: unknown })._tag === tag && field in value;
  } catch {
    return false;
  }
}

/** The distinct elements of an array and of the arrays in it, which may form a cycle. */
export function elementsOf(array: readonly unknown[]): readonly unknown[] {
  const found = new Set(array);
  for (const one of found) if (Array.isArray(one)) for (const inner of one) found.add(inner);
  return [...found].filter((one) => !Array.isArray(one));
}

/** The key of another library's Observable, as in RxJS's `isInteropObservable`. */
const INTEROP = (Symbol as { readonly observable?: symbol }).observable ?? '@@observable';

/**
 * Describes a value that does its work only once it is read. Other iterables than generators do not count: a callback
 * may return a socket or a scan that it does not mean to have read.
 */
export function describeLazy(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const members = value as Readonly<Record<PropertyKey, unknown>>;
  if (typeof members[INTEROP] === 'function' || isObservable(value)) return 'an Observable, which nobody subscribed to';
  const isGenerator =
    typeof members['next'] === 'function' &&
    typeof members['throw'] === 'function' &&
    (Symbol.iterator in value || Symbol.asyncIterator in value);
  return isGenerator ? 'a generator, which nobody ran' : undefined;
}

/** Describes a value if it is work that has not started. */
export function describeUnstarted(value: unknown): string | undefined {
  try {
    return typeof value === 'function' ? 'a function, such as a Task, which nobody called' : describeLazy(value);
  } catch {
    return undefined;
  }
}

/** Why a result is not a success. */
export interface Unfinished {
  readonly description: string;
  /** Undefined for work that has not started. */
  readonly failure?: { readonly cause: unknown };
}

/** Finds work that has not started, or else a `Left`: the result itself, or in its arrays and `Right`s at any depth. */
export function findUnfinished(result: unknown): Unfinished | undefined {
  try {
    if (!isContainer(result)) return asUnfinished(result);
    const found = findInside(result);
    const container = Array.isArray(result) ? 'an array' : 'a Right';
    return found && { ...found, description: `${container} with ${found.description}` };
  } catch {
    return undefined;
  }
}

type Container = readonly unknown[] | { readonly right: unknown };

function isContainer(value: unknown): value is Container {
  return Array.isArray(value) || isRight(value);
}

function asUnfinished(value: unknown): Unfinished | undefined {
  if (isLeft(value)) return { description: 'a Left', failure: { cause: value.left } };
  const description = describeUnstarted(value);
  return description === undefined ? undefined : { description };
}

function findInside(outermost: Container): Unfinished | undefined {
  let firstLeft: Unfinished | undefined;
  // A set, since the containers may form a cycle.
  const containers = new Set<Container>().add(outermost);
  for (const container of containers) {
    for (const value of 'right' in container ? [container.right] : container) {
      if (isContainer(value)) containers.add(value);
      const found = asUnfinished(value);
      if (found !== undefined && found.failure === undefined) return found;
      firstLeft ??= found;
    }
  }
  return firstLeft;
}

/**
 * Fails a handler whose result is unfinished.
 *
 * @param adapter the function of `memoir/fp` that runs such a result
 * @throws `ResultRefused`
 */
export function checkHandled(result: unknown, adapter: string): void {
  const found = findUnfinished(result);
  if (found === undefined) return;
  const message =
    `the handler returned ${found.description}, so it has failed. Use \`${adapter}\` from memoir/fp, with ` +
    '`flatMap` for a step that returns a Task or an Either, or await the work and return nothing';
  throw new MemoirError('ResultRefused', message, found.failure);
}
