/** The property of a transaction, and of the context of a fold, that has the version of its outcome rules. */
export const RULES_VERSION = Symbol.for('memoir.rulesVersion');
