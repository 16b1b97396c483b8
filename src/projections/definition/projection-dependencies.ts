import { invalidDefinition as invalid, MemoirError, show } from '../../platform/errors.js';
import { shapeToJson } from '../../codecs/shapes/shape-json.js';
import { checkTableName } from '../../codecs/definitions/check-table-name.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { indexText } from './fold-indexes.js';
import { projectionOf, withScope, type ProjectionDefinition } from './projection.js';

export interface ResolvedProjections {
  /** Each projection comes after those whose tables it reads. */
  readonly projections: readonly ProjectionDefinition[];
  /** The tables of the store, followed by those of the projections. */
  readonly definitions: ReadonlyMap<string, TableDefinition>;
}

/** Checks the projections of a store and sorts them. @throws `DefinitionInvalid` */
export function resolveProjections(
  projections: unknown,
  base: ReadonlyMap<string, TableDefinition>,
  events: ReadonlySet<string>,
): ResolvedProjections {
  if (!Array.isArray(projections)) throw invalid('projections', `must be an array, got ${show(projections)}`);
  const all = projections.map((one: unknown, i) => withScope(projectionOf(`projections.${i}`, one), 'batch'));
  const definitions = new Map(base);
  for (const [i, projection] of all.entries()) {
    const path = `projections.${i}`;
    if (all.slice(0, i).some(({ name }) => name === projection.name))
      throw invalid(path, `another projection is also named ${show(projection.name)}. Rename one of them`);
    for (const [name, definition] of projection.tables) {
      checkTableName(name);
      if (definitions.has(name)) throw invalid(path, `there is already a table ${show(name)}. Rename one of them`);
      definitions.set(name, definition);
    }
  }
  for (const [i, projection] of all.entries()) {
    checkSources(`projections.${i}`, projection, definitions, events);
    checkIndexes(`projections.${i}`, projection, definitions);
  }
  return { projections: sortByDependency(all), definitions };
}

/** True if two tables have the same primary key and encode rows in the same way. */
export function hasSameRows(one: TableDefinition, other: TableDefinition): boolean {
  const [a, b] = [one, other].map((it) => [it.primaryKey.join(), it.bare, shapeToJson(it.shape)].join());
  return a === b;
}

/** Checks the replacement of a background projection. @throws `DefinitionInvalid` */
export function checkReplacement(current: ProjectionDefinition, replacement: unknown): ProjectionDefinition {
  const next = projectionOf('projection', replacement);
  if ((next.pipeline === undefined) !== (current.pipeline === undefined))
    throw invalid('projection', `a pipeline and folds cannot replace each other. Pass ${next.name} to store.project`);
  checkSameTables(current, next);
  return next;
}

/** Checks that a projection has the same tables and indexes as the one it replaces. @throws `DefinitionInvalid` */
export function checkSameTables({ name, tables }: ProjectionDefinition, next: ProjectionDefinition): void {
  const isInBoth = ([table, definition]: [string, TableDefinition]): boolean =>
    tables.has(table) && hasSameRows(tables.get(table)!, definition);
  if (next.name !== name || next.tables.size !== tables.size || ![...next.tables].every(isInBoth))
    throw new MemoirError(
      'DefinitionInvalid',
      `projection: ${next.name} cannot replace ${name}, because its tables differ. Define the same tables, or add it ` +
        'as a new projection with other table names',
      { path: 'projection', projection: name },
    );
  for (const [table, definition] of next.tables) {
    if (indexesText(definition) === indexesText(tables.get(table)!)) continue;
    throw new MemoirError(
      'DefinitionInvalid',
      `projection: the new ${name} has other indexes on table ${table}. Define the same indexes, and change them ` +
        'with store.addIndex and dropIndex, or when you reopen the store',
      { path: 'projection', projection: name, table },
    );
  }
}

/** Describes indexes for comparison. Callbacks are left out, since they cannot be compared. */
function indexesText({ indexes }: TableDefinition): string {
  const texts = indexes.map((plan) => `${indexText(plan)} ${plan.unique}`);
  return texts.sort().join();
}

/** Checks that the store has the indexes that a projection declares. @throws `DefinitionInvalid` */
export function checkIndexes(
  path: string,
  { indexes }: ProjectionDefinition,
  definitions: ReadonlyMap<string, TableDefinition>,
): void {
  for (const { table, plan, isDeclared } of indexes) {
    if (!isDeclared || definitions.get(table)!.indexes.some((one) => indexText(one) === indexText(plan))) continue;
    const problem = `reads the index ${plan.name} of ${table}, which the store lacks or defines differently`;
    throw invalid(path, `${problem}. Use the same table`);
  }
}

/** Checks that the store has the tables and events that a projection reads. @throws `DefinitionInvalid` */
export function checkSources(
  path: string,
  { sources, events, pipeline }: ProjectionDefinition,
  definitions: ReadonlyMap<string, TableDefinition>,
  known: ReadonlySet<string>,
): void {
  for (const [name, definition] of sources) {
    const existing = definitions.get(name);
    if (existing === undefined)
      throw invalid(`${path}.sources.${name}`, `the store has only the tables ${[...definitions.keys()].join(', ')}`);
    if (!hasSameRows(existing, definition))
      throw invalid(`${path}.sources.${name}`, 'differs from the table of this name in the store. Use the same one');
  }
  for (const type of events.keys()) {
    if (known.has(type)) continue;
    const option = pipeline === undefined ? 'on' : 'events';
    throw invalid(
      `${path}.${option}.${type}`,
      `the store has no such event type; it has ${[...known].join(', ') || 'none'}`,
    );
  }
}

/** Puts each projection after those whose tables it reads. @throws `DefinitionInvalid` for a cycle */
export function sortByDependency(all: readonly ProjectionDefinition[]): readonly ProjectionDefinition[] {
  const writers = new Map(all.flatMap((one) => [...one.tables.keys()].map((name) => [name, one] as const)));
  const ordered: ProjectionDefinition[] = [];
  const visit = (projection: ProjectionDefinition, path: readonly ProjectionDefinition[]): void => {
    if (ordered.includes(projection)) return;
    const at = path.indexOf(projection);
    if (at >= 0) {
      const names = [...path.slice(at), projection].map(({ name }) => name);
      throw invalid('projections', `form a cycle: ${names.join(' → ')}. Remove one of these sources`);
    }
    for (const name of projection.sources.keys()) {
      const writer = writers.get(name);
      if (writer !== undefined) visit(writer, [...path, projection]);
    }
    ordered.push(projection);
  };
  for (const projection of all) visit(projection, []);
  return ordered;
}
