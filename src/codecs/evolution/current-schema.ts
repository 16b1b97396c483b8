import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { Shape } from '../shapes/shape.js';
import { isObject } from '../values/codec.js';
import type { Normalize } from '../values/validate-and-copy.js';
import type { RowSchema, TableSchema } from '../schema/store-schema.js';
import type { TableDefinition } from '../definitions/table.js';
import type { RowOf, Tables } from '../definitions/table-types.js';
import type { UnknownFieldShapes } from './unknown-field-shapes.js';
import { checkMigrationSteps, type MigrationStep } from './migration-steps.js';

/**
 * Migration steps for rows of older versions of a table, by the version that each step produces:
 * `{ tasks: { 2: (row) => … } }` converts rows of version 1 to version 2. The table's version is that of its last step,
 * or 1 without steps. Steps must be pure functions; the last one must return a row that is valid today.
 */
export type Migrate<S extends Tables> = {
  readonly [N in keyof S]?: {
    readonly [version: number]: (row: never) => RowOf<S[N]> | Readonly<Record<string, unknown>>;
  };
};

/** The current schema of a table or event type, with what is needed to convert older rows. */
export interface CurrentRowSchema extends RowSchema {
  /** Former names. */
  readonly aliases: readonly string[];
  /** The steps to versions 2, 3 …, in order. */
  readonly upcasts: readonly MigrationStep[];
  readonly normalize: Normalize;
}

export interface CurrentTableSchema extends TableSchema, CurrentRowSchema {
  /** True for a table of a projection: stored rows that do not fit are ignored, since it can be rebuilt. */
  readonly isDerived?: boolean;
}

/** Names of tables, or all names. */
export type DroppedTables = Pick<ReadonlySet<string>, 'has'>;

/** The current tables and event types of a store, each sorted by name. */
export interface CurrentSchema {
  readonly tables: readonly CurrentTableSchema[];
  /** Undefined for a store without events. */
  readonly events: readonly CurrentRowSchema[] | undefined;
  /** Stored tables that the definitions lack, and whose rows are to be dropped. */
  readonly drop?: DroppedTables | undefined;
  /** Collects stored fields that the definitions lack; undefined if they are not to be kept. */
  readonly unknownFields?: UnknownFieldShapes | undefined;
}

/** What the definition of an event type says about its data. */
export interface EventSchema {
  /** Checks and copies data that were emitted before. */
  readonly normalize: Normalize;
  readonly shape: Shape;
  /** Former names of the type. */
  readonly aliases: readonly string[];
  /** The steps to versions 2, 3 …, in order. */
  readonly migrations: readonly MigrationStep[];
}

/** The definitions of a store, and its migration steps. */
export interface StoreDefinitions {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly events?: ReadonlyMap<string, EventSchema>;
  readonly migrate?: unknown;
  readonly drop?: DroppedTables;
  readonly unknownFields?: UnknownFieldShapes;
  readonly projections?: readonly { readonly tables: ReadonlyMap<string, unknown> }[];
}

/** Compiles the current schema. @throws `DefinitionInvalid` for invalid or missing migration steps */
export function currentSchema({
  definitions,
  events,
  migrate = {},
  drop,
  unknownFields,
  projections = [],
}: StoreDefinitions): CurrentSchema {
  if (!isObject(migrate)) throw invalid('migrate', `must be { table: { 2: (row) => … } }, got ${show(migrate)}`);
  const strange = Object.keys(migrate).find((name) => !definitions.has(name));
  if (strange !== undefined) throw invalid(`migrate.${strange}`, 'is not a table of the store');
  const tables = [...definitions].map(([name, { primaryKey, bare, shape, aliases, normalize }]): CurrentTableSchema => {
    const upcasts = checkMigrationSteps(`migrate.${name}`, (migrate as Readonly<Record<string, unknown>>)[name]);
    const isDerived = projections.some((projection) => projection.tables.has(name));
    return { name, primaryKey, bare, version: upcasts.length + 1, row: shape, aliases, upcasts, normalize, isDerived };
  });
  return { tables: tables.sort(byName), events: eventsToday(events), drop, unknownFields };
}

function eventsToday(events: StoreDefinitions['events']): readonly CurrentRowSchema[] | undefined {
  if (events === undefined || events.size === 0) return undefined;
  return [...events]
    .map(([name, { shape: row, aliases, migrations, normalize }]): CurrentRowSchema => {
      return { name, version: migrations.length + 1, row, aliases, upcasts: migrations, normalize };
    })
    .sort(byName);
}

export function byName(a: RowSchema, b: RowSchema): number {
  return a.name < b.name ? -1 : 1;
}

/** Finds the current table or event type for a stored one: that of the same name, or with the name as an alias. */
export function findSuccessor<T extends CurrentRowSchema>(
  written: RowSchema,
  today: readonly T[],
  all: readonly RowSchema[],
): T | undefined {
  const namesake = today.find(({ name }) => name === written.name);
  if (namesake !== undefined) return namesake;
  // An alias does not apply if the stored schema also has one under the current name.
  const heir = today.find(({ aliases }) => aliases.includes(written.name));
  return heir !== undefined && all.some(({ name }) => name === heir.name) ? undefined : heir;
}
