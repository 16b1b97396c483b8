/** The result of a statement. */
export interface SqlResult {
  /** The names of the columns. They differ from each other. */
  readonly columns: readonly string[];
  /** Each row has a value for each column. The inspector reads only the first rows, while the view is open. */
  readonly rows: Iterable<readonly unknown[]>;
}

/**
 * Answers a statement from a view of the store. The page shows the message of an error that it throws. The parser is
 * large, so it is a part of the command line and not of the library.
 */
export type SqlRunner = (text: string, view: object) => SqlResult | Promise<SqlResult>;
