// On a shared log, every process enforces the unique indexes of the release that has opened the log last.
//
// - During a rolling deploy that is the newer release, so the older one cannot insert a row that would lock it out.
// - A rollback opens the log with the older release, and so lifts them.
// - A process with other indexes repeats the required ones in its writer note. So the newest block always has them, and
//   a process that opens the log with different ones finds a different note, and records its own.

import { compileIndex } from '../../codecs/definitions/index-definition.js';
import type { Releases } from '../../codecs/schema-history/releases.js';
import { ResolvedDefinition, rootIdOf } from '../../codecs/schema-history/resolved-definition.js';
import { idsOf, type SchemaIds } from '../../codecs/schema-history/schema-history.js';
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
export function buildRequiredIndexes(engine: Engine, releases: Releases): void {
  const record = releases.of();
  const own = plainIndexesOf(releases.own.writer!, record.ids);
  const lacking = (releases.requiredIndexes ?? []).filter((one) => !own.some((index) => equalPlain(index, one)));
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
      builds.push(build);
    }
    if (builds.length + table.registry.builds.length > 0) table.registry.setIndexes(table.registry.all, builds);
  }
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
