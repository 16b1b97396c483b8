import * as t from 'io-ts';

import { invalidDefinition as invalid } from '../../platform/errors.js';
import { definitionOf, plainTable, type TableDefinition } from '../../codecs/definitions/table.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';

// The tables are in the store like any others, so that snapshots, replicas and exports have them. Only the store writes
// them. A user's table cannot have their names in a store that has effects.

/** One row for each effect that has ever had a delivery, or was paused when any effect was resumed. */
const EffectRow = t.strict({
  name: t.string,
  /** The log in which the effect runs. After a restore, the log has another lineage, and the effect waits. */
  lineage: t.string,
  /** The process that runs it, if several write to the log. */
  runner: t.union([t.string, t.undefined]),
});

/** An event that an effect has yet to handle. */
const DeliveryRow = t.strict({
  key: t.string,
  effect: t.string,
  offset: t.Int,
  /** 1 for the first event of the batch. */
  place: t.Int,
  at: t.number,
  meta: t.UnknownRecord,
  type: t.string,
  /** The version of the event type that the data fit. */
  version: t.Int,
  data: t.UnknownRecord,
  stream: t.union([t.string, t.undefined]),
  position: t.union([t.Int, t.undefined]),
  parked: t.union([t.strict({ at: t.number, attempts: t.Int, error: t.string }), t.undefined]),
});

export type EffectRow = t.TypeOf<typeof EffectRow>;
export type DeliveryRow = t.TypeOf<typeof DeliveryRow>;

/** Finds a delivery in its table by the position of its event. */
export function deliveryAt(
  rows: { scan(index: string, range: { readonly prefix: readonly unknown[] }): Iterable<unknown> },
  effect: string,
  { offset, place }: { readonly offset: number; readonly place: number },
): DeliveryRow | undefined {
  const [row] = rows.scan('inOrder', { prefix: [effect, offset, place] });
  return row as DeliveryRow | undefined;
}

/** Compiled when the first store needs them. */
let own: Tables | undefined;

export function outboxTables(): Tables {
  const order = ['effect', 'offset', 'place'] as const;
  own ??= {
    [EFFECTS_TABLE]: plainTable(EffectRow, { primaryKey: 'name' }),
    [DELIVERIES_TABLE]: plainTable(DeliveryRow, {
      primaryKey: 'key',
      indexes: { inOrder: order, parked: { on: order, where: ({ parked }: DeliveryRow) => parked !== undefined } },
    }),
  };
  return own;
}

/** Adds the tables of the outbox to those of a store. @throws `DefinitionInvalid` */
export function withOutboxTables(
  definitions: ReadonlyMap<string, TableDefinition>,
): ReadonlyMap<string, TableDefinition> {
  const taken = Object.keys(outboxTables()).find((name) => definitions.has(name));
  if (taken !== undefined)
    throw invalid(`tables.${taken}`, 'a store with effects has a table of its own with this name. Choose another');
  return new Map([
    ...definitions,
    ...Object.entries(outboxTables()).map(([name, one]) => [name, definitionOf(name, one)] as const),
  ]);
}
