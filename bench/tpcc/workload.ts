// The five transactions (clauses 2.4 to 2.8): their inputs, their mix, and the arithmetic that both databases share.
import { START, type Scale } from './population.js';
import { lastName, randomValues } from './random.js';
import { DISTRICTS, w, type Name, type NamedRow } from './tables.js';

/** `who` is the id or the last name of a customer, and `at` is a time in ms. */
export interface Inputs {
  newOrder: { d: number; c: number; lines: readonly { item: number; quantity: number }[]; at: number };
  payment: { id: number; d: number; who: number | string; amount: number; at: number };
  delivery: { carrier: number; at: number };
  orderStatus: { d: number; who: number | string };
  stockLevel: { d: number; below: number };
}

export type Request = { [K in keyof Inputs]: { kind: K } & Inputs[K] }[keyof Inputs];

export interface Database {
  load(rows: Iterable<NamedRow>): void | Promise<void>;
  /** Resolves after the commit, with a number by which the databases' answers are compared. */
  run(request: Request, inFlight: number): Promise<number>;
  /** In the order of the primary key. */
  rows(name: Name): Iterable<object>;
  /** The size of memoir's log or of SQLite's pages. Only for a folder. */
  storedBytes(): number;
  checkConsistency?(scale: Scale): void;
  close(): void | Promise<void>;
}

/** Returns a generator of requests: 45 % new orders, of which 1 % fail, 43 % payments, and 4 % of each other kind. */
export function requests({ items, customers, lastNames }: Scale): () => Request {
  const { between, skewed } = randomValues(2);
  const customer = () => skewed(1023, 259, 1, customers);
  const who = () => (between(1, 100) <= 60 ? lastName(skewed(255, 223, 0, lastNames - 1)) : customer());
  const line = () => ({ item: skewed(8191, 7911, 1, items), quantity: between(1, 10) });
  let at = START;
  let payments = DISTRICTS * customers;
  return () => {
    const percent = between(1, 100);
    const d = between(1, DISTRICTS);
    at++;
    if (percent <= 45) {
      const lines = Array.from({ length: between(5, 15) }, line);
      if (between(1, 100) === 1) lines.at(-1)!.item = items + 1;
      return { kind: 'newOrder', d, c: customer(), lines, at };
    }
    if (percent <= 88) return { kind: 'payment', id: ++payments, d, who: who(), amount: between(100, 500_000), at };
    if (percent <= 92) return { kind: 'delivery', carrier: between(1, 10), at };
    return percent <= 96 ? { kind: 'orderStatus', d, who: who() } : { kind: 'stockLevel', d, below: between(10, 20) };
  };
}

export function isRead(request: Request): request is Extract<Request, { kind: 'orderStatus' | 'stockLevel' }> {
  return request.kind === 'orderStatus' || request.kind === 'stockLevel';
}

export class UnknownItem extends Error {}

/** The answer to an order that was rolled back. Throws any other error. */
export function rolledBack(error: unknown): number {
  if (error instanceof UnknownItem) return -1;
  throw error;
}

export const restocked = (stock: number, taken: number) => (stock - taken >= 10 ? stock - taken : stock - taken + 91);
export const isBrand = (item: string, stock: string) => item.includes('ORIGINAL') && stock.includes('ORIGINAL');
export const charged = (sum: number, discount: number, tax: number) =>
  Math.round(sum * (1 - discount / 1e4) * (1 + tax / 1e4));
export const paymentNote = (c: number, d: number, amount: number) => `${c} ${d} ${w} ${d} ${w} ${amount}|`;
export const middle = <A>(rows: readonly A[]): A => rows[Math.ceil(rows.length / 2) - 1]!;
export const sumOf = <F extends string>(rows: readonly Record<F, number>[], field: F) =>
  rows.reduce((sum, row) => sum + row[field], 0);
