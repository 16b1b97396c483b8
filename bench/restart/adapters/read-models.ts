import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

import { rebuildWithEmmett, writeEmmett } from '../../peers/adapters/emmett.js';
import { rebuildWithUpserts } from '../../peers/adapters/sqlite-upserts.js';
import type { ReadModel, Rebuilt } from '../../peers/read-model.js';
import type { RestartOrder, Result } from '../cases.js';
import { checksumOfTotals, eventOf, pathOf, type Payment } from '../data.js';

const TOTALS: ReadModel<{ type: 'Paid'; data: Payment }> = {
  table: 'totals',
  schema: ['create table totals(user text primary key, sum real not null) without rowid'],
  types: ['Paid'],
  upsert: 'insert into totals values(?, ?) on conflict(user) do update set sum = sum + excluded.sum',
  valuesOf: ({ data }) => [data.user, data.sum],
};

const fileIn = (folder: string): string => join(pathOf(folder), 'data.db');
const resultOf = ({ ms, rows }: Rebuilt<Payment>): Result => ({ ms, answer: [checksumOfTotals(rows)] });

/** Replays a copy of SQLite's events. */
export function replayUpserts(): Result {
  return resultOf(rebuildWithUpserts(fileIn('copy'), TOTALS));
}

export async function writeEmmettEvents({ events }: RestartOrder): Promise<void> {
  mkdirSync(pathOf('emmett-events'), { recursive: true });
  await writeEmmett(fileIn('emmett-events'), events, eventOf);
}

export async function replayEmmett({ events }: RestartOrder): Promise<Result> {
  return resultOf(await rebuildWithEmmett(fileIn('copy'), events, TOTALS));
}
