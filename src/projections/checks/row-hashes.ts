// If the heap has no room for two copies of a projection, a hash stands in for its stored rows.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { StateHash, tableLabel } from '../../codecs/values/state-hash.js';
import { rowsOf } from '../../engine/tables/copy-rows.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { isSumOfParts, totalOf } from '../../engine/views/exact-sum.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { withoutLayout } from './batch-check.js';

/** The digits of a fraction that count. Sums that were added in another order differ in the later ones. */
const DIGITS = 8;

/**
 * Empties the tables of an engine, except those from which these projections are computed.
 *
 * @returns the hashes of the projections' tables, by name
 */
export function replaceRowsByHashes(engine: Engine, all: readonly ProjectionDefinition[]): ReadonlyMap<string, string> {
  const hashes = new Map<string, string>();
  for (const one of all) for (const name of one.tables.keys()) hashes.set(name, hashOf(one, engine.tables.get(name)!));
  const needed = new Set(all.flatMap(({ from, sources }) => (from === 'rows' ? [...sources.keys()] : [])));
  const rest = new Engine(new Map([...definitionsOf(engine)].filter(([name]) => !needed.has(name))), engine.filterRows);
  for (const name of needed) rest.takeTable(engine, name);
  engine.adopt(rest);
  return hashes;
}

export function hashOf({ pipeline }: ProjectionDefinition, table: TableState): string {
  const hash = new StateHash();
  const label = tableLabel(table.name);
  const comparable = (row: Row): unknown => (table.name === pipeline?.stateTable ? withoutLayout(row) : row);
  for (const row of rowsOf(table, Infinity)) hash.add(label, rounded(comparable(row)));
  return hash.digest().toHex();
}

function rounded(value: unknown): unknown {
  if (typeof value === 'number') return Number.isSafeInteger(value) ? value : Number(value.toPrecision(DIGITS));
  if (isSumOfParts(value)) return rounded(totalOf(value));
  if (Array.isArray(value)) return value.map(rounded);
  if (!isPlainObject(value)) return value ?? null;
  const fields = Object.entries(value).filter(([, item]) => item !== undefined);
  return Object.fromEntries(fields.map(([name, item]) => [name, rounded(item)]));
}
