import { systemTable } from '../schema/table-roles.js';
import { allFieldNodes } from './field-node.js';
import type { Releases } from './releases.js';
import { ResolvedDefinition } from './resolved-definition.js';
import type { Identity } from './schema-history.js';

/** The tables, event types and fields that a reader lacks, and that a later release or the log's newest one has. */
export function newerNames(releases: Releases): readonly string[] {
  const record = releases.of();
  const first = Math.min(record.firstWithSchema + 1, releases.storedCount - 1);
  const defined = (['tables', 'events'] as const)
    .flatMap((kind) => releases.own[kind]?.map((one) => ResolvedDefinition.of(one, kind, record)) ?? [])
    .flatMap((definition) => allFieldNodes(definition.root).map((node) => definition.identityAt(node)));
  const own = new Set(defined);
  const namesIn = (identity: Identity): readonly string[] => {
    const { name, fields = [], last = -Infinity, dropped } = identity;
    if (own.has(identity)) return fields.flatMap(namesIn).map((field) => `${name}.${field}`);
    return dropped === undefined && last >= first ? [name] : [];
  };
  const tables = record.history.tables.filter(
    ({ name, versions }) => !systemTable({ name, primaryKey: versions.at(-1)?.primaryKey ?? [] }),
  );
  return [...tables, ...record.history.events].flatMap(namesIn);
}
