import type { CurrentRowSchema } from '../../codecs/evolution/current-schema.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { defaultText, notesOf } from '../../codecs/schema-history/field-notes.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import { identitiesNamed, workNamesIn } from '../../codecs/schema-history/drop-names.js';
import {
  findNamed,
  hasName,
  nameOfId,
  type Identity,
  type Kind,
  type SchemaHistory,
} from '../../codecs/schema-history/schema-history.js';
import type { ErrorFields } from '../../platform/errors.js';

/** Something in a release that looks like a mistake. */
export interface ReleaseWarning {
  /** Only `plan` shows a `hint`: it is normal in some logs, such as one that began after a rename. */
  readonly level: 'hint' | 'warning';
  readonly fields: ErrorFields;
  readonly message: string;
}

/** @param field such as `.address.zip`; empty for the table or event type itself */
export function fieldsOf(kind: Kind, root: string, field: string): ErrorFields {
  return { [kind === 'tables' ? 'table' : 'event']: root, ...(field !== '' && { path: field.slice(1) }) };
}

/**
 * The aliases, defaults and names in `drop` that may not do what they are meant to.
 *
 * @param stored the history without this release
 */
export function nameWarnings(mapping: SchemaMapping, stored: SchemaHistory): ReleaseWarning[] {
  const { current, history } = mapping;
  const warnings = (['tables', 'events'] as const).flatMap((kind) =>
    (current[kind] ?? []).flatMap((now) => new NameCheck({ mapping, stored }, kind, now).run()),
  );
  for (const path of current.drop === 'all' ? [] : (current.drop ?? [])) {
    if (identitiesNamed(history, [path]).length > 0 || workNamesIn([path]).length > 0) continue;
    const message = `${path} in \`drop\` matches nothing in the log`;
    warnings.push({ level: 'hint', fields: { path }, message });
  }
  return warnings;
}

interface NameContext {
  readonly mapping: SchemaMapping;
  readonly stored: SchemaHistory;
}

/** Checks one table or event type. */
class NameCheck {
  readonly #warnings: ReleaseWarning[] = [];
  readonly #context: NameContext;
  readonly #kind: Kind;
  readonly #now: CurrentRowSchema;

  constructor(context: NameContext, kind: Kind, now: CurrentRowSchema) {
    this.#context = context;
    this.#kind = kind;
    this.#now = now;
  }

  run(): ReleaseWarning[] {
    const { mapping, stored } = this.#context;
    const { name, aliases } = this.#now;
    this.#checkAliases({ name, path: '' }, aliases, stored[this.#kind]);
    this.#checkFields(mapping.asDefined(this.#now).root, stored[this.#kind]);
    return this.#warnings;
  }

  /** Checks the fields of `owner`. @param siblings the stored identities at the level of `owner`, including its own */
  #checkFields(owner: FieldNode, siblings: readonly Identity[]): void {
    const { mapping } = this.#context;
    const reader = mapping.asDefined(this.#now);
    const ids = reader.identityAt(owner)?.ids ?? [];
    const owners = siblings.filter((one) => one.ids.some((id) => ids.includes(id)));
    const fields = owners.flatMap((one) => one.fields ?? []);
    for (const node of owner.fields.values()) {
      const { path } = node;
      const what = this.#now.name + path;
      const notes = notesOf(this.#now.row, this.#now.name).get(path) ?? {};
      const { aliases = [] } = notes;
      this.#checkAliases(node, aliases, fields);
      if (reader.copiedIdsAt(node).length > 0)
        for (const alias of aliases.filter((one) => owner.fields.has(one)))
          this.#add('hint', path, `the alias ${alias} of ${what} is still defined, so it is copied, not renamed`);
      const given = defaultText(notes);
      const recorded = reader.defaultAt(node)?.value;
      if (given !== undefined && recorded !== undefined && given !== recorded)
        this.#add('warning', path, defaultMessage(what, given, recorded));
      this.#checkFields(node, fields);
    }
  }

  #checkAliases(
    { name, path }: Pick<FieldNode, 'name' | 'path'>,
    aliases: readonly string[],
    siblings: readonly Identity[],
  ): void {
    const { drop } = this.#context.mapping.current;
    const what = this.#now.name + path;
    const last = findNamed(siblings, name)?.last ?? Infinity;
    const isDropped = drop !== 'all' && drop?.includes(what) === true;
    for (const alias of aliases) {
      if (!isDropped && (findNamed(siblings, alias)?.last ?? -1) > last)
        this.#add(
          'warning',
          path,
          `${what} was removed, and the alias ${alias} brings its old data back: drop it first`,
        );
      const former = path === '' || isDropped ? undefined : replacedAlias(name, aliases, alias, siblings);
      if (former !== undefined) this.#add('warning', path, replacedMessage(what, former, alias));
      if (!siblings.some((sibling) => hasName(sibling, alias)))
        this.#add('hint', path, `the alias ${alias} of ${what} matches nothing in the log`);
    }
  }

  #add(level: ReleaseWarning['level'], field: string, message: string): void {
    this.#warnings.push({ level, fields: fieldsOf(this.#kind, this.#now.name, field), message });
  }
}

/** A former name of a field that is no longer among its aliases, if an alias now adds the values of another field. */
function replacedAlias(name: string, aliases: readonly string[], alias: string, siblings: readonly Identity[]) {
  const own = findNamed(siblings, name);
  if ((findNamed(siblings, alias) ?? own) === own) return undefined;
  return own?.ids.map(nameOfId).find((former) => former !== name && !aliases.includes(former));
}

function replacedMessage(field: string, former: string, alias: string): string {
  return (
    `an earlier release gave ${field} the alias ${former}, which still applies: rows that had both fields show the ` +
    `value of ${former}, not of ${alias}. If that is meant, list both aliases. To correct an alias, give the field ` +
    'a new name, in a log or a backup that this release has not opened'
  );
}

function defaultMessage(field: string, given: string, recorded: string): string {
  return (
    `the default of ${field} is ${given}, but rows without the field keep its first default, ${recorded}: set it ` +
    'back, and change these rows with `migrate` if they are wrong'
  );
}
