import type { Row } from '../definitions/index-definition.js';
import type { StandardSchema } from '../standard-schema/standard-schema.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { Shape } from '../shapes/shape.js';
import { isObject } from '../values/codec.js';
import type { HasRequiredKeys } from '../values/required-keys.js';
import type { Normalize } from '../values/validate-and-copy.js';
import type { RowSchema, TableSchema } from '../schema/store-schema.js';
import type { TableDefinition } from '../definitions/table.js';
import type { RowOf, Tables } from '../definitions/table-types.js';
import type { Drop } from '../schema-history/drop-names.js';
import { notesOf } from '../schema-history/field-notes.js';
import type { Releases } from '../schema-history/releases.js';
import type { TablesWithUnknownFields } from './unknown-fields.js';
import { checkMigrationSteps, type MigrationStep } from './migration-steps.js';

/**
 * Migration steps that convert stored rows to a table's current definition, keyed by table and by the version that each
 * step produces: `{ tasks: { 2: (row) => … } }` converts rows of version 1 to version 2. A table's version is the
 * number of its last step, or 1 without steps. Steps must be pure functions, and the last step must return a row that
 * is valid under the current definition.
 *
 * A step gets the row with the names and defaults of the last release before it. Former names, and fields that were
 * removed but not dropped, are properties that are not enumerable, so `{ ...row }` leaves them out. The result must not
 * have a field that the step's own release removes. Fields that earlier releases removed keep their data, unless the
 * step moves the object that contains them.
 *
 * A step gets the row as it is stored, with decoded values and without keys for undefined values. So `Old.is(row)` is
 * false if the old io-ts codec requires such a key. Use `Old.decode(row)`, or read the fields directly if the codec
 * converts values, as `DateFromISOString` does.
 *
 * A new step must return each field that the release still defines, as `undefined` to clear it. Only in a branch of a
 * union that no longer defines the field is it enough to read it. A step that the log has recorded is not checked
 * again.
 *
 * If the log has a field only under a name from before its `aliases`, the step gets it under the oldest of its names
 * that it uses. To find that name, memoir calls the step several times for the row.
 *
 * A deployed step must keep its number. A release that has moved one to a higher number is refused. So is an edited
 * step if an update or a snapshot has stored another result of it: correct such rows in a further step.
 */
export type Migrate<S extends Tables> = {
  readonly [N in keyof S]?: {
    readonly [version: number]: (row: never) => RowOf<S[N]> | Readonly<Record<string, unknown>>;
  };
};

/** The current schema of a table or event type, with what is needed to convert older rows. */
export interface CurrentRowSchema extends RowSchema, HasRequiredKeys {
  /** Former names. */
  readonly aliases: readonly string[];
  /** The steps to versions 2, 3 …, in order. */
  readonly upcasts: readonly MigrationStep[];
  readonly normalize: Normalize;
  /** Undefined for an io-ts codec. */
  readonly schema?: StandardSchema | undefined;
}

export interface CurrentTableSchema extends TableSchema, CurrentRowSchema {
  /** True for a table of a projection: stored rows that do not fit are ignored, since it can be rebuilt. */
  readonly isDerived?: boolean;
}

/** The current tables and event types of a store, each sorted by name. */
export interface CurrentSchema {
  readonly tables: readonly CurrentTableSchema[];
  /** Undefined for a store without events. */
  readonly events: readonly CurrentRowSchema[] | undefined;
  /** The names of the tables. Tables that were added at run time come last. */
  readonly tableOrder: readonly string[];
  readonly drop?: Drop | undefined;
  /** Tracks the tables with stored fields that the definitions lack. If not set, those values are discarded. */
  readonly unknownFields?: TablesWithUnknownFields | undefined;
  /** Undefined if data are converted without a history, as in a bare state machine. */
  readonly releases?: Releases | undefined;
  /** If set, stored rows of all other tables are left out. */
  readonly loadedTables?: ReadonlySet<string> | undefined;
  readonly codecCheck?: RowObserver | undefined;
  readonly purityWatch?: StepWatch | undefined;
}

/** Runs migration steps, and passes on what they return or throw. */
export interface StepWatch {
  runStep<A>(now: CurrentRowSchema, version: number, step: () => A): A;
}

/** Observes the stored data that are read. */
export interface RowObserver {
  /** Called with a row of the state at `offset`, after it has been converted. */
  checkPastRow(table: string, row: Row, offset: number): void;
}

/** What the definition of an event type says about its data. */
export interface EventSchema extends HasRequiredKeys {
  /** Validates and copies the data of an already stored event. */
  readonly normalize: Normalize;
  readonly shape: Shape;
  /** Undefined for an io-ts codec. */
  readonly schema?: StandardSchema | undefined;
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
  readonly drop?: Drop;
  readonly unknownFields?: TablesWithUnknownFields;
  readonly releases?: Releases | undefined;
  readonly loadedTables?: CurrentSchema['loadedTables'];
  readonly codecCheck?: RowObserver | undefined;
  readonly purityWatch?: StepWatch | undefined;
  /** Replaces `purityWatch` for the migration steps. */
  readonly stepWatch?: StepWatch;
  readonly projections?: readonly { readonly tables: ReadonlyMap<string, unknown> }[];
}

/** Compiles the current schema. @throws `DefinitionInvalid` for invalid or missing migration steps */
export function currentSchema({
  definitions,
  events,
  migrate = {},
  drop,
  unknownFields,
  releases,
  loadedTables,
  codecCheck,
  purityWatch,
  stepWatch = purityWatch,
  projections = [],
}: StoreDefinitions): CurrentSchema {
  if (!isObject(migrate)) throw invalid('migrate', `must be { table: { 2: (row) => … } }, got ${show(migrate)}`);
  const strange = Object.keys(migrate).find((name) => !definitions.has(name));
  if (strange !== undefined) throw invalid(`migrate.${strange}`, 'is not a table of the store');
  const tables = [...definitions].map(([name, definition]): CurrentTableSchema => {
    const { primaryKey, bare, shape: row, aliases, normalize, schema, addKeys } = definition;
    const upcasts = checkMigrationSteps(`migrate.${name}`, (migrate as Readonly<Record<string, unknown>>)[name]);
    const last = upcasts.length + 1;
    if (last > 1 && (definition.version ?? last) !== last)
      throw invalid(
        `tables.${name}.version`,
        `must be ${last}, the number of its last step, got ${definition.version}`,
      );
    const isDerived = projections.some((projection) => projection.tables.has(name));
    return { name, primaryKey, bare, version: last, row, aliases, upcasts, normalize, schema, addKeys, isDerived };
  });
  const types = eventsToday(events);
  for (const { name, row } of tables) notesOf(row, `tables.${name}`);
  for (const { name, row } of types ?? []) notesOf(row, `events.${name}`);
  const tableOrder = [...definitions.keys()];
  return {
    tables: tables.sort(byName),
    events: types,
    tableOrder,
    drop,
    unknownFields,
    releases,
    loadedTables,
    codecCheck,
    purityWatch: stepWatch,
  };
}

function eventsToday(events: StoreDefinitions['events']): readonly CurrentRowSchema[] | undefined {
  if (events === undefined || events.size === 0) return undefined;
  return [...events]
    .map(([name, { shape: row, aliases, migrations, normalize, schema, addKeys }]): CurrentRowSchema => {
      return { name, version: migrations.length + 1, row, aliases, upcasts: migrations, normalize, schema, addKeys };
    })
    .sort(byName);
}

export function byName(a: RowSchema, b: RowSchema): number {
  return a.name < b.name ? -1 : 1;
}
