import type { Observable } from 'rxjs';
import { expect } from 'vitest';

import { MemoirError } from '../../../src/entries/index.js';

const thrown: unknown[] = [];

/** The `onError` of a store whose subscribers have expectations: a failed one would otherwise go unnoticed. */
export const onError = (error: unknown): unknown => thrown.push(error);

/** Call it after each test that uses `onError`. */
export const expectNoErrors = (): void => expect(thrown.splice(0)).toEqual([]);

/** Everything that a live query emits: results, then the code or message of an error, or 'completed'. */
export function resultsOf<A>(query: Observable<A>): unknown[] {
  const results: unknown[] = [];
  query.subscribe({
    next: (result) => results.push(result),
    error: (error: Error) => results.push(error instanceof MemoirError ? error.code : error.message),
    complete: () => results.push('completed'),
  });
  return results;
}

/** The same for a live query that neither fails nor completes. */
export const valuesOf = <A>(query: Observable<A>): A[] => resultsOf(query) as A[];
