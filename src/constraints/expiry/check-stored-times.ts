import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { Key } from '../../codecs/keys/key.js';
import type { OutcomeRules } from '../../core/outcome-rules.js';
import type { Engine } from '../../engine/tables/engine.js';
import { MemoirError, show } from '../../platform/errors.js';
import { ExpiringTable } from './expiring-table.js';
import { expiryIndexName } from './expiry-index.js';
import { isInSeconds, MILLISECONDS } from './seconds.js';

/**
 * Refuses stored expiry times that a write would refuse, since their rows would be deleted immediately. It reads only
 * the earliest time above 0 in each table.
 *
 * @param at the time of the newest batch, so that a store with a simulated clock can be opened with the real one
 * @throws `SchemaIncompatible`
 */
export function checkStoredTimes({ tables }: Engine, rules: OutcomeRules, at: number): void {
  if (rules.version < 2) return;
  for (const [name, table] of tables) {
    const { expires, checkExpiry } = table.definition;
    // A read-only store deletes no rows, and has neither that check nor the index.
    if (expires === undefined || checkExpiry === undefined) continue;
    const expiring = new ExpiringTable(name, expiryIndexName(expires));
    const [slot] = expiring.due(tables, at, expiring.count(tables, 0), 1);
    if (slot !== undefined) checkStoredTime(name, table.definition, table.rows.at(slot)!, at);
  }
}

/** As `checkStoredTimes`, for one row. */
export function checkStoredTime(table: string, { expires, primaryKey }: TableDefinition, row: Row, at: number): void {
  if (expires === undefined || !isInSeconds(Number(row[expires]), at)) return;
  const key = primaryKey.map((field) => row[field]) as Key;
  const message =
    `\`expires\` would delete the stored row ${key.map(show).join(', ')} of ${table} immediately: ${expires} must be ` +
    `${MILLISECONDS}, got ${show(row[expires])}. Convert the stored times in a \`migrate\` step or an upgrade`;
  throw new MemoirError('SchemaIncompatible', message, { reason: 'ExpiryInSeconds', table, key, path: expires });
}
