import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { allFieldNodes, type FieldNode } from '../../codecs/schema-history/field-node.js';
import type { Kind, SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { lostFieldWarnings } from './lost-fields.js';
import { isSameOrWider } from './member-types.js';
import { fieldsOf, nameWarnings, type ReleaseWarning } from './name-warnings.js';
import { releaseChanges, type Member, type Removed, type Turnover } from './release-changes.js';

/** What the checks need to know besides the two schemas. */
export interface ReleaseContext {
  /** The history without the newer release. */
  readonly stored: SchemaHistory;
  /** The tables and fields that upgrades are going to read, such as `users` and `users.address.zip`. */
  readonly upgraded: readonly string[];
  /** What the stored data reveal about the releases before the older one. Only `drop: 'all'` needs it. */
  readonly past?: PastReleases | undefined;
}

export interface PastReleases {
  /** Oldest first. */
  readonly schemas: readonly StoreSchema[];
  /** True if an upgrade may have read the field. With `''` as the field, true if it may have read the table. */
  readonly wasUpgraded: (table: string, field: string) => boolean;
}

/** Finds likely mistakes in a release, compared with the one before it. It reads no data. */
export function releaseWarnings(mapping: SchemaMapping, { stored, upgraded, past }: ReleaseContext): ReleaseWarning[] {
  const since = stored.releases.length;
  const { turnovers } = releaseChanges(mapping, since);
  // Ignore fields added along with a migration step, since the step can set a reintroduced field's value.
  const addedPaths = turnovers.flatMap(({ added, isMigrated }) => (isMigrated === true ? [] : added.map(pathOf)));
  const ofNames = nameWarnings(mapping, stored, new Set(addedPaths));
  // An alias that matches nothing may be misspelled, so it does not rule out a rename.
  const unmatchedAlias = (one: Member) => ofNames.find(({ isUnmatched, path }) => isUnmatched && path === pathOf(one));
  const dropsAll = mapping.current.drop === 'all';
  const isExplained = ({ dropped, oldRoot, field, isReadByStep = false }: Removed): boolean =>
    isReadByStep || upgraded.includes(oldRoot + field) || (dropped !== undefined && !(dropsAll && dropped >= since));
  const warnings = new Set(ofNames);
  for (const turnover of [...turnovers, ...(past === undefined ? [] : pastTurnovers(mapping, since, past))]) {
    const added = turnover.added.filter((one) => !one.hasAliases || unmatchedAlias(one) !== undefined);
    for (const removed of turnover.removed.filter((one) => !isExplained(one))) {
      const alike = added.filter(({ node }) => isSameOrWider(removed.node, node));
      const aliases = alike.flatMap((one) => unmatchedAlias(one) ?? []);
      for (const alias of aliases) warnings.delete(alias);
      const others = added.filter(({ hasAliases }) => !hasAliases);
      const moved = turnover.isPast === true ? undefined : newPlaceOf(removed, turnovers);
      if (alike.length > 0) warnings.add(likelyRename(turnover, removed, alike, aliases));
      else if (moved !== undefined) warnings.add(likelyMove(turnover, removed, moved));
      else if (others.length > 0) warnings.add({ ...likelyRename(turnover, removed, others, []), level: 'hint' });
    }
  }
  return [...warnings, ...lostFieldWarnings(mapping)];
}

/** For each earlier release: its removals that are dropped by now, and its additions that are still defined. */
function pastTurnovers(mapping: SchemaMapping, since: number, { schemas, wasUpgraded }: PastReleases): Turnover[] {
  const mappings = [...schemas.map((schema) => SchemaMapping.of(schema, mapping.current)), mapping];
  const all = mappings.map((one) => releaseChanges(one, since).turnovers);
  return all.slice(0, -1).flatMap((turnovers, i) => {
    const removedLater = new Set(
      all.slice(i + 1).flatMap((later) => later.flatMap(({ removed }) => removed.map(pathOf))),
    );
    const addedLater = new Set(all[i + 1]!.flatMap(({ added }) => added.map(pathOf)));
    return turnovers.map((turnover) => ({
      ...turnover,
      isPast: true,
      removed: turnover.removed.filter(
        (one) => one.dropped !== undefined && !removedLater.has(pathOf(one)) && !wasUpgraded(one.oldRoot, one.field),
      ),
      added: turnover.added.filter((one) => !addedLater.has(pathOf(one))),
    }));
  });
}

/** A new field of the same name and type in another object of the same row. */
function newPlaceOf({ root, field, node }: Removed, turnovers: readonly Turnover[]): string | undefined {
  if (field === '') return undefined;
  const added = turnovers.flatMap((one) => one.added).filter((one) => one.root === root && !one.hasAliases);
  const isSame = (one: FieldNode): boolean => one.name === node.name && isSameOrWider(node, one);
  const found = added.flatMap((one) => allFieldNodes(one.node)).find(isSame);
  return found && root + found.path;
}

function likelyMove({ kind }: Turnover, removed: Removed, to: string): ReleaseWarning {
  const change = `this release removes the field ${pathOf(removed)} and adds ${to}`;
  return lossWarning(kind, removed, `${change}: if it has moved there, copy its values with a \`migrate\` step`);
}

function likelyRename(
  { kind, noun, isPast }: Turnover,
  removed: Removed,
  added: readonly Member[],
  aliases: readonly ReleaseWarning[],
): ReleaseWarning {
  const release = isPast === true ? 'an earlier release' : 'this release';
  const change = `${release} removes the ${noun} ${pathOf(removed)} and adds ${added.map(pathOf).join(', ')}`;
  const notes = aliases.map(({ message }) => `Note that ${message}`);
  return lossWarning(kind, removed, `${change}: if this is a rename, add an alias`, notes);
}

function lossWarning(kind: Kind, removed: Removed, finding: string, notes: readonly string[] = []): ReleaseWarning {
  const path = pathOf(removed);
  const isDestroyed = removed.dropped !== undefined;
  const consequence = isDestroyed
    ? `\`drop: 'all'\` would destroy its data: if that is meant, give \`drop\` a list that names ${path}`
    : `Without one, its data stay under the old name: if they are not needed, name ${path} in \`drop\``;
  return {
    reason: 'LikelyRename',
    level: isDestroyed ? 'refusal' : 'warning',
    path,
    fields: fieldsOf(kind, removed.root, removed.field),
    message: [finding, consequence, ...notes].join('. '),
  };
}

function pathOf({ root, field }: Member): string {
  return root + field;
}
