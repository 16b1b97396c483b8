import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { FOLDER } from '../durable/folder.js';
import { STATUSES, type Row } from '../peers/rows.js';
import { rowOf } from '../tasks/rows.js';

/** The data of an event, and also the total of a user. */
export interface Payment {
  readonly user: string;
  readonly sum: number;
}

/** The items in each file of JSON lines. */
interface Lines {
  readonly rows: Row;
  readonly updates: Row;
  readonly events: ReturnType<typeof eventOf>;
}

const USERS = 10_000;
/** A prime, so that steps of this length visit all rows or users. */
const STEP = 7919;

export function eventOf(i: number) {
  const data: Payment = { user: `user-${(i * STEP) % USERS}`, sum: 1 + (i % 97) };
  return { offset: i + 1, at: Date.now(), type: 'Paid', data };
}

/** The row after the i-th update, which changes two indexed fields. */
export function updateOf(i: number, rows: number): Row {
  return { ...rowOf((i * STEP) % rows), status: STATUSES[i % 5]!, priority: i % 997, createdAt: 1.8e12 + i };
}

export function added(total: Payment | undefined, { user, sum }: Payment): Payment {
  return { user, sum: (total?.sum ?? 0) + sum };
}

export function addTo(totals: Map<string, Payment>, payment: Payment): void {
  totals.set(payment.user, added(totals.get(payment.user), payment));
}

export function checksumOfTasks(rows: Iterable<Pick<Row, 'priority' | 'createdAt'>>): number {
  let checksum = 0;
  for (const { priority, createdAt } of rows) checksum += (1 + priority) * (1 + (createdAt % 100_000));
  return checksum;
}

export function checksumOfTotals(totals: Iterable<Payment>): number {
  let checksum = 0;
  for (const { user, sum } of totals) checksum += sum * (1 + Number(user.slice('user-'.length)));
  return checksum;
}

/** A file or folder of the benchmark. The folder `copy` is the one that a measurement opens. */
export function pathOf(name: string): string {
  return join(process.env[FOLDER]!, `restart-${name}`);
}

export function appendLines<N extends keyof Lines>(name: N, items: readonly Lines[N][]): void {
  appendFileSync(pathOf(`${name}.jsonl`), items.map((item) => `${JSON.stringify(item)}\n`).join(''));
}

export function readLines<N extends keyof Lines>(name: N, each: (item: Lines[N]) => unknown): void {
  for (const line of readFileSync(pathOf(`${name}.jsonl`), 'utf8').split('\n'))
    if (line !== '') each(JSON.parse(line) as Lines[N]);
}
