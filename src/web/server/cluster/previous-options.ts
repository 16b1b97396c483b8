// The options with which a node serves its previous release.
//
// The server does not know the rules that the previous release had. It applies the new ones to the old tables only
// where they can neither fail nor show a field that the new tables lack. Otherwise the program has to state them.
//
// The previous release must stay as it is, so its commands may lack `allow`. If the new definition of such a command
// restricts who may run it, the old one is served only if the program lists it in `previous.commands`.

import { SESSIONS, type TableDefinition } from '../../../core/facade.js';
import type { GivenRelease } from '../../../fsm/host/node-internals.js';
import { digestOfTable } from '../../protocol/definitions.js';
import { Policy, type StatedRelation } from '../access/policy.js';
import { allowOf } from '../commands/unguarded-commands.js';
import { invalidOption } from '../limits.js';
import type { AnyServeOptions } from '../options.js';
import { PREVIOUS_OPTION_NAMES, type AnyNodeOptions } from './node-options.js';

type Definitions = ReadonlyMap<string, TableDefinition>;

/** The tables of both releases. */
interface Upgrade {
  readonly before: Definitions;
  readonly after: Definitions;
}

/** @param policy of the newest release @param release the previous one @throws `DefinitionInvalid` */
export function previousOptions(
  { previous: given = {}, ...options }: AnyNodeOptions,
  policy: Policy,
  release: GivenRelease,
): AnyServeOptions {
  const { store } = release.encoder;
  const unknown = Object.keys(given).find((name) => !(PREVIOUS_OPTION_NAMES as readonly string[]).includes(name));
  if (unknown !== undefined)
    throw invalidOption(`previous.${unknown}`, `is not an option: use ${PREVIOUS_OPTION_NAMES.join(', ')}`);
  const upgrade = {
    before: new Policy(store, { authenticate: options.authenticate }, () => undefined).allTables,
    after: policy.allTables,
  };
  const { commands: listed, ...rest } = options;
  const hasSessions = store.read((view) => SESSIONS in view);
  const commands = given.commands ?? (hasSessions ? listed && sameCommands(listed, release) : undefined);
  return {
    ...rest,
    ...(commands && { commands }),
    access: given.access ?? sameAccess(options, upgrade),
    events: given.events ?? sameEvents(options, upgrade),
    relations: given.relations ?? options.relations ?? {},
  };
}

function needed(option: string, reason: string): Error {
  return invalidOption(`previous.${option}`, `must say what to serve until the new release is active: ${reason}`);
}

/** The previous release's definitions of the listed commands. Its other commands are not served. */
function sameCommands(listed: NonNullable<AnyServeOptions['commands']>, { commands }: GivenRelease) {
  const names = Object.keys(listed).filter((name) => Object.hasOwn(commands, name));
  const open = names.find(
    (name) => typeof allowOf(listed[name]!) === 'function' && allowOf(commands[name]!) === undefined,
  );
  if (open !== undefined) throw needed('commands', `only the new definition of ${open} declares who may run it`);
  return Object.fromEntries(names.map((name) => [name, commands[name]!]));
}

function sameEvents({ events = {} }: AnyServeOptions, upgrade: Upgrade) {
  const changed = [...upgrade.after.keys()].find((name) => hasChanged(name, upgrade));
  // The third parameter of a rule is the view.
  const [reading] = Object.entries(events).find(([, rule]) => typeof rule === 'function' && rule.length > 2) ?? [];
  if (changed !== undefined && reading !== undefined)
    throw needed('events', `the rule of ${reading} may read ${changed}, which is new or has changed`);
  return events;
}

/** The access rules of the tables that both releases have. Static rules are validated later, when compiled. */
function sameAccess({ access = {}, relations = {} }: AnyServeOptions, upgrade: Upgrade) {
  const { before, after } = upgrade;
  const gone = [...before.keys()].find((name) => !after.has(name));
  const rules = Object.entries(access);
  for (const [name, rule] of rules) {
    const formerName = after.get(name)!.aliases.find((alias) => before.has(alias)) ?? gone;
    if (!before.has(name)) {
      if (formerName !== undefined) throw needed('access', `${name} may be the new name of ${formerName}`);
      continue;
    }
    const fields = new Set(pathsOf(after.get(name)!.shape, name));
    const lost = pathsOf(before.get(name)!.shape, name).find((path) => !fields.has(path));
    if (lost !== undefined) throw needed('access', `${lost} is renamed or dropped, and may have been hidden`);
    const mayUse =
      typeof rule!.read === 'function'
        ? relatedTo(name, after, relations)
        : typeof rule!.hide === 'function'
          ? [name]
          : [];
    const changed = mayUse.find((table) => hasChanged(table, upgrade));
    if (changed !== undefined)
      throw needed('access', `the rule of ${name} is a function, and may use what is new in ${changed}`);
  }
  return Object.fromEntries(rules.filter(([name]) => before.has(name)));
}

function hasChanged(name: string, { before, after }: Upgrade): boolean {
  return !before.has(name) || digestOfTable(before.get(name)!) !== digestOfTable(after.get(name)!);
}

/** The paths of all fields, also of nested ones. */
function pathsOf(shape: TableDefinition['shape'], path: string): readonly string[] {
  if ('fields' in shape)
    return shape.fields.flatMap(({ name, shape: inner }) => [`${path}.${name}`, ...pathsOf(inner, `${path}.${name}`)]);
  if ('branches' in shape) return shape.branches.flatMap((branch) => pathsOf(branch, path));
  if ('items' in shape) return shape.items.flatMap((item) => pathsOf(item, path));
  return 'item' in shape ? pathsOf(shape.item, path) : [];
}

/** A table, and all that a rule can reach from it by references and relations, in either direction. */
function relatedTo(table: string, tables: Definitions, relations: object): readonly string[] {
  const stated = new Map(Object.entries(relations as Record<string, Record<string, StatedRelation>>));
  const refersTo = (from: string, to: string): boolean =>
    tables
      .get(from)!
      .references.some(
        (one) => (one.to?.() as TableDefinition | undefined)?.primaryKey === tables.get(to)!.primaryKey,
      ) || Object.values(stated.get(from) ?? {}).some((relation) => relation.table === to);
  const found = new Set([table]);
  for (const name of found)
    for (const other of tables.keys()) if (refersTo(name, other) || refersTo(other, name)) found.add(other);
  return [...found];
}
