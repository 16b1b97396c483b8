// Computes the rows of each projection from the transactions, with arrays and maps. It shares three rules of the shop
// with the definitions, and nothing with memoir.
import type { Row } from '../harness/store-types.js';
import type { Name, Release } from './releases.js';

export const SEATS_DEFAULT = 1;
export const WINDOWS_KEPT = 3;

export interface Move {
  readonly sku: string;
  readonly qty: number;
}

export interface Transaction {
  readonly at: number;
  readonly moves: readonly Move[];
  /** Each id gets a row, or is deleted. */
  readonly accounts: ReadonlyMap<string, Row | undefined>;
}

export function stockAfter(release: Release, before: Row | undefined, { sku, qty: moved }: Move): Row | undefined {
  const qty = numberIn(before, 'qty') + Math.min(moved, release.cap);
  if (qty <= 0) return undefined;
  const labels = { absent: undefined, optional: qty < 4 ? 'low' : undefined, text: `L${qty}`, number: 2 * qty };
  const label = labels[release.label];
  return { sku, qty, ...(label !== undefined && { [release.labelName]: label }) };
}

export function isPaying({ alsoPaying }: Release, { status }: Row): boolean {
  return status === 'active' || status === alsoPaying;
}

export function billOf({ fee, noteName }: Release, account: Row, total: Row): Row {
  const rest = numberIn(total, 'cents') - numberIn(account, 'cents') + (account['status'] === 'due' ? fee : 0);
  const note = account[noteName];
  return { id: account['id'], rest, ...(note !== undefined && { note }) };
}

/**
 * @param accounts the current rows, as the release reads them. ../releases checks which of their fields survive
 * the writes of other releases.
 */
export function expectedRows(
  release: Release,
  transactions: readonly Transaction[],
  accounts: readonly Row[],
): Readonly<Record<Name, readonly Row[]>> {
  const { stock, moves } = foldStock(release, transactions);
  const revenue = revenueOf(release, accounts);
  const buckets = groups(revenue, (total) => String(Math.floor(numberIn(total, 'cents') / release.bucket)));
  const ranked = (rows: readonly Row[]) => rows.slice(0, release.ranks).map((row, i) => ({ rank: i + 1, row }));
  return {
    stock,
    moves,
    levels: groups(stock, ({ qty }) => qty).map(([qty, rows]) => ({ qty, n: rows.length })),
    lowest: ranked(sorted(stock, 'qty', 'sku')),
    periods: periodsOf(release, transactions),
    revenue,
    sizes: buckets.map(([id, rows]) => ({ id, n: rows.length })),
    peaks: peaksOf(release, transactions),
    largest: groups(accounts, ({ plan }) => plan).flatMap(([plan, rows]) =>
      ranked(sorted(rows, 'cents', 'id').toReversed()).map((row) => ({ plan, ...row })),
    ),
    bills: revenue.flatMap((total) =>
      accounts.filter(({ plan }) => plan === total['plan']).map((account) => billOf(release, account, total)),
    ),
  };
}

function foldStock(release: Release, transactions: readonly Transaction[]) {
  const stock = new Map<string, Row | undefined>();
  const changed: string[] = [];
  for (const { moves } of transactions) {
    const before = new Map(stock);
    for (const move of moves) stock.set(move.sku, stockAfter(release, stock.get(move.sku), move));
    for (const [sku, row] of stock) if (row?.['qty'] !== before.get(sku)?.['qty']) changed.push(sku);
  }
  const moves = groups(changed, (sku) => sku).map(([id, all]) => ({ id, n: all.length }));
  return { stock: existing(stock), moves };
}

function periodsOf({ every }: Release, transactions: readonly Transaction[]): readonly Row[] {
  const timed = transactions.flatMap(({ at, moves }) => moves.map(({ qty }) => ({ qty, start: at - (at % every) })));
  const expired = (timed.at(-1)?.start ?? 0) - WINDOWS_KEPT * every;
  return groups(timed, ({ start }) => start)
    .filter(([start]) => start > expired)
    .map(([start, rows]) => ({ start, n: rows.length, qty: sumOf(rows, 'qty') }));
}

function revenueOf(release: Release, accounts: readonly Row[]): readonly Row[] {
  const paying = accounts.filter((account) => isPaying(release, account));
  return groups(paying, ({ plan }) => plan).map(([plan, rows]) => ({
    plan,
    cents: sumOf(rows, 'cents'),
    ...(release.hasMax && { max: maxOf(rows, 'cents') }),
  }));
}

function peaksOf(release: Release, transactions: readonly Transaction[]): readonly Row[] {
  const accounts = new Map<string, Row | undefined>();
  const totals = transactions.flatMap((transaction) => {
    for (const [id, row] of transaction.accounts) accounts.set(id, row);
    return revenueOf(release, existing(accounts));
  });
  return groups(totals, ({ plan }) => plan).map(([id, rows]) => ({ id, n: maxOf(rows, 'cents') }));
}

function groups<A, K>(items: readonly A[], keyOf: (item: A) => K): readonly (readonly [K, readonly A[]])[] {
  const keys = new Set(items.map(keyOf));
  return Array.from(keys, (key) => [key, items.filter((item) => keyOf(item) === key)]);
}

/** In the order of an index: by a number, and then by the primary key. */
function sorted(rows: readonly Row[], field: string, key: string): readonly Row[] {
  const byKey = (a: Row, b: Row) => ((a[key] as string) < (b[key] as string) ? -1 : 1);
  return rows.toSorted((a, b) => numberIn(a, field) - numberIn(b, field) || byKey(a, b));
}

const existing = (rows: ReadonlyMap<string, Row | undefined>) => [...rows.values()].filter((row) => row !== undefined);
const numberIn = (row: Row | undefined, field: string) => (row?.[field] ?? 0) as number;
const sumOf = (rows: readonly Row[], field: string) => rows.reduce((sum, row) => sum + numberIn(row, field), 0);
const maxOf = (rows: readonly Row[], field: string) => Math.max(...rows.map((row) => numberIn(row, field)));
