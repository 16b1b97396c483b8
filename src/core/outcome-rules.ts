/**
 * The options that make a transaction fail where it would otherwise commit, each with the value that turns it off. The
 * nodes of a cluster must agree on them for every entry, so they are part of a release, and `createFsm` refuses them.
 */
export const OUTCOME_RULES_OFF = {
  undefinedInPatch: 'clear',
  readOnlyDates: false,
  requireStableRows: false,
  requireFreshProjections: false,
} as const;

export type OutcomeRule = keyof typeof OUTCOME_RULES_OFF;

export const OUTCOME_RULES = Object.keys(OUTCOME_RULES_OFF) as readonly OutcomeRule[];
