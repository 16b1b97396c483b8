import { tableDefinitions } from '../../core/store-settings.js';
import { eventDefinitionsOf } from '../../codecs/definitions/event.js';
import type { Events } from '../../codecs/definitions/event-types.js';
import { currentSchema, type Migrate, type CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { readSchema, schemaText } from '../../codecs/schema/store-schema.js';
import type { Tables } from '../../codecs/definitions/table-types.js';

/** The schema of a store: tables, event types, and the migration of older rows. */
export interface SchemaSource<S extends Tables> {
  readonly tables: S;
  /** The codecs of the domain events, by event type. */
  readonly events?: Events;
  readonly migrate?: Migrate<S>;
}

/**
 * Describes the schema of a store as text: the encoding of rows and events, and their versions, as its files record
 * them. Commit the text with the code, and compare it with later code by {@link checkCompatibility}. Equal definitions
 * give equal texts; indexes are not included.
 *
 * @param source the tables, events and `migrate`, if any
 * @throws `DefinitionInvalid`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { describeSchema, table } from 'memoir';
 *
 * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
 * console.log(describeSchema({ tables: { tasks } }).startsWith('[{"name":"tasks"')); // true
 * ```
 */
export function describeSchema<const S extends Tables>(source: SchemaSource<S>): string {
  return schemaText(schemaOfSource(source));
}

/**
 * Checks whether logs and snapshots that were written under an older schema can be opened under a newer one. It finds
 * the problems that `openStore` would find, before you deploy.
 *
 * A single store on a folder accepts any change to a table without a current or retained row. It scans the log once to
 * check. Shared logs, tenants and nodes refuse such a change, since another process may write a row.
 *
 * A number may become an integer. `openStore` and `planRelease` also check that no stored value has a fraction.
 *
 * @param older the text that {@link describeSchema} returned, or the schema itself
 * @param newer the present schema
 * @returns all incompatibilities, or an empty array; it does not run `migrate`, so it cannot find errors there
 * @throws `DefinitionInvalid`; `Damaged` if the text is not a schema
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { checkCompatibility, table } from 'memoir';
 *
 * const before = { tasks: table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' }) };
 * const Task = t.strict({ id: t.string, title: t.string });
 * const after = { tasks: table(Task, { primaryKey: 'id' }) };
 * console.log(checkCompatibility({ tables: before }, { tables: after }).length); // 1
 *
 * const renamed = { tasks: table(Task, { primaryKey: 'id', fields: { title: { aliases: ['name'] } } }) };
 * console.log(checkCompatibility({ tables: before }, { tables: renamed }).length); // 0
 * ```
 */
export function checkCompatibility<const S extends Tables>(
  older: string | SchemaSource<Tables>,
  newer: SchemaSource<S>,
): readonly string[] {
  const current = schemaOfSource(newer);
  const text = typeof older === 'string' ? older : schemaText(schemaOfSource(older));
  try {
    return schemaIncompatibilities(SchemaMapping.of(readSchema(text), current));
  } catch (error) {
    throw toMemoirError(error, 'the older schema');
  }
}

function schemaOfSource({ tables, events = {}, migrate }: SchemaSource<Tables>): CurrentSchema {
  const types = eventDefinitionsOf(events);
  return currentSchema({ definitions: tableDefinitions(tables, types.size > 0), events: types, migrate });
}
