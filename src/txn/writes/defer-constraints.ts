/** The key of a method for `memoir import`, whose rows may refer to each other in a cycle. */
export const DEFER_CONSTRAINTS = Symbol.for('memoir.deferConstraints');

/** A table writer in a transaction. */
export interface DefersConstraints {
  /** From now on, the constraints between tables are checked at the end of the transaction only. */
  [DEFER_CONSTRAINTS](): void;
}
