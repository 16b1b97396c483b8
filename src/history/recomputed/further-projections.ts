import { withGeneratedWrites } from '../../codecs/definitions/generated-writes.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { ViewFacade } from '../../engine/views/view.js';
import { resolveProjections } from '../../projections/definition/projection-dependencies.js';
import { projectionOf, withScope, type ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { FacadeClasses } from '../../txn/facade-classes.js';
import { invalidDefinition, show } from '../../platform/errors.js';

/** The projections that one read adds to those of the store. Each replaces the store's projection of the same name. */
export interface FurtherProjections {
  readonly definitions: readonly ProjectionDefinition[];
  /** Empty tables, from which a view takes their definitions. */
  readonly tables: Engine['tables'];
  readonly View: typeof ViewFacade;
}

/** The cache of folded states knows a projection by its identity, so each is prepared only once. */
const prepared = new WeakMap<ProjectionDefinition, ProjectionDefinition>();

/** Checks the option `projections` of a read. @throws `DefinitionInvalid` */
export function furtherProjections(parts: ProjectionParts, given: unknown = []): FurtherProjections | undefined {
  if (!Array.isArray(given)) throw invalidDefinition('projections', `must be an array, got ${show(given)}`);
  if (given.length === 0) return undefined;
  const { engine, settings } = parts;
  const definitions = given.map((one: unknown, i) => prepare(projectionOf(`projections.${i}`, one)));
  const others = new Map(definitionsOf(engine));
  for (const { name, tables } of settings.projections)
    if (definitions.some((one) => one.name === name)) for (const table of tables.keys()) others.delete(table);
  const names = new Set(resolveProjections(given, others, new Set(settings.events.keys())).definitions.keys());
  const { tables } = new Engine(new Map(definitions.flatMap((one) => [...one.tables])));
  const { View } = new FacadeClasses(names, [], settings.unlistedTables);
  return { definitions, tables, View };
}

function prepare(definition: ProjectionDefinition): ProjectionDefinition {
  if (!prepared.has(definition)) {
    const tables = new Map(Array.from(definition.tables, ([name, table]) => [name, withGeneratedWrites(table)]));
    prepared.set(definition, { ...withScope(definition, 'batch'), tables });
  }
  return prepared.get(definition)!;
}
