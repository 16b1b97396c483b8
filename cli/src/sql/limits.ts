/** The limits of a statement. cli/SQL.md lists them. */
export const LIMITS = {
  /** Characters of its text. */
  length: 100_000,
  /** Levels of expressions and subqueries within each other. */
  depth: 200,
  /** Nodes of an expression, and of all expressions of a `select`, with aliases and `between` expanded. */
  parts: 50_000,
  /** Tables in all its `from` clauses. */
  tables: 32,
  /** Columns of a result, of `group by` and of `order by`. */
  columns: 2000,
  /** UTF-16 units of a result of `||`. */
  text: 10_000_000,
  /** Steps of work, on top of a share for each row of its tables. */
  steps: 20_000_000,
  /** Values that it holds to sort, group or remove duplicates, on top of a share for each row of its tables. */
  values: 5_000_000,
} as const;

export function formatCount(count: number): string {
  return count.toLocaleString('en');
}
