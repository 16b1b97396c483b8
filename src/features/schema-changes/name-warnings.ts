import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { notesOf } from '../../codecs/schema-history/field-notes.js';
import type { Position } from '../../codecs/schema-history/position.js';
import { findNamed, hasName, type Identity, type SchemaHistory } from '../../codecs/schema-history/schema-history.js';

/**
 * The aliases and the names in `drop` that may not do what they are meant to.
 *
 * @param stored the history without this release
 */
export function nameWarnings(mapping: SchemaMapping, stored: SchemaHistory): string[] {
  const { today, history } = mapping;
  const warnings: string[] = [];
  const checkAliases = (
    what: string,
    name: string,
    aliases: readonly string[],
    siblings: readonly Identity[],
  ): void => {
    const last = findNamed(siblings, name)?.last ?? Infinity;
    const isDropped = today.drop !== 'all' && today.drop?.includes(what) === true;
    for (const alias of aliases.filter((one) => !isDropped && (findNamed(siblings, one)?.last ?? -1) > last))
      warnings.push(`${what} was removed, and the alias ${alias} brings its old data back: drop it first`);
    for (const alias of aliases.filter((one) => !siblings.some((sibling) => hasName(sibling, one))))
      warnings.push(`the alias ${alias} of ${what} matches nothing in the log`);
  };
  for (const kind of ['tables', 'events'] as const) {
    for (const now of today[kind] ?? []) {
      const reader = mapping.asDefined(now);
      const notes = notesOf(now.row, now.name);
      const checkFields = (owner: Position, siblings: readonly Identity[]): void => {
        const ids = reader.identityAt(owner)?.ids ?? [];
        const fields = siblings.flatMap((one) => (one.ids.some((id) => ids.includes(id)) ? (one.fields ?? []) : []));
        for (const position of owner.fields.values()) {
          const what = now.name + position.path;
          const aliases = notes.get(position.path)?.aliases ?? [];
          checkAliases(what, position.name, aliases, fields);
          if (reader.copiedIdsAt(position).length > 0)
            for (const alias of aliases.filter((one) => owner.fields.has(one)))
              warnings.push(`the alias ${alias} of ${what} is still defined, so it is copied, not renamed`);
          checkFields(position, fields);
        }
      };
      checkAliases(now.name, now.name, now.aliases, stored[kind]);
      checkFields(reader.root, stored[kind]);
    }
  }
  for (const path of today.drop === 'all' ? [] : (today.drop ?? []))
    if (!hasPath([...history.tables, ...history.events], path))
      warnings.push(`${path} in \`drop\` matches nothing in the log`);
  return warnings;
}

/** True if a release has defined a path. A name can contain dots. */
function hasPath(siblings: readonly Identity[], path: string): boolean {
  const named = (name: string): Identity[] => siblings.filter((one) => one.version > 0 && hasName(one, name));
  if (named(path).length > 0) return true;
  return [...path.matchAll(/\./g)].some(({ index }) =>
    named(path.slice(0, index)).some(({ fields = [] }) => hasPath(fields, path.slice(index + 1))),
  );
}
