/** What a store knows about earlier releases of a table. */
export interface TableHistory {
  /** The table's version, which each `migrate` step increments. */
  readonly version: number;
  readonly formerNames: readonly string[];
  /**
   * Returns a field's former names.
   *
   * @param path the current names of the enclosing fields and the field; lists, maps and unions add no segment
   */
  readonly formerNamesOf: (path: readonly string[]) => readonly string[];
}
