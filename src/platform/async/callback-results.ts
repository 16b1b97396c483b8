// Recognises results of callbacks that need an adapter of `memoir/fp`. A getter or a proxy can throw when it is
// inspected. These checks ignore such errors, because a warning must not change the outcome of the callback.
import { isObservable } from 'rxjs';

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

/** Describes the result of a handler if it is work that has not started, a failure, or an array with one of these. */
export function describeIgnored(result: unknown): string | undefined {
  if (typeof result === 'function') return 'a function, such as a Task, which was not called';
  if (isLeft(result)) return 'a Left, which was not treated as a failure';
  try {
    if (isObservable(result)) return 'an Observable, which was not subscribed to';
    const inner = Array.isArray(result) ? elementsOf(result).map(describeIgnored).find(Boolean) : undefined;
    return inner && `an array with ${inner}`;
  } catch {
    return undefined;
  }
}
