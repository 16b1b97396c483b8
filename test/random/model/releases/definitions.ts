// What a release defines, as plain data. It has only names: `history.ts` finds the identities.
export type Kind = 'root' | 'table' | 'event' | 'object' | 'list' | 'text' | 'int' | 'number' | 'enum';

/** A migration step. It computes the field `target` from `source`, or from the batch if there is no source. */
export interface Migration {
  readonly source?: string;
  readonly target: string;
  readonly formula: 'tenfold' | 'append' | 'parse' | 'stamp';
  readonly suffix: string;
}

/** A table, an event type or a field. The fields of the root are the tables and event types. */
export interface Definition {
  /** The first name, by which the dice recognise it. */
  readonly tag: string;
  name: string;
  kind: Kind;
  /** For a list, the fields of its items. */
  fields: Definition[];
  aliases: string[];
  isOptional: boolean;
  default?: unknown;
  /** The values of an enum. */
  values: string[];
  migrations: Migration[];
  /** Keys, and other things that must stay defined as they are. */
  isFixed: boolean;
  /** The names of fields in `drop`. */
  drop: string[];
  /** What earlier releases had here, for changes that bring it back. */
  formerNames: string[];
  removed: Definition[];
  dropped: Definition[];
}

export interface Release {
  /** Counts the releases in the order in which they were recorded. */
  readonly number: number;
  readonly root: Definition;
  /** For a script, or a patch after a rollback: the names of other releases, which it retires unless it has them. */
  readonly others?: readonly string[];
}

export function define(name: string, kind: Kind, more: Partial<Definition> = {}): Definition {
  const lists = { fields: [], aliases: [], migrations: [], drop: [], formerNames: [], removed: [], dropped: [] };
  const values = kind === 'enum' ? ['low', 'high'] : [];
  return { tag: name, name, kind, isOptional: false, isFixed: false, values, ...lists, ...more };
}

export const keyField = () => define('id', 'text', { isFixed: true });

/** The field of events that is declared as personal. It belongs to the user `k1`. */
export const SIGNATURE = 'signature';

export function firstRelease(): Release {
  const isOptional = true;
  const address = [define('street', 'text'), define('zip', 'int', { isOptional })];
  const users = [
    keyField(),
    define('name', 'text'),
    define('tel', 'text', { isOptional }),
    define('address', 'object', { isOptional, fields: address }),
    define('cars', 'list', { fields: [keyField(), define('seats', 'int')] }),
  ];
  const notes = [define('title', 'text', { isFixed: true }), define('stars', 'int', { isOptional })];
  const jobs = [keyField(), define('cost', 'int'), define('level', 'enum'), define('notes', 'list', { fields: notes })];
  const card = define('card', 'object', { isOptional, fields: [define('holder', 'text')] });
  const signature = define(SIGNATURE, 'text', { isFixed: true });
  const fields = [
    // A log that has none of the tables of a program is refused.
    define('anchor', 'table', { isFixed: true, fields: [keyField()] }),
    define('users', 'table', { fields: users }),
    define('jobs', 'table', { fields: jobs }),
    define('Paid', 'event', {
      fields: [define('cents', 'int'), define('memo', 'text', { isOptional }), card, signature],
    }),
    define('Noted', 'event', { fields: [define('text', 'text'), define('mood', 'enum')] }),
  ];
  return { number: 1, root: define('', 'root', { fields }) };
}

export const versionOf = (definition: Definition) => definition.migrations.length + 1;

/** A definition, and those around it from the table or event type inwards. */
export interface Place {
  readonly definition: Definition;
  readonly parent: Definition;
  readonly path: readonly Definition[];
}

export function placesIn(parent: Definition, outer: readonly Definition[] = []): Place[] {
  return parent.fields.flatMap((definition) => {
    const path = [...outer, definition];
    return [{ definition, parent, path }, ...placesIn(definition, path)];
  });
}

export const nameOf = (path: readonly Definition[]) => path.map(({ name }) => name).join('.');

export function dropListOf(root: Definition): string[] {
  const inner = placesIn(root).flatMap(({ definition, path }) =>
    definition.drop.map((name) => `${nameOf(path)}.${name}`),
  );
  return [...root.drop, ...inner].toSorted();
}

/** What a release has removed, and does not drop. A rollback can have written to a name that was dropped earlier. */
export function retiredListOf({ root, others = [] }: Release): string[] {
  const places = placesIn(root);
  const removed = [{ definition: root, path: [] }, ...places].flatMap(({ definition, path }) =>
    [...definition.removed, ...definition.dropped].map((one) => nameOf([...path, one])),
  );
  const defined = places.map(({ path }) => nameOf(path));
  const accounted = new Set([...defined, ...dropListOf(root)]);
  return [...removed, ...others].filter((name) => !accounted.has(name));
}

/** One line, which is the same for equal definitions. It leaves out `drop`. */
export function describe(definition: Definition): string {
  const { name, kind, fields, aliases, isOptional, values, migrations } = definition;
  const parts = [`${name}${isOptional ? '?' : ''}:`, kind === 'enum' ? values.join('|') : kind];
  if (aliases.length > 0) parts.push(`was ${aliases.join('|')}`);
  if (definition.default !== undefined) parts.push(`= ${JSON.stringify(definition.default)}`);
  for (const { target, formula, source } of migrations) parts.push(`<${target} = ${formula}(${source ?? ''})>`);
  if (fields.length > 0) parts.push(`{ ${fields.map(describe).toSorted().join(', ')} }`);
  return parts.join(' ');
}
