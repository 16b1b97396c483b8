// A replicated entry is a command, so its outcome depends on the rules under which it runs. An entry is always applied
// under the rules that were recorded for it. This object is the only place for the behaviour of earlier versions: a
// change that makes a handler fail or read differently adds a field here, or tests `version`.

/** What decides whether a transaction commits, and what it reads, besides its definitions. */
export interface OutcomeRules {
  /**
   * 0 for the entries of memoir 0.12 and earlier, in which a program chose each of the other fields. 1 for those of
   * memoir 0.13, and 2 for those of 0.14. src/log/format/format.md lists what versions 2 and 3 change.
   */
  readonly version: number;
  /**
   * The option `mode` of a machine, for its entries before version 3. No entry records it. From version 3 on it is
   * undefined, and every check is on.
   */
  readonly mode: 'development' | 'production' | undefined;
  /** Stored rows are frozen at any depth. */
  readonly freezeRows: boolean;
  /** The setters of the Dates in stored rows, keys, events and `meta` throw. */
  readonly readOnlyDates: boolean;
  /** The row that the callback of `update` gets. A shallow copy shares its nested objects, which are frozen. */
  readonly updateCopy: 'deep' | 'shallow';
  /** What `update` does with a patch that has `undefined` for a field. Version 2 ignores it if the row lacks it. */
  readonly undefinedInPatch: 'clear' | 'refuse';
  /** A table's schema must accept its own output unchanged. */
  readonly requireStableRows: boolean;
  /** A transaction cannot read a projection after it has changed the projection's input. */
  readonly requireFreshProjections: boolean;
}

/** The rules of every store, except that of a state machine while it applies older entries. */
export const CURRENT_RULES: OutcomeRules = {
  version: 3,
  mode: undefined,
  freezeRows: true,
  readOnlyDates: true,
  updateCopy: 'deep',
  undefinedInPatch: 'refuse',
  requireStableRows: true,
  requireFreshProjections: true,
};
