/** The transactions whose instructions are counted. A fold is a transaction with one event that a projection folds. */
export const KINDS = ['insert', 'update', 'update with io-ts', 'decider', 'fold'] as const;

export type Kind = (typeof KINDS)[number];
