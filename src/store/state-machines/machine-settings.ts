import type { OutcomeRules } from '../../core/outcome-rules.js';
import type { HaltCommand } from '../../commands/events/stream-state/local-stream.js';
import type { MachineSetup } from './machine-setup.js';
import type { UnrecordedRules } from '../upgrade/recorded-rules.js';

/** The key of an option that only `memoir/fsm` and its forks pass. Its value is `MachineSettings`. */
export const MACHINE = Symbol.for('memoir.machine');

/**
 * The default `drop` of a machine. It drops all that it does not define, or a restored node would differ from one that
 * has applied all entries. The public type lacks this value.
 */
export const DROP_UNDEFINED = 'all' as never;

/** What a state machine tells its store. */
export interface MachineSettings {
  readonly halt: HaltCommand;
  readonly rules: OutcomeRules;
  /** Set if the machine has no release, and so takes its rules from its log. It then changes the fields of `rules`. */
  readonly unrecordedRules?: UnrecordedRules | undefined;
  /** The lineage in the page tokens of transactions, if that of the log is different on each node. */
  readonly lineage: string | undefined;
  /** Set for a machine of `createFsm`, which checks what it restores. `lineage` is the program's option. */
  readonly bare?: { readonly lineage: string | undefined } | undefined;
  /** True if a node applies its old entries with the machine. Its folder has the history from before a rebuild. */
  readonly isHosted?: boolean;
  /** The number of the node's active release. The machine keeps a schema history only if this is set. */
  readonly release?: number | undefined;
  /** The projections that apply only from a restored snapshot on, or from an old activation on. */
  readonly skipBackfill?: readonly string[] | undefined;
  /** `online` if the active release has the leader build its projections from the log. */
  readonly rebuild?: 'online' | undefined;
  /** True to warn of impure functions of the program. */
  readonly watchesPurity?: boolean;
  /** True if the purity guard applies in full: the machine has switched its rules, and no release compares it. */
  readonly isStrict?: () => boolean;
  readonly attach: (setup: MachineSetup) => void;
}

export function machineOf(options: object): MachineSettings | undefined {
  return (options as { readonly [MACHINE]?: MachineSettings })[MACHINE];
}
