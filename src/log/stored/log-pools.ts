const pools = new WeakSet<object>();

/** Call when a log begins to take connections from a pool. */
export function addLogPool(pool: object): void {
  pools.add(pool);
}

/**
 * Whether a log has taken connections from a pool. Code that holds one of them must not wait for a store: the store may
 * be waiting for a connection.
 */
export function isLogPool(pool: object): boolean {
  return pools.has(pool);
}
