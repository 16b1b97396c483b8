import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import { ValueError } from '../../codecs/bytes/value-error.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { ONLY_ROWS, snapshotLayoutFor, type EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import { hasBigints } from '../../snapshots/fitting-layout.js';

export type MigratedSettings = EncodingParts['settings'] & { readonly isStored: boolean };

type RowCoder = ReturnType<EncodingParts['snapshotLayout']>['coders'][number];

const ROWS_PER_STEP = 256;

/**
 * Validates each table that has a step which is new to its data, with its Standard Schema and with the log's codec. The
 * result of a step has only been checked for its types. Other tables may keep rows that a stricter schema refuses.
 * Yields before each slice of rows.
 *
 * @throws `SchemaIncompatible`
 */
export function* checkMigratedRows(engine: Engine, settings: MigratedSettings): Generator<undefined> {
  const written = settings.releases?.found.newest;
  if (written === undefined || settings.migrate === undefined) return;
  const current = currentSchema({ ...settings, definitions: definitionsOf(engine) });
  const mapping = SchemaMapping.of(written, current);
  const migrated = current.tables.filter((now) => (mapping.storedAs(now)?.version ?? Infinity) < now.version);
  if (migrated.length === 0) return;
  // A state machine stores as JSON what its codec cannot encode.
  const isEncoded = settings.isStored && settings.machine === undefined;
  const layout = isEncoded ? snapshotLayoutFor(settings, current, ONLY_ROWS) : undefined;
  for (const { name } of migrated) {
    const coder = layout?.coders[layout.schema.tables.findIndex((one) => one.name === name && hasBigints(one))];
    yield* checkTable(engine.tables.get(name)!, coder);
  }
}

function* checkTable(table: TableState, coder: RowCoder | undefined): Generator<undefined> {
  const { validate, normalize } = table.definition;
  if (validate === normalize && coder === undefined) return;
  const bytes = new ByteWriter();
  for (let slot = 0; slot < table.rows.length; slot++) {
    if (slot % ROWS_PER_STEP === 0) yield undefined;
    const row = table.rows.at(slot);
    if (row === undefined) continue;
    let fault = 'cannot be stored';
    try {
      bytes.at = 0;
      coder?.write(row, bytes);
      fault = 'fails its schema';
      if (validate !== normalize) validate(row, new TraversalLimits('RowInvalid'), row);
    } catch (cause) {
      const key = table.keyOf(row);
      const [path, says] = cause instanceof ValueError ? [cause.path.join('.'), cause.message] : ['', messageOf(cause)];
      const message =
        `after \`migrate\`, the row ${key.map(show).join(', ')} of ${table.name} ${fault}: ${path || 'it'} ` +
        `${says}. Correct the step, or let the schema accept such rows`;
      const fields = { table: table.name, key, path: path.split('.')[0]!, cause };
      throw new MemoirError('SchemaIncompatible', message, { ...fields, reason: 'MigratedRowInvalid' });
    }
  }
}
