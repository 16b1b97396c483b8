import type { Commands, RecordingOptions } from '../commands/command-types.js';
import type { EventSchemas, NoEvents, Tables } from '../core/facade.js';
import type { PreviousOptions, Projection, Sampling, StoreOptions, TablesOf } from '../store/facade.js';
import type { OnInvalid } from './entry-applier.js';

/** Options of a state machine: those of a store, and commands. */
export interface FsmOptions<
  S extends Tables,
  C extends Commands<S & TablesOf<P>, E>,
  E extends EventSchemas = NoEvents,
  P extends readonly Projection[] = readonly [],
> extends Omit<
  StoreOptions<S, E>,
  | 'clock'
  | 'commands'
  | 'record'
  | 'snapshot'
  | 'stateHash'
  | 'projections'
  | 'effects'
  | 'environment'
  | 'upgrades'
  | 'retired'
  | 'expiry'
  | 'clockJumpMax'
  | 'timers'
  | 'importing'
> {
  /** The commands by name, defined with `commandOn`. */
  readonly commands: C;
  /**
   * Projections of what the commands write, as defined with `projection`. They are the same on every node. Default:
   * none.
   */
  readonly projections?: P;
  /**
   * Projections with `from: 'log'` that keep their rows, and apply from a restored snapshot on, if they are new, have a
   * new version, or read a rebuilt one. `restore` refuses any other such projection. Default: none.
   *
   * Pass the same list on every machine, and remove it once all machines have a snapshot of the new definitions.
   */
  readonly skipBackfill?: readonly string[];
  /**
   * What to do with an unknown or invalid command: `halt` or `skip`. Use the same value on all nodes. Once
   * `setupEntries()` has recorded the commands, that record decides on unknown ones instead. Default: `halt`.
   */
  readonly onInvalid?: OnInvalid;
  /** The options with which memoir 0.12 or earlier applied the entries before the switch. Default: none. */
  readonly previous?: PreviousOptions;
  /**
   * Only for entries from before rules version 3: the `mode` in which memoir 0.14 or earlier applied them. No entry
   * records it, but the outcome of a command can depend on it. Default: `development`.
   *
   * Remove the option once `setupEntries({ upgrade: true })` has switched the rules, and every machine has a later
   * snapshot. Leave it out for a new cluster.
   */
  readonly mode?: 'development' | 'production';
  /** Treats a gap between indexes as an error, for logs that deliver every entry. Default: false. */
  readonly contiguous?: boolean;
  /** Runs every nth command and fold twice, and halts with `ImpureFold` if the results differ. Default: no check. */
  readonly checkPurity?: Sampling;
  /**
   * Maintains the state hash, for `stateHash` and `bisect`, and to halt if an entry's proposer had another state.
   * Default: true.
   */
  readonly stateHash?: boolean;
}

/** The options of any state machine. Only the machine for a node's old entries has those that `FsmOptions` lacks. */
export type AnyFsmOptions = FsmOptions<Tables, Commands<Tables, EventSchemas>, EventSchemas, readonly Projection[]> &
  Pick<StoreOptions<Tables, EventSchemas>, 'effects' | 'retired'> & {
    readonly record?: boolean | RecordingOptions;
    readonly rebuild?: 'online';
  };
