/** The result of an SQL statement. */
export interface SqlResult {
  /** The names of the columns, which must be unique. */
  readonly columns: readonly string[];
  /** The columns that the rows are grouped by. In a chart, their values name the lines, even if they are numbers. */
  readonly groupColumns?: readonly string[];
  /** Each row has a value for each column. The inspector reads only the first rows, while the view is open. */
  readonly rows: Iterable<readonly unknown[]>;
  /** Runs the same statement on another view. The page needs it to draw the result through time. */
  readonly rowsIn?: (view: object) => Iterable<readonly unknown[]>;
}

/**
 * Runs an SQL statement on a view of the store. If it throws, the page shows the error's message. Like the query of
 * `readAt`, it can be ended and run again. The library has no SQL parser; the command line provides one.
 */
export type SqlRunner = (text: string, view: object) => SqlResult | Promise<SqlResult>;
