import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { allFieldNodes, type FieldNode } from '../../codecs/schema-history/field-node.js';
import type { Kind, SchemaHistory } from '../../codecs/schema-history/schema-history.js';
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
}

/** Finds likely mistakes in a release, compared with the one before it. It reads no data. */
export function releaseWarnings(mapping: SchemaMapping, { stored, upgraded }: ReleaseContext): ReleaseWarning[] {
  const since = stored.releases.length;
  const { turnovers } = releaseChanges(mapping, since);
  // Ignore fields added along with a migration step, since the step can set a reintroduced field's value.
  const addedPaths = turnovers.flatMap(({ added, isMigrated }) => (isMigrated === true ? [] : added.map(pathOf)));
  const ofNames = nameWarnings(mapping, stored, new Set(addedPaths));
  // An alias that matches nothing may be misspelled, so it does not rule out a rename.
  const unmatchedAlias = (one: Member) => ofNames.find(({ isUnmatched, path }) => isUnmatched && path === pathOf(one));
  // State machines drop all that they do not define, and so can the listed releases of 0.12 and older.
  const dropsAll = mapping.current.drop === 'all';
  const isExplained = ({ dropped, oldRoot, field, isReadByStep = false }: Removed): boolean =>
    isReadByStep || upgraded.includes(oldRoot + field) || (dropped !== undefined && !(dropsAll && dropped >= since));
  const warnings = new Set(ofNames);
  for (const turnover of turnovers) {
    const added = turnover.added.filter((one) => !one.hasAliases || unmatchedAlias(one) !== undefined);
    for (const removed of turnover.removed.filter((one) => !isExplained(one))) {
      const alike = added.filter(({ node }) => isSameOrWider(removed.node, node));
      const aliases = alike.flatMap((one) => unmatchedAlias(one) ?? []);
      for (const alias of aliases) warnings.delete(alias);
      const others = added.filter(({ hasAliases }) => !hasAliases);
      const moved = newPlaceOf(removed, turnovers);
      if (alike.length > 0) warnings.add(likelyRename(turnover, removed, alike, aliases));
      else if (moved !== undefined) warnings.add(likelyMove(turnover, removed, moved));
      else if (others.length > 0) warnings.add({ ...likelyRename(turnover, removed, others, []), level: 'hint' });
    }
  }
  return [...warnings, ...lostFieldWarnings(mapping)];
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
  { kind, noun }: Turnover,
  removed: Removed,
  added: readonly Member[],
  aliases: readonly ReleaseWarning[],
): ReleaseWarning {
  const change = `this release removes the ${noun} ${pathOf(removed)} and adds ${added.map(pathOf).join(', ')}`;
  const notes = aliases.map(({ message }) => `Note that ${message}`);
  return lossWarning(kind, removed, `${change}: if this is a rename, add an alias`, notes);
}

function lossWarning(kind: Kind, removed: Removed, finding: string, notes: readonly string[] = []): ReleaseWarning {
  const path = pathOf(removed);
  const isDestroyed = removed.dropped !== undefined;
  const consequence = isDestroyed
    ? `The release would destroy its data: if that is meant, name ${path} in \`drop\``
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
