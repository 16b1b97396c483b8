// On a shared log, every process enforces the unique indexes of the release that has opened the log last.
//
// - During a rolling deploy that is the newer release, so the older one cannot insert a row that would lock it out.
// - A rollback opens the log with the older release, and so lifts them.
// - A process with other indexes repeats the required ones in its writer note. So the newest block always has them, and
//   a process that opens the log with different ones finds a different note, and records its own.

import { compileIndex } from '../../codecs/definitions/index-definition.js';
import type { Releases } from '../../codecs/schema-history/releases.js';
import { ResolvedDefinition, rootIdOf } from '../../codecs/schema-history/resolved-definition.js';
import { findIdentity, idsOf, type SchemaIds } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { Constraint, WriterNote } from '../../codecs/schema/writer-note.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { createIndex } from '../../engine/tables/create-index.js';
import type { Engine } from '../../engine/tables/engine.js';
import { fieldWithId, plainRuleOf } from './constraint-changes.js';
import { IndexBuild } from './index-build.js';

/** Enforces the indexes that the writer of another process's block requires. Call it while no batch is pending. */
export function followRequiredIndexes(engine: Engine, releases: Releases, { writer, record }: StoreSchema): void {
  if (writer === undefined) return;
  const required = writer.required ?? plainIndexesOf(writer, record?.ids);
  const own = plainIndexesOf(releases.own.writer!, releases.of().ids);
  if (equalPlain(required, releases.requiredIndexes ?? own)) return;
  releases.requiredIndexes = equalPlain(required, own) ? undefined : required;
  buildRequiredIndexes(engine, releases);
}

/** Gives each table the required indexes that it lacks, and removes earlier ones. They cannot be read. */
export function buildRequiredIndexes(
  engine: Engine,
  releases: Releases,
  required = releases.requiredIndexes ?? [],
  { skipsViolated = false } = {},
): void {
  const record = releases.of();
  const own = plainIndexesOf(releases.own.writer!, record.ids);
  const lacking = required.filter((one) => !own.some((index) => equalPlain(index, one)));
  for (const schema of releases.own.tables) {
    const table = engine.tables.get(schema.name);
    if (table === undefined) continue;
    const resolved = ResolvedDefinition.of(schema, 'tables', record);
    const builds = table.registry.builds.filter(({ isConstraint }) => !isConstraint);
    for (const index of lacking.filter((one) => resolved.identity?.ids.includes(one.table))) {
      const fields = index.fields.flatMap((id) => fieldWithId(resolved, id)?.name ?? []);
      const rule = plainRuleOf(index);
      if (rule === undefined || fields.length < index.fields.length) continue;
      const spec = { ...rule, fields, unique: true, immutable: false, by: undefined, where: undefined };
      const build = new IndexBuild(createIndex(table, compileIndex(index.name, spec)), table, engine.version);
      build.completeAsConstraint();
      if (!skipsViolated || !build.hasConflicts) builds.push(build);
    }
    if (builds.length + table.registry.builds.length > 0) table.registry.setIndexes(table.registry.all, builds);
  }
}

/**
 * The unique indexes of this release that the log's release can enforce. They have the ids that the log knows, because
 * the log has yet to record this release's renames.
 */
export function enforceableIndexes(releases: Releases): readonly Constraint[] {
  const { writer, tables } = releases.own;
  return writer!.constraints.flatMap((index) => {
    const schema = tables.find(({ name }) => name === index.table);
    if (schema === undefined || plainRuleOf(index) === undefined) return [];
    const table = ResolvedDefinition.of(schema, 'tables', releases.of());
    const stored = table.identity?.ids.map((id) => findIdentity(releases.found.history.tables, id)).findLast(Boolean);
    const fields = index.fields.map((field) => {
      const node = table.root.fields.get(field);
      return (node && table.idsAt(node).find((id) => findIdentity(stored?.fields, id) !== undefined)) ?? field;
    });
    return { ...index, table: stored?.ids.at(-1) ?? index.table, fields };
  });
}

/** A writer's unique indexes without functions, with ids in place of the names of tables and fields. */
function plainIndexesOf({ constraints }: WriterNote, ids: SchemaIds | undefined): readonly Constraint[] {
  return constraints
    .filter((one) => plainRuleOf(one) !== undefined)
    .map((one) => ({
      ...one,
      table: rootIdOf(one.table, 'tables', ids),
      fields: one.fields.map((field) => idsOf(ids, 'tables', one.table)[`.${field}`] ?? field),
    }));
}
