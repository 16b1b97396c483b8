// A store that has missed several releases runs all their upgrades under the current release. Each upgrade must see the
// writes of earlier releases' upgrades. Those went to the current tables, so they are mapped back to its old ones.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';
import { MemoirError, show } from '../../platform/errors.js';
import { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { viewOf, type OldView } from './old-state.js';
import type { UpgradeDefinition } from './upgrade.js';
import type { UpgradeParts } from './upgrades-feature.js';

interface OldTable {
  readonly definition: ResolvedDefinition;
  readonly rows: TableState;
}

interface PresentTable extends OldTable {
  /** The table's rows before the first upgrade. */
  readonly start: TableState;
}

/**
 * The old state with the changes that the upgrades of earlier releases have just made.
 *
 * @throws `SchemaIncompatible` if the old definitions cannot show one of them
 */
export function afterEarlierUpgrades(view: OldView, upgrade: UpgradeDefinition, parts: UpgradeParts): OldView {
  if (view.earlier === undefined) return view;
  const { start, end = parts.engine, record } = view.earlier;
  const presentTables = currentSchema(parts.settings).tables.map((table) => ({
    definition: ResolvedDefinition.of(table, 'tables', parts.settings.releases!.of()),
    rows: end.tables.get(table.name)!,
    start: start.tables.get(table.name)!,
  }));
  const engine = new Engine(upgrade.from);
  for (const schema of currentSchema({ definitions: upgrade.from, migrate: upgrade.migrate }).tables) {
    const { name } = schema;
    const old = { definition: ResolvedDefinition.of(schema, 'tables', record), rows: view.engine.tables.get(name)! };
    const id = old.definition.ids[''] ?? name;
    const present = presentTables.find(({ definition }) => definition.identity?.ids.includes(id));
    const rows = present === undefined ? rowsOf(old.rows) : withChanges(old, present);
    if (rows === undefined) throw cannotShowError(upgrade, name, parts);
    const table = engine.tables.get(name)!;
    for (const row of rows) {
      guardRow(row, parts.settings.rules);
      table.prepare(row);
      engine.load(table, table.ensureSlot(table.keyOf(row), -1), row);
    }
  }
  engine.endTransaction();
  return viewOf(parts.settings, engine, view.facade.offset, parts.log.lineage);
}

function* rowsOf({ rows }: TableState): Iterable<Row> {
  for (let slot = 0; slot < rows.length; slot++) if (rows.at(slot) !== undefined) yield rows.at(slot)!;
}

/** The rows that were inserted, updated or deleted, before and after. */
function* changesOf({ start, rows }: PresentTable): Iterable<readonly [Row | undefined, Row | undefined]> {
  for (const row of rowsOf(start)) if (rows.rowByKey(start.keyOf(row)) === undefined) yield [row, undefined];
  for (const row of rowsOf(rows)) {
    const before = start.rowByKey(rows.keyOf(row));
    if (!equalPlain(before, row)) yield [before, row];
  }
}

/** The old table's rows with the current table's changes applied. Undefined if one does not fit the old definition. */
function withChanges(old: OldTable, present: PresentTable): Iterable<Row> | undefined {
  const rows = new Set(rowsOf(old.rows));
  const change = rowChanger(old.definition, present.definition);
  for (const [before, after] of changesOf(present)) {
    const row = before && old.rows.rowByKey(present.rows.keyOf(before));
    // No old row has this key, so a migration step must have changed the keys.
    if (before !== undefined && !rows.delete(row!)) return undefined;
    if (after === undefined) continue;
    const changed = change({ ...row }, before ?? {}, after);
    if (changed === undefined) return undefined;
    rows.add(changed);
  }
  return rows;
}

/** Returns a function that copies a row's changed values to its old version, if they have an old form. */
function rowChanger(old: ResolvedDefinition, present: ResolvedDefinition) {
  const pairs = Array.from(old.root.fields.values(), (field) => {
    const same = [...present.root.fields.values()].find((one) => present.idsAt(one).includes(old.idAt(field)));
    return { field, same, fits: hasAllFields(same, field) };
  });
  return (row: Record<string, unknown>, before: Row, after: Row): Row | undefined => {
    // Give up if the versions differ, since migration steps cannot be reversed.
    if (old.version !== present.version) return undefined;
    for (const { field, same, fits } of pairs) {
      const value = same && getOwn(after, same.name);
      if (same === undefined || equalPlain(getOwn(before, same.name), value)) continue;
      if (!fits) return undefined;
      if (value === undefined) delete row[field.name];
      else setOwn(row, field.name, value);
    }
    return hasRequiredFields(row, old.root) ? row : undefined;
  };
}

/** True if a row has all required fields. An inserted row lacks those that the current table does not define. */
function hasRequiredFields(row: Row, { namesByObject, fields }: FieldNode): boolean {
  const isOptional = (name: string): boolean => fields.get(name)!.definitions.some(({ optional }) => optional);
  return namesByObject.some((names) => names.every((name) => Object.hasOwn(row, name) || isOptional(name)));
}

function hasAllFields(present: FieldNode | undefined, { fields }: FieldNode): boolean {
  return present !== undefined && [...fields].every(([name, field]) => hasAllFields(present.fields.get(name), field));
}

function cannotShowError({ name }: UpgradeDefinition, table: string, { settings }: UpgradeParts): MemoirError {
  const release = settings.releaseOrder!.releaseOf(name);
  const reason = `the upgrade ${show(name)} reads ${table} in a form that cannot show what earlier upgrades write`;
  const advice = `The store has missed them: open it once with a release before release ${release} that has them`;
  return new MemoirError('SchemaIncompatible', `${reason}. ${advice}`, { reason: 'UpgradeMissed', reasons: [reason] });
}
