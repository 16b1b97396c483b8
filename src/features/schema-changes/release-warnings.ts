import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import { fieldsOf, nameWarnings, type ReleaseWarning } from './name-warnings.js';
import { releaseChanges, type Member, type Removed, type Turnover } from './release-changes.js';

/** What the checks need to know besides the two schemas. */
export interface ReleaseContext {
  /** The history without the newer release. */
  readonly stored: SchemaHistory;
  /** The tables and fields that upgrades are going to read, such as `users` and `users.address.zip`. */
  readonly upgraded: readonly string[];
}

/** What looks like a mistake in a release, compared with the one before it. It reads no data. */
export function releaseWarnings(mapping: SchemaMapping, { stored, upgraded }: ReleaseContext): ReleaseWarning[] {
  const since = stored.releases.length;
  const { turnovers } = releaseChanges(mapping, since);
  const ofNames = nameWarnings(mapping, stored, new Set(turnovers.flatMap(({ added }) => added.map(pathOf))));
  // An alias that matches nothing may be misspelled, so it does not rule out a rename.
  const unmatchedAlias = (one: Member) => ofNames.find(({ isUnmatched, path }) => isUnmatched && path === pathOf(one));
  const dropsAll = mapping.today.drop === 'all';
  const isExplained = ({ dropped, oldRoot, field }: Removed): boolean =>
    upgraded.includes(oldRoot + field) || (dropped !== undefined && !(dropsAll && dropped >= since));
  const warnings = new Set(ofNames);
  for (const turnover of turnovers) {
    const added = turnover.added.filter((one) => !one.hasAliases || unmatchedAlias(one) !== undefined);
    for (const removed of turnover.removed.filter((one) => !isExplained(one))) {
      const alike = added.filter(({ type }) => type === removed.type);
      const aliases = alike.flatMap((one) => unmatchedAlias(one) ?? []);
      for (const alias of aliases) warnings.delete(alias);
      const others = added.filter(({ hasAliases }) => !hasAliases);
      if (alike.length > 0) warnings.add(likelyRename(turnover, removed, alike, aliases));
      else if (others.length > 0 && removed.dropped === undefined)
        warnings.add({ ...likelyRename(turnover, removed, others, []), level: 'hint' });
    }
  }
  return [...warnings];
}

function likelyRename(
  { kind, noun }: Turnover,
  removed: Removed,
  added: readonly Member[],
  aliases: readonly ReleaseWarning[],
): ReleaseWarning {
  const path = pathOf(removed);
  const names = added.map(pathOf).join(', ');
  const isDestroyed = removed.dropped !== undefined;
  const sentences = [
    `this release removes the ${noun} ${path} and adds ${names}: if this is a rename, add an alias`,
    isDestroyed
      ? `\`drop: 'all'\` would destroy its data: if that is meant, give \`drop\` a list that names ${path}`
      : `Without one, its data stay under the old name: if they are not needed, name ${path} in \`drop\``,
    ...aliases.map(({ message }) => `Note that ${message}`),
  ];
  return {
    reason: 'LikelyRename',
    level: isDestroyed ? 'refusal' : 'warning',
    path,
    fields: fieldsOf(kind, removed.root, removed.field),
    message: sentences.join('. '),
  };
}

function pathOf({ root, field }: Member): string {
  return root + field;
}
