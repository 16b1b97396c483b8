import { ValueError } from '../../codecs/bytes/value-error.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { messageOf } from '../../platform/error-message.js';
import { show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import type { TableState } from '../../engine/tables/table-state.js';

const ROWS_PER_STEP = 256;

/** Validation stops after this many invalid rows: failures are slow, and a wrong migration step breaks most rows. */
const FAILURES_MAX = 10_000;

/**
 * Validates the rows of a table with its Standard Schema, and warns once for each field that fails. The result of a
 * migration step has only been checked for its types. Yields before each step.
 */
export function* checkMigratedRows(table: TableState, warn: Warn): Generator<undefined> {
  const { validate, normalize } = table.definition;
  if (validate === normalize) return;
  for (let slot = 0, failures = 0; slot < table.rows.length && failures < FAILURES_MAX; slot++) {
    if (slot % ROWS_PER_STEP === 0) yield undefined;
    const row = table.rows.at(slot);
    if (row === undefined) continue;
    try {
      validate(row, new TraversalLimits('RowInvalid'), row);
    } catch (error) {
      failures++;
      const key = table.keyOf(row);
      const [path, says] = error instanceof ValueError ? [error.path.join('.'), error.message] : ['', messageOf(error)];
      const message = (): string =>
        `after \`migrate\`, the row ${key.map(show).join(', ')} of ${table.name} fails its schema: ${path || 'it'} ` +
        `${says}. It is read as it is, but an update must correct it. Correct the step, or the rows`;
      warn('MigratedRowInvalid', { table: table.name, key, path: path.split('.')[0]! }, message);
    }
  }
}
