// Recognises results of callbacks that look like success and are not: failures, and work that has not started. A getter
// or a proxy can throw when it is inspected. These checks take such a value for an ordinary result.
import { isObservable } from 'rxjs';

import { MemoirError } from '../errors.js';

/** The key of a cancel function on a handler's promise. A consumer calls it if it stops before the handler ends. */
export const CANCEL = Symbol.for('memoir.cancel');

/** True for `Left` as the module `Either` of fp-ts declares it. */
export function isLeft(value: unknown): value is { readonly left: unknown } {
  if (typeof value !== 'object' || value === null) return false;
  try {
    return (value as { readonly _tag?: unknown })._tag === 'Left' && 'left' in value;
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

function describeWork(value: unknown): string | undefined {
  return typeof value === 'function' ? 'a function, such as a Task, which nobody called' : describeLazy(value);
}

/** Describes a result if it is work that has not started, or an array with such an element. */
export function describeUnstarted(result: unknown): string | undefined {
  try {
    if (!Array.isArray(result)) return describeWork(result);
    const work: unknown = result.find(describeWork);
    return work === undefined ? undefined : `an array with ${describeWork(work)}`;
  } catch {
    return undefined;
  }
}

/**
 * Fails a handler whose result is a `Left`, work that has not started, or an array with one of these at any depth.
 *
 * @param adapter the function of `memoir/fp` that runs such a result
 * @throws `ResultRefused`
 */
export function checkHandled(result: unknown, adapter: string): void {
  const values = Array.isArray(result) ? elementsOf(result) : [result];
  const left = values.find(isLeft);
  const found = left === undefined ? values.map(describeUnstarted).find(Boolean) : 'a Left';
  if (found === undefined) return;
  const message =
    `the handler returned ${Array.isArray(result) ? 'an array with ' : ''}${found}, so it has failed. Use ` +
    `\`${adapter}\` from memoir/fp, or await the work and return nothing`;
  throw new MemoirError('ResultRefused', message, left && { cause: left.left });
}
