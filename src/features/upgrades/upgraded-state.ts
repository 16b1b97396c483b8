import { currentSchema, type CurrentTableSchema } from '../../codecs/evolution/current-schema.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { tableConverter } from '../../codecs/evolution/schema-readers.js';
import { Position } from '../../codecs/schema-history/position.js';
import { Engine } from '../../projections/tables/engine.js';
import { viewOf, type OldView } from './old-state.js';
import type { UpgradeDefinition } from './upgrade.js';
import type { UpgradeParts } from './upgrades-feature.js';

/**
 * The old state with what the upgrades of earlier releases have just written, for a store that has missed them. They
 * write the present tables, so this works for each old table of which the present one still has all fields.
 */
export function afterEarlierUpgrades(old: OldView, { from, migrate }: UpgradeDefinition, parts: UpgradeParts): OldView {
  const present = currentSchema(parts.settings).tables;
  const engine = new Engine(from);
  for (const wanted of currentSchema({ definitions: from, migrate }).tables) {
    const same = present.find(({ name }) => name === wanted.name);
    const convert = same && converter(same, wanted);
    const { rows } = (convert === undefined ? old : parts).engine.tables.get(wanted.name)!;
    const table = engine.tables.get(wanted.name)!;
    for (let slot = 0; slot < rows.length; slot++) {
      const stored = rows.at(slot);
      if (stored === undefined) continue;
      const row = convert?.(stored) ?? stored;
      const key = wanted.primaryKey.map((field) => row[field]) as never;
      table.prepare(row);
      engine.load(table, table.ensureSlot(key, -1), row);
    }
  }
  engine.endTransaction();
  return viewOf(parts.settings, engine, old.facade.offset, parts.log.lineage);
}

/** Undefined unless the present rows have all that the old definition shows. */
function converter(present: CurrentTableSchema, wanted: CurrentTableSchema): ((row: Row) => Row) | undefined {
  if (present.version !== wanted.version || !hasAllFields(Position.ofRow(present.row), Position.ofRow(wanted.row)))
    return undefined;
  const today = { tables: [wanted], events: undefined, tableOrder: [wanted.name] };
  const mapping = SchemaMapping.of({ tables: [present], events: undefined }, today);
  if (schemaIncompatibilities(mapping).length > 0) return undefined;
  return tableConverter(mapping, present, wanted) ?? ((row) => row);
}

function hasAllFields(present: Position | undefined, { fields }: Position): boolean {
  return present !== undefined && [...fields].every(([name, field]) => hasAllFields(present.fields.get(name), field));
}
