import { CURRENT_RULES, type OutcomeRules } from '../../../src/core/outcome-rules.js';
import { MACHINE, type MachineSettings } from '../../../src/store/state-machines/machine-settings.js';

/** Options that make a store that of a state machine while it applies entries of 0.12, which had these rules. */
export function olderRules(rules: Partial<OutcomeRules>): object {
  const machine: MachineSettings = {
    rules: { ...CURRENT_RULES, version: 0, mode: (rules.version ?? 0) < 3 ? 'development' : undefined, ...rules },
    lineage: undefined,
    attach: () => undefined,
    halt: (problem) => {
      throw new Error(problem);
    },
  };
  return { [MACHINE]: machine };
}
