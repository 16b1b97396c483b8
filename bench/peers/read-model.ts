export interface StoredEvent {
  readonly type: string;
  readonly data: unknown;
  readonly metadata?: object;
}

/** A projection into an indexed table of SQLite, with one upsert for each event. */
export interface ReadModel<Event extends StoredEvent> {
  readonly table: string;
  /** The statements that create the table and its indexes. */
  readonly schema: readonly string[];
  readonly types: readonly Event['type'][];
  readonly upsert: string;
  /** The parameters of `upsert`. */
  readonly valuesOf: (event: Event) => readonly unknown[];
}

export interface Rebuilt<Row> {
  /** Until the table is committed. */
  readonly ms: number;
  readonly rows: readonly Row[];
}
