// The changes from one release to the next. Each is one that the documentation allows.
import { define, keyField, placesIn, type Definition, type Migration, type Place } from './definitions.js';
import type { Dice } from './dice.js';
import { isAt, LEVELS, takeAt, type Draft, type Level } from './draft.js';

function defaultFor({ kind }: Definition, dice: Dice): unknown {
  if (kind === 'text') return `default${dice.step}`;
  if (kind === 'int' || kind === 'number') return -dice.step;
  if (kind === 'enum') return dice.oneOf('default', ['low', 'high']);
  return kind === 'list' ? [] : undefined;
}

/** Makes a field fit rows that lack it. */
function allowOlderRows(field: Definition, dice: Dice): void {
  field.default = dice.chance('has a default', 50) ? defaultFor(field, dice) : undefined;
  field.isOptional = field.default === undefined || dice.chance('is optional', 40);
}

function newDefinition(name: string, level: Level, dice: Dice, former?: Definition): Definition {
  const tag = former?.tag ?? name;
  const inner = [define(`a${dice.step}`, 'text'), define(`b${dice.step}`, 'int', { isOptional: true })];
  if (level === 'a table') return define(name, 'table', { tag, fields: [keyField(), ...inner] });
  if (level === 'an event type') return define(name, 'event', { tag, fields: inner });
  const kinds = (['text', 'text', 'int', 'enum', 'object', 'list'] as const).filter((kind) => kind !== former?.kind);
  const field = define(name, dice.oneOf('kind', kinds), { tag });
  if (field.kind === 'object') field.fields = inner;
  if (field.kind === 'list') field.fields = [keyField(), ...inner];
  allowOlderRows(field, dice);
  return field;
}

function removeFrom(list: Definition[], definition: Definition): void {
  list.splice(list.indexOf(definition), 1);
}

function addDrop(parent: Definition, definition: Definition): void {
  parent.dropped.push(definition);
  if (!parent.drop.includes(definition.name)) parent.drop.push(definition.name);
}

/** Returns what it has changed, or undefined if there is nothing that it can change. */
type Change = (draft: Draft, dice: Dice) => Definition | undefined;

const add =
  (level: Level): Change =>
  (draft, dice) => {
    const parent = draft.takeParent(dice, level);
    if (parent === undefined) return undefined;
    const prefix = { 'a table': 't', 'an event type': 'E' }[level as string] ?? 'f';
    const added = newDefinition(`${prefix}${dice.step}`, level, dice);
    parent.fields.push(added);
    return added;
  };

const rename =
  (level: Level): Change =>
  (draft, dice) => {
    const definition = takeAt(draft, dice, level)?.definition;
    if (definition === undefined) return undefined;
    const former = dice.chance('takes a former name', 20) ? definition.formerNames.at(-1) : undefined;
    const name = former ?? `${definition.tag}_${dice.step}`;
    definition.aliases = [...definition.aliases.filter((alias) => alias !== name), definition.name];
    definition.formerNames.push(definition.name);
    definition.name = name;
    return definition;
  };

/** An object needs a field, and `streamsAsState` needs an event type. */
function hasSiblings({ definition, parent }: Place): boolean {
  const siblings = parent.fields.filter(({ kind }) => definition.kind !== 'event' || kind === 'event');
  return siblings.length > 1;
}

const remove =
  (level: Level): Change =>
  (draft, dice) => {
    const place = takeAt(draft, dice, level, hasSiblings);
    if (place === undefined) return undefined;
    removeFrom(place.parent.fields, place.definition);
    place.parent.removed.push(place.definition);
    return place.definition;
  };

/** Takes something out of `removed` or `dropped`. */
function takeFormer(draft: Draft, dice: Dice, level: Level, list: 'removed' | 'dropped') {
  const candidatesIn = (parent: Definition) => parent[list].filter((one) => isAt(level, one) && !draft.isChanged(one));
  const parent = draft.takeParent(dice, level, (one) => candidatesIn(one).length > 0);
  const former = parent && dice.pick(candidatesIn(parent), ({ tag }) => tag);
  if (parent === undefined || former === undefined) return undefined;
  removeFrom(parent[list], former);
  return { parent, former };
}

const drop =
  (level: Level): Change =>
  (draft, dice) => {
    const wasRemoved = takeFormer(draft, dice, level, 'removed');
    if (wasRemoved !== undefined) {
      addDrop(wasRemoved.parent, wasRemoved.former);
      return wasRemoved.former;
    }
    const place = takeAt(draft, dice, level, hasSiblings);
    if (place === undefined) return undefined;
    removeFrom(place.parent.fields, place.definition);
    addDrop(place.parent, place.definition);
    return place.definition;
  };

const restore =
  (level: Level): Change =>
  (draft, dice) => {
    const found = takeFormer(draft, dice, level, 'removed');
    if (found === undefined) return undefined;
    if (found.parent !== draft.root) allowOlderRows(found.former, dice);
    const { name, aliases } = found.former;
    if (!aliases.includes(name)) aliases.push(name);
    found.parent.fields.push(found.former);
    return found.former;
  };

const reuse =
  (level: Level): Change =>
  (draft, dice) => {
    const found = takeFormer(draft, dice, level, 'dropped');
    if (found === undefined) return undefined;
    const { parent, former } = found;
    // `drop` ignores what the release defines, except that it must not name a defined table.
    const leavesDrop = level === 'a table' || dice.chance('leaves drop', 70);
    if (leavesDrop) parent.drop = parent.drop.filter((name) => name !== former.name);
    const added = newDefinition(former.name, level, dice, former);
    parent.fields.push(added);
    return added;
  };

/** Changes one definition that fits. */
function edit(
  fits: (definition: Definition) => boolean,
  apply: (definition: Definition, dice: Dice) => unknown,
): Change {
  return (draft, dice) => {
    const definition = draft.take(dice, (place) => fits(place.definition))?.definition;
    if (definition !== undefined) apply(definition, dice);
    return definition;
  };
}

const isScalar = ({ kind }: Definition) => ['text', 'int', 'number', 'enum'].includes(kind);
const isSource = ({ kind, isFixed }: Definition) => !isFixed && (kind === 'text' || kind === 'int');

function migrateField(owner: Definition, source: Definition, dice: Dice): Migration {
  const suffix = `s${dice.step}`;
  const textFormula = owner.kind === 'event' && dice.chance('parses', 50) ? 'parse' : 'append';
  if (dice.chance('keeps the name', 40)) {
    const formula = source.kind === 'int' ? 'tenfold' : textFormula;
    return { source: source.name, target: source.name, formula, suffix };
  }
  const target = define(`m${dice.step}`, 'text', { isOptional: source.isOptional });
  removeFrom(owner.fields, source);
  owner.fields.push(target);
  if (dice.chance('drops the source', 30)) addDrop(owner, source);
  return { source: source.name, target: target.name, formula: source.kind === 'int' ? 'append' : textFormula, suffix };
}

const addMigration =
  (level: Level): Change =>
  (draft, dice) => {
    const fits = ({ definition }: Place) => !draft.isChanged(definition) && definition.fields.some(isSource);
    const owner = takeAt(draft, dice, level, fits)?.definition;
    if (owner === undefined) return undefined;
    if (owner.kind === 'event' && dice.chance('reads the batch', 30)) {
      owner.fields.push(define(`m${dice.step}`, 'text'));
      owner.migrations.push({ target: `m${dice.step}`, formula: 'stamp', suffix: '' });
      return owner;
    }
    const source = dice.pick(owner.fields.filter(isSource), ({ tag }) => tag)!;
    owner.migrations.push(migrateField(owner, source, dice));
    return owner;
  };

/** Adds two event types with the same fields. If they are there, one becomes an alias of the other. */
const addOrMergeTwins: Change = (draft) => {
  const { fields } = draft.root;
  const [old, current] = ['SentV1', 'Sent'].map((name) => fields.find((one) => one.name === name));
  if (current === undefined) {
    const twin = (name: string) => define(name, 'event', { isFixed: true, fields: [define('count', 'int')] });
    fields.push(twin('SentV1'), twin('Sent'));
    return fields.at(-1);
  }
  if (old === undefined || draft.isChanged(current)) return undefined;
  removeFrom(fields, old);
  current.aliases.push(old.name);
  return current;
};

const emptyDrop: Change = (draft) => {
  const { root } = draft;
  const parents = [root, ...placesIn(root).map(({ definition }) => definition)];
  if (draft.isChanged(root) || parents.every((parent) => parent.drop.length === 0)) return undefined;
  for (const parent of parents) parent.drop = [];
  return root;
};

function atEachLevel(verb: string, changeAt: (level: Level) => Change): Record<string, Change> {
  return Object.fromEntries(LEVELS.map((level) => [`${verb} ${level}`, changeAt(level)]));
}

export const changes: Record<string, Change> = {
  ...atEachLevel('add', add),
  ...atEachLevel('rename', rename),
  ...atEachLevel('remove', remove),
  ...atEachLevel('restore', restore),
  ...atEachLevel('drop', drop),
  ...atEachLevel('reuse the name of', reuse),
  'migrate a table': addMigration('a table'),
  'migrate an event type': addMigration('an event type'),
  'add or merge two event types': addOrMergeTwins,
  'empty the drop list': emptyDrop,
  'widen an integer': edit(
    ({ kind }) => kind === 'int',
    (field) => (field.kind = 'number'),
  ),
  'add an enum value': edit(
    ({ kind }) => kind === 'enum',
    (field, dice) => field.values.push(`v${dice.step}`),
  ),
  'make a field optional': edit(
    (field) => isScalar(field) && !field.isOptional,
    (field) => (field.isOptional = true),
  ),
  'set a default': edit(isScalar, (field, dice) => (field.default = defaultFor(field, dice))),
  'remove a default': edit(
    (field) => field.default !== undefined,
    (field) => (field.default = undefined),
  ),
  'remove aliases': edit(
    ({ aliases }) => aliases.length > 0,
    (definition) => (definition.aliases = []),
  ),
};
