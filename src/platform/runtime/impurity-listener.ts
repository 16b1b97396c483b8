// Apart from the purity guard, so that the core can use it without bundling the guard.

type Listener = (global: string) => void;

let current: Listener | undefined;

/** Runs a function, and sends the names of the impure globals that it uses to `listener`, or to nobody. */
export function withImpurityListener<A>(listener: Listener | undefined, run: () => A): A {
  const outer = current;
  current = listener;
  try {
    return run();
  } finally {
    current = outer;
  }
}

export function reportImpurity(global: string): void {
  current?.(global);
}
