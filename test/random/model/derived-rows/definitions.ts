// The definitions of a release.
//
//   Moved ─┬→ stock (log) ─────────┬→ levels (groupBy)
//          └→ periods (window)     ├→ lowest (topN)
//                                  └→ moves (log)
//   accounts ─┬→ revenue (groupBy) ─┬→ sizes (rows)
//             ├→ largest (topN)     ├→ peaks (log)
//             └─────────────────────┴→ bills (join)
import * as z from 'zod';

import { count, groupBy, join, max, sum, topN, window } from '../../../../src/entries/folds.js';
import { projection, table, type Projection, type Table } from '../../../../src/entries/index.js';
import type { Change, Row, Tx } from '../harness/store-types.js';
import { billOf, isPaying, SEATS_DEFAULT, stockAfter, WINDOWS_KEPT, type Move } from './oracle.js';
import type { Name, Release } from './releases.js';

const events = { Moved: z.object({ sku: z.string(), qty: z.int() }) };
const counters = table(z.object({ id: z.string(), n: z.int() }), { primaryKey: 'id' });
const LABELS = { optional: z.string().optional(), text: z.string(), number: z.int() };

/** The options of `openStore` that define a release. */
export function definitionsOf(release: Release): object {
  const accounts = accountsTable(release);
  const all = { ...projectionsOfEvents(release), ...projectionsOfAccounts(release, accounts) };
  return { tables: { accounts }, events, projections: release.deployed.map((name) => all[name]) };
}

function accountsTable({ hasNote, noteName, hasSeats }: Release): Table {
  const row = z.object({
    id: z.string(),
    plan: z.string(),
    status: z.string(),
    cents: z.int(),
    ...(hasNote && { [noteName]: z.string().optional() }),
    ...(hasSeats && { seats: z.int() }),
  });
  const fields = {
    ...(hasNote && noteName === 'remark' && { remark: { aliases: ['note'] } }),
    ...(hasSeats && { seats: { default: SEATS_DEFAULT } }),
  };
  return table(row, { primaryKey: 'id', indexes: { byPlan: ['plan'], byCents: ['plan', 'cents'] }, fields } as never);
}

function stockTable({ label, labelName }: Release): Table {
  const row = z.object({ sku: z.string(), qty: z.int(), ...(label !== 'absent' && { [labelName]: LABELS[label] }) });
  const fields = label !== 'absent' && labelName === 'tag' ? { tag: { aliases: ['label'] } } : {};
  return table(row, { primaryKey: 'sku', indexes: { byQty: ['qty'] }, fields } as never);
}

/** Defines projections with the versions of a release. Their options have no static types. */
function definerFor({ versions }: Release) {
  return (name: Name, kind: (options: never) => unknown, options: object): Projection =>
    kind({ name, version: versions[name] ?? 1, ...options } as never) as Projection;
}

function projectionsOfEvents(release: Release) {
  const define = definerFor(release);
  const of = { stock: stockTable(release) };
  const Moved = (tx: Tx, { data }: { readonly data: Move }): void => {
    const row = stockAfter(release, tx['stock']!.get(data.sku), data);
    if (row === undefined) tx['stock']!.delete(data.sku);
    else tx['stock']!.put(row);
  };
  const stock = (tx: Tx, { key, before, after }: Change): void => {
    if (before?.['qty'] !== after?.['qty']) add(tx, 'moves', key as string, 1);
  };
  const measures = { n: count(), qty: sum('qty') };
  return {
    stock: define('stock', projection, { events, tables: of, on: { Moved } }),
    levels: define('levels', groupBy, { of, by: 'qty', measures: { n: count() } }),
    lowest: define('lowest', topN, { of, index: 'byQty', n: release.ranks }),
    moves: define('moves', projection, { sources: of, tables: { moves: counters }, on: { changes: { stock } } }),
    periods: define('periods', window, { of: events, every: release.every, keep: WINDOWS_KEPT, measures }),
  };
}

function projectionsOfAccounts(release: Release, accounts: Table) {
  const define = definerFor(release);
  const of = { accounts };
  const revenue = define('revenue', groupBy, {
    of,
    by: 'plan',
    where: (account: Row) => isPaying(release, account),
    measures: { cents: sum('cents'), ...(release.hasMax && { max: max('cents') }) },
  });
  const sources = { revenue: revenue.tables['revenue'] };
  const countSize = (tx: Tx, { before, after }: Change): void => {
    const bucketOf = (row: Row) => String(Math.floor((row['cents'] as number) / release.bucket));
    if (before !== undefined) add(tx, 'sizes', bucketOf(before), -1);
    if (after !== undefined) add(tx, 'sizes', bucketOf(after), 1);
  };
  const notePeak = (tx: Tx, { key, after }: Change): void => {
    const n = (after?.['cents'] ?? 0) as number;
    if (n > counted(tx, 'peaks', key as string)) tx['peaks']!.put({ id: key, n });
  };
  return {
    revenue,
    largest: define('largest', topN, { of, index: 'byCents', by: ['plan'], n: release.ranks, reverse: true }),
    sizes: define('sizes', projection, {
      from: 'rows',
      sources,
      tables: { sizes: counters },
      on: { changes: { revenue: countSize } },
    }),
    peaks: define('peaks', projection, {
      sources,
      tables: { peaks: counters },
      on: { changes: { revenue: notePeak } },
    }),
    bills: define('bills', join, {
      left: of,
      right: sources,
      on: ['byPlan', 'primaryKey'],
      row: z.object({ id: z.string(), rest: z.int(), ...(release.hasNote && { note: z.string().optional() }) }),
      primaryKey: 'id',
      select: (account: Row, total: Row) => billOf(release, account, total),
    }),
  };
}

function counted(tx: Tx, name: Name, id: string): number {
  return (tx[name]!.get(id)?.['n'] ?? 0) as number;
}

function add(tx: Tx, name: Name, id: string, amount: number): void {
  const n = counted(tx, name, id) + amount;
  if (n === 0) tx[name]!.delete(id);
  else tx[name]!.put({ id, n });
}
