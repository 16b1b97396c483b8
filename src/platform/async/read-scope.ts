// A fold and a query of the past work on another state than the newest one. While they run, their store refuses reads.

/** A running function of the program that must read only through its argument. */
export interface ReadScope {
  /** The `family` of the stores that refuse reads. */
  readonly family: object;
  readonly kind: 'fold' | 'past';
}

let current: ReadScope | undefined;

export function currentReadScope(): ReadScope | undefined {
  return current;
}

/** Returns the previous scope, which the caller must restore. */
export function setReadScope(scope: ReadScope | undefined): ReadScope | undefined {
  const previous = current;
  current = scope;
  return previous;
}

export function inReadScope<A>(scope: ReadScope | undefined, work: () => A): A {
  const previous = setReadScope(scope);
  try {
    return work();
  } finally {
    setReadScope(previous);
  }
}
