/** What a store knows about earlier releases of a table. */
export interface TableHistory {
  /** It changes with each `migrate` step. */
  readonly version: number;
  readonly formerNames: readonly string[];
  /** @param path the present names of a field and of those around it; lists, maps and unions have no step in it */
  readonly formerNamesOf: (path: readonly string[]) => readonly string[];
}
