// Brings the rows of both read models into one form, in which they can be compared.

const TABLES = ['nodes', 'jobs', 'evals', 'allocs', 'usage', 'bills', 'perNode', 'spikes', 'placedOn'] as const;

export type TableName = (typeof TABLES)[number];

/** By table, the sorted texts of its rows. */
export type RowTexts = Readonly<Record<string, readonly string[]>>;

export interface Built {
  readonly ms: number;
  readonly rows: RowTexts;
}

export function rowTexts(rowsOf: (table: TableName) => Iterable<object>): RowTexts {
  return Object.fromEntries(TABLES.map((table) => [table, Array.from(rowsOf(table), textOf).sort()]));
}

/** Leaves out `jitter`, because SQLite cannot repeat the numbers of `tx.random()`. */
function textOf(row: object): string {
  const fields = Object.entries(row).filter(([name]) => name !== 'jitter');
  return toJson(fields.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** JSON in which a Date is a number, as SQLite stores it. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, converted: unknown) {
    return this[name] instanceof Date ? this[name].getTime() : converted;
  });
}
