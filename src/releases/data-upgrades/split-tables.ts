// An upgrade does not change the past. If it has moved fields out of a table, the rows of earlier states are read with
// the current definition: without those fields, and with defaults in the fields that the upgrade has filled.

import { FieldNode } from '../../codecs/schema-history/field-node.js';
import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { findNamed, hasName, type Identity } from '../../codecs/schema-history/schema-history.js';
import { upgradeOffset } from '../../log/system-catalog/upgrade-facts.js';
import type { CheckTable } from '../../projections/past/refusals.js';
import type { UpgradeParts } from './upgrades-feature.js';

/** The fields that an upgrade could read from a table, and that the table no longer has. */
interface Split {
  readonly upgrade: string;
  /** The table's name in `from`. */
  readonly oldName: string;
  readonly fields: readonly string[];
}

type SplitParts = Pick<UpgradeParts, 'settings' | 'engine' | 'metadata' | 'log'>;

/** Warns if a table is shown at an offset before the upgrade that has split it. Undefined if there are no upgrades. */
export function splitWarning(parts: SplitParts): CheckTable | undefined {
  const { settings, metadata, log } = parts;
  if (settings.upgrades.length === 0) return undefined;
  const splits = new Map<string, readonly Split[]>();
  return (table, offset) => {
    // The first state has no rows, and the newest one is after every completed upgrade.
    if (offset === 0 || offset >= log.head) return;
    for (const { upgrade, oldName, fields } of splits.getOrInsertComputed(table, () => splitsOf(parts, table))) {
      const upgradedAt = upgradeOffset(metadata.sequences, upgrade, oldName) ?? 0;
      if (offset >= upgradedAt) continue;
      const message = (): string =>
        `table ${table} is read at offset ${offset}, before the upgrade ${upgrade} in batch ${upgradedAt}. Its rows ` +
        `lack ${fields.join(', ')}, and have defaults in the fields that the upgrade has filled. For the old values, ` +
        "open the log with `readOnly: true` and the tables in the upgrade's `from`, or use `memoir rows --at`";
      settings.warn('TableSplit', { table, offset }, message);
    }
  };
}

function splitsOf({ settings, engine }: SplitParts, table: string): readonly Split[] {
  const definition = engine.tables.get(table)?.definition;
  if (definition === undefined) return [];
  const record = settings.releases!.of();
  const identity = rootIdentityOf(table, 'tables', record);
  const row = FieldNode.ofRow(definition.shape);
  return settings.upgrades.flatMap(({ name: upgrade, from }) =>
    [...from].flatMap(([oldName, { shape }]) => {
      if (oldName !== table && (identity === undefined || !hasName(identity, oldName))) return [];
      const fields = missingFields(FieldNode.ofRow(shape), row, identity);
      return fields.length === 0 ? [] : { upgrade, oldName, fields };
    }),
  );
}

/** The paths of the old fields that the current type has neither under their own name nor under a new one. */
function missingFields(old: FieldNode, current: FieldNode, identity: Identity | undefined): readonly string[] {
  return [...old.fields.values()].flatMap((field) => {
    const own = findNamed(identity?.fields ?? [], field.name);
    const kept = current.field(own?.name ?? field.name);
    return kept === undefined ? field.path.slice(1) : missingFields(field, kept, own);
  });
}
