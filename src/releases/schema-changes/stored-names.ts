// A new release accounts for every stored name: it defines it, also by an alias, converts it, drops it or retires it.
// This file compares definitions only. name-search.ts finds out which of the names have data.
// See docs/design/schemas-and-releases.md#checks-at-opening.

import type { CurrentRowSchema, CurrentTableSchema } from '../../codecs/evolution/current-schema.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { isSameShape } from '../../codecs/evolution/schema-resolution.js';
import { schemaDigest } from '../../codecs/schema-history/digests.js';
import { identitiesNamed, isSpent } from '../../codecs/schema-history/drop-names.js';
import { allFieldNodes, type FieldNode } from '../../codecs/schema-history/field-node.js';
import { notesOf } from '../../codecs/schema-history/field-notes.js';
import { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import {
  hasName,
  type Identity,
  type Kind,
  type RootIdentity,
  type SchemaHistory,
} from '../../codecs/schema-history/schema-history.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { MemoirError } from '../../platform/errors.js';
import { fieldsOf } from './name-warnings.js';

/** A table, an event type or a field that a release does not account for. */
export interface UnaccountedName {
  readonly kind: Kind;
  /** The table or event type, and then the fields that lead to the name. */
  readonly identities: readonly Identity[];
  /** The current name of the table or event type. */
  readonly root: string;
  /** Such as `.address.zip`; empty for the table or event type itself. */
  readonly field: string;
  readonly problem: keyof typeof PROBLEMS;
}

/** A field that the release defines, but of which it may lose values. Only the stored rows can tell. */
export interface DefinedName extends UnaccountedName {
  /** An earlier definition that has the field, and the field in it. */
  readonly before: ResolvedDefinition;
  readonly node: FieldNode;
  readonly after: { readonly definition: ResolvedDefinition; readonly node: FieldNode };
}

export function isDefined(name: UnaccountedName): name is DefinedName {
  return 'after' in name;
}

const PROBLEMS = {
  omitted: 'is stored, but this release does not define it',
  unused: 'is stored, but this release does not define it, and the new `migrate` step does not convert it',
  returned: 'was retired, and this release would show its old data again',
  lost: 'was kept for a newer release, and the new `migrate` step loses its values',
  branch: 'is stored in a branch of a union that no longer defines it',
  cleared: 'is stored, but the new `migrate` step leaves it out of its result',
  plain: 'is stored inside a custom codec, but the new `migrate` step leaves it out of its result',
};

export interface NameContext {
  /** The history without the release. */
  readonly stored: SchemaHistory;
  /** What the release's upgrades read, such as `users` and `users.address.zip`. */
  readonly upgraded?: { readonly pending: readonly string[]; readonly done: readonly string[] };
  /** The ids of the tables that projections have written. They hold no data of their own. */
  readonly derived: readonly string[];
}

/** @param mapping from the preceding release to the new one */
export function unaccountedNames(mapping: SchemaMapping, context: NameContext): readonly UnaccountedName[] {
  const account = new Account(mapping, context);
  account.checkRoots('tables');
  account.checkRoots('events');
  return account.names;
}

class Account {
  readonly names: (UnaccountedName | DefinedName)[] = [];
  readonly #mapping: SchemaMapping;
  readonly #context: NameContext;
  /** The index of the preceding release in the history. After a rollback, that is not the last one. */
  readonly #previous: number;
  /** What the release retires, or converts by an upgrade. */
  readonly #listed: ReadonlySet<Identity>;
  readonly #upgraded: ReadonlySet<Identity>;
  readonly #before = new Map<RootIdentity, readonly ResolvedDefinition[]>();

  constructor(mapping: SchemaMapping, context: NameContext) {
    const { history, written, current } = mapping;
    const { stored, upgraded = { pending: [], done: [] } } = context;
    this.#mapping = mapping;
    this.#context = context;
    const digest = schemaDigest(written);
    this.#previous = written.record?.release ?? stored.releases.findIndex(({ schema }) => schema === digest);
    // An upgrade that has run has not converted what a later release went on to write.
    const newest = Math.max(...[...stored.tables, ...stored.events].map(({ last = -1 }) => last));
    const converted = identitiesNamed(history, upgraded.done).filter(({ last = -1 }) => last < newest);
    this.#upgraded = new Set([...identitiesNamed(history, upgraded.pending), ...converted]);
    this.#listed = new Set([...identitiesNamed(history, current.releases?.own.retired ?? []), ...this.#upgraded]);
  }

  checkRoots(kind: Kind): void {
    const mapping = this.#mapping;
    const { stored, derived } = this.#context;
    const all: readonly CurrentRowSchema[] = mapping.current[kind] ?? [];
    const defined = new Map(all.map((now) => [mapping.asDefined(now).identity, now]));
    for (const root of mapping.history[kind].filter((one) => isLive(one) && !isOfSystem(one))) {
      const now = defined.get(root);
      const name = { kind, identities: [root], root: root.name, field: '' };
      const wasDerived = kind === 'tables' && root.ids.some((id) => derived.includes(id));
      if (now === undefined) {
        if (!wasDerived && !this.#listed.has(root)) this.names.push({ ...name, problem: 'omitted' });
        continue;
      }
      const isDerived = (now as CurrentTableSchema).isDerived === true;
      const before = sameIn(stored[kind], root);
      if (!(isDerived && wasDerived) && returns(before, now.aliases, this.#previous))
        this.names.push({ ...name, problem: 'returned' });
      else if (!isDerived && before.length > 0) {
        this.#checkFields(now, mapping.asDefined(now).root, name, before);
        this.#checkPlainData(now, name);
      }
    }
  }

  /** Fields inside plain data have no identities, so their table or event type is searched in their place. */
  #checkPlainData(now: CurrentRowSchema, name: Place): void {
    const definition = this.#mapping.asDefined(now);
    const [before] = this.#definitionsBefore(name.kind, definition);
    if (now.addKeys === undefined || before === undefined || before.version === definition.version) return;
    const after = { definition, node: definition.root };
    if ([before, definition].some(({ root }) => allFieldNodes(root).some(({ isPlain }) => isPlain)))
      this.names.push({ ...name, problem: 'plain', before, node: before.root, after });
  }

  /** @param before the owner as the stored history has it: several identities if this release merges them */
  #checkFields(now: CurrentRowSchema, node: FieldNode, owner: Place, before: readonly Identity[]): void {
    // Plain data show all the fields that they have.
    if (node.isPlain) return;
    const reader = this.#mapping.asDefined(now);
    const root = reader.identity!;
    const defined = new Map(Array.from(node.fields.values(), (one) => [reader.identityAt(one), one]));
    // The fields of an owner that returns come back with it.
    const previous = Math.min(this.#previous, ...before.map(({ last = Infinity }) => last));
    const isMigrated = !this.#context.stored[owner.kind].some(
      (one) => one.version >= now.version && root.ids.includes(one.ids[0]!),
    );
    for (const field of (owner.identities.at(-1)!.fields ?? []).filter(isLive)) {
      const name = { ...owner, identities: [...owner.identities, field], field: `${owner.field}.${field.name}` };
      const old = sameIn(
        before.flatMap(({ fields = [] }) => fields),
        field,
      );
      const own = defined.get(field);
      if (own === undefined) {
        const problem = this.#problemOfUndefined(field, root);
        if (problem !== undefined) this.names.push({ ...name, problem });
        continue;
      }
      // A step can set the value of a field, so that the old one does not show.
      const isReplaced = isMigrated || old.every(({ version }) => isGivenToStep(field, version, root));
      const aliases = notesOf(now.row, now.name).get(own.path)?.aliases ?? [];
      if (!isReplaced && returns(old, aliases, previous)) this.names.push({ ...name, problem: 'returned' });
      else {
        this.#checkValues(name, { definition: reader, node: own });
        this.#checkFields(now, own, name, old);
      }
    }
  }

  /** A defined field can lose values if a row is valid without it. */
  #checkValues(name: Place, after: DefinedName['after']): void {
    const { definition, node: own } = after;
    const field = name.identities.at(-1)!;
    const { isInSomeBranches } = own;
    const isOptional = own.isOptional || definition.defaultAt(own) !== undefined;
    if (!isInSomeBranches && !isOptional) return;
    for (const before of this.#definitionsBefore(name.kind, definition)) {
      const node = nodeOf(before, field);
      if (node === undefined) continue;
      const hasNewStep = before.version < definition.version;
      const isChanged = hasNewStep || !isSameShape(before.row, definition.row);
      if (isInSomeBranches && isChanged && !this.#listed.has(field))
        this.names.push({ ...name, problem: 'branch', before, node, after });
      if (hasNewStep && !this.#upgraded.has(field))
        this.names.push({ ...name, problem: 'cleared', before, node, after });
    }
  }

  /** The newest stored definition, which a new step gets. After a rollback, also that of the preceding release. */
  #definitionsBefore(kind: Kind, { identity, version }: ResolvedDefinition): readonly ResolvedDefinition[] {
    const root = identity!;
    return this.#before.getOrInsertComputed(root, () => {
      const roots = sameIn(this.#context.stored[kind], root);
      const newest = roots.flatMap(({ versions }) => versions).toSorted((a, b) => b.version - a.version)[0];
      if (newest === undefined || newest.version > version) return [];
      const last = new ResolvedDefinition({ ...newest, identity: root, release: Infinity });
      const previous = this.#previousOf(root);
      const isOther = last.version === version && previous?.version === version && !isSameShape(previous.row, last.row);
      return isOther ? [last, previous] : [last];
    });
  }

  #problemOfUndefined(field: Identity, root: RootIdentity): UnaccountedName['problem'] | undefined {
    if (!isGivenToStep(field, field.version, root)) return this.#listed.has(field) ? undefined : 'omitted';
    const { stored } = this.#context;
    const isStepNew = root.versions.every((one) => one.version <= field.version || one.since >= stored.releases.length);
    if (!isStepNew) return undefined;
    // After a rollback, a step that was written for the older release still gets the fields of the newer one.
    if (!this.#isOfPrevious(field, root)) return 'lost';
    // `retired` does not keep a field that a step gets. The search finds out whether the step converts it.
    return this.#upgraded.has(field) ? undefined : 'unused';
  }

  #isOfPrevious(field: Identity, root: RootIdentity): boolean {
    const previous = this.#previousOf(root);
    return previous === undefined || previous.version !== field.version || defines(previous, field);
  }

  #previousOf(root: RootIdentity): ResolvedDefinition | undefined {
    const mapping = this.#mapping;
    const all = [...mapping.written.tables, ...(mapping.written.events ?? [])].map((one) => mapping.asWritten(one));
    return all.find(({ identity }) => identity === root);
  }
}

type Place = Omit<UnaccountedName, 'problem'>;

/** True if the release `previous` no longer defined a name, and no alias asks for its data. */
function returns(before: readonly Identity[], aliases: readonly string[], previous: number): boolean {
  const isRetired = ({ last = Infinity }: Identity): boolean => last < previous;
  const isWanted = (one: Identity): boolean => aliases.some((alias) => hasName(one, alias));
  return before.length > 0 && before.every((one) => isRetired(one) && !isWanted(one));
}

function isLive({ version, dropped }: Identity): boolean {
  return version > 0 && dropped === undefined;
}

function isOfSystem({ name, versions }: RootIdentity): boolean {
  return versions.some(({ primaryKey }) => primaryKey !== undefined && systemTable({ name, primaryKey }) !== undefined);
}

function sameIn<I extends Identity>(siblings: readonly I[], { ids }: Identity): readonly I[] {
  return siblings.filter((one) => one.ids.some((id) => ids.includes(id)));
}

/** True if the step after `version` gets a field as part of its row. Other values are carried past the step. */
function isGivenToStep(field: Identity, version: number, root: RootIdentity): boolean {
  const input = root.versions.find((one) => one.version === version);
  if (input === undefined || root.version <= version) return false;
  return defines(new ResolvedDefinition({ ...input, identity: root, release: Infinity }), field);
}

function defines(definition: ResolvedDefinition, field: Identity): boolean {
  return nodeOf(definition, field) !== undefined;
}

function nodeOf(definition: ResolvedDefinition, field: Identity): FieldNode | undefined {
  const own = allFieldNodes(definition.root).filter(({ definitions }) => definitions[0]!.isUnknown !== true);
  return own.find((node) => definition.identityAt(node) === field);
}

/** Throws one error for all the names, with the options that account for them. @throws `SchemaIncompatible` */
export function refuseNames(names: readonly UnaccountedName[], { current, history }: SchemaMapping): void {
  const [first] = names;
  if (first === undefined) return;
  const own = current.releases?.own;
  const { drop = [] } = own ?? current;
  const pathsOf = (problem: UnaccountedName['problem']): readonly string[] =>
    names.filter((one) => one.problem === problem).map(({ root, field }) => root + field);
  const dropping = (paths: readonly string[]): string => optionText('drop', drop === 'all' ? [] : drop, paths);
  // A bare machine has no releases, and so no `retired`.
  const retiring = (paths: readonly string[], sentence: (option: string) => string): readonly string[] =>
    own === undefined ? [] : [sentence(optionText('retired', own.retired ?? [], paths))];
  const omitted = pathsOf('omitted');
  const unused = pathsOf('unused');
  const lost = pathsOf('lost');
  const inBranches = pathsOf('branch');
  const returned = names.find(({ problem }) => problem === 'returned')?.identities.at(-1)!.name;
  const reasons = [
    ...new Set(names.map((one) => `the ${nounOf(one)} ${one.root}${one.field} ${PROBLEMS[one.problem]}`)),
  ];
  const sentences = [reasons.join('; ')];
  if (omitted.length > 0)
    sentences.push(
      'For a rename, give the former name in `aliases`',
      ...retiring(omitted, (option) => `To keep the data without defining them, pass ${option}`),
      `To delete them, pass ${dropping(omitted)}`,
    );
  if (unused.length > 0)
    sentences.push(
      'Let the step read such a field and leave it out of its result, or give the former name in `aliases`',
      ...retiring(unused, (option) => `To keep the data, deploy a release with ${option} before the one with the step`),
      `To delete them, pass ${dropping(unused)}`,
    );
  if (inBranches.length > 0)
    sentences.push(
      "For a rename in one branch, give the former name in the `aliases` of the branch's new field",
      ...retiring(inBranches, (option) => `To keep the values without showing them, pass ${option}`),
      'To convert or delete them, let a `migrate` step read the field and leave it out of its result',
    );
  if (pathsOf('cleared').length + pathsOf('plain').length > 0)
    sentences.push(
      'To keep the values of a field, return it from the step, for example with `...rest`',
      'To clear it on purpose, return it as `undefined`',
      'If its branch of a union no longer defines it, let the step read it by name',
    );
  if (returned !== undefined)
    sentences.push(
      `To get its data back, give a name as its own alias, such as ${optionText('aliases', [], [returned])}`,
      'To start without them, choose another name, or drop the name in a release before this one',
    );
  if (lost.length > 0)
    sentences.push(
      'To keep a field through a step, define it, and return it from the step',
      `If the step converts it, or it is not needed, pass ${dropping(lost)}`,
    );
  sentences.push(...adviceOnSpentNames(names, history));
  const fields = { ...fieldsOf(first.kind, first.root, first.field), reason: 'NameUnaccounted', reasons } as const;
  throw new MemoirError('SchemaIncompatible', sentences.join('. '), fields);
}

function adviceOnSpentNames(names: readonly UnaccountedName[], history: SchemaMapping['history']): string[] {
  return [...new Set(names.map(({ root, field }) => root + field))]
    .filter((path) => isSpent(history, path))
    .map(
      (path) => `${path} was dropped before, so \`drop\` deletes its newer data only after a release has retired it`,
    );
}

/** An option as it can be pasted into a program. */
export function optionText(option: string, given: readonly string[], added: readonly string[]): string {
  return `${option}: ${JSON.stringify([...new Set([...given, ...added])])}`;
}

function nounOf({ kind, field }: UnaccountedName): string {
  if (field !== '') return 'field';
  return kind === 'tables' ? 'table' : 'event type';
}
