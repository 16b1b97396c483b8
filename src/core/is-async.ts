/** The key of a property of stores, which is true if `transact` returns a promise. */
export const IS_ASYNC = Symbol.for('memoir.isAsync');
