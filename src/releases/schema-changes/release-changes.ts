import type { CurrentRowSchema, CurrentTableSchema } from '../../codecs/evolution/current-schema.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { definedPart } from '../../codecs/schema-history/digests.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import type { Identity, Kind } from '../../codecs/schema-history/schema-history.js';
import type { RowSchema } from '../../codecs/schema/store-schema.js';
import { EVENTS_TABLE, systemTable } from '../../codecs/schema/table-roles.js';
import { dereference } from '../../codecs/shapes/named-shapes.js';
import { isNarrowed, isOptional, typeOf } from './member-types.js';

/**
 * How a change affects the previous release of your application. `safe`: that release works and loses no data.
 * `limited`: it works with the restriction that the change's `note` describes. `unsafe`: it cannot use the log, or
 * finds data missing.
 */
export type Safety = 'safe' | 'limited' | 'unsafe';

/** One difference between a new release of your application and the previous release, as `planRelease` reports it. */
export interface ReleaseChange {
  /** The change in words, such as `renames the field users.tel to phone`. */
  readonly description: string;
  /** How safe it is to roll back to the previous release after this change. */
  readonly goingBack: Safety;
  /** How safe it is to run the previous release at the same time, on a shared log or as a read-only store. */
  readonly overlapping: Safety;
  /** The restriction or consequence of the change, in words. */
  readonly note?: string;
}

interface BranchField {
  readonly node: FieldNode;
  readonly optional: boolean;
  /** The field's only possible value, which distinguishes the branch from others. */
  readonly tag: string | undefined;
}

export function changeOf(description: string, safety: Safety = 'safe', note?: string): ReleaseChange {
  return { description, goingBack: safety, overlapping: safety, ...(note !== undefined && { note }) };
}

const DROP_NOTE = 'its values are gone for good: the older release finds it empty, and stops if it is running';
const NEEDED_NOTE = 'the older release needs it, and is refused once a row lacks it';
const VALUE_NOTE = 'the older release is refused once it meets a value that it does not allow';
const FRACTION_NOTE = 'the older release reads all values, but if it writes a fraction, this one is refused';
const MERGE_NOTE = 'the older release defines both, and is refused';

/**
 * What the current definitions change, compared with the stored ones.
 *
 * @param since the first release of the history that the log does not have yet
 */
export function releaseChanges(mapping: SchemaMapping, since: number): readonly ReleaseChange[] {
  const { written, current } = mapping;
  const hasStreams = ({ tables }: typeof written): boolean =>
    tables.some((one) => systemTable(one)?.name === EVENTS_TABLE);
  const streams = changeOf('keeps streams as state', 'unsafe', 'a release without `streamsAsState` is refused');
  const comparison = new Comparison(mapping, since);
  comparison.compare('tables', 'table');
  comparison.compare('events', 'event type');
  if (hasStreams(current) && !hasStreams(written)) comparison.changes.push(streams);
  return comparison.changes;
}

class Comparison {
  readonly changes: ReleaseChange[] = [];
  readonly #mapping: SchemaMapping;
  readonly #since: number;

  constructor(mapping: SchemaMapping, since: number) {
    this.#mapping = mapping;
    this.#since = since;
  }

  compare(kind: Kind, noun: string): void {
    const mapping = this.#mapping;
    const isOwn = (one: RowSchema): boolean =>
      kind === 'events' || !(systemTable(one as CurrentTableSchema) ?? (one as CurrentTableSchema).isDerived);
    const successorOf = ({ name }: RowSchema) => (kind === 'tables' ? mapping.tableOf(name) : mapping.eventOf(name));
    const stored: readonly RowSchema[] = mapping.written[kind] ?? [];
    for (const now of (mapping.current[kind] ?? []).filter(isOwn)) {
      const olds = stored.filter((old) => successorOf(old) === now);
      const [old] = olds;
      if (old === undefined && kind === 'tables') this.#add(`adds the table ${now.name}`);
      else if (old === undefined)
        this.#add(`adds the event type ${now.name}`, 'limited', 'the older release does not decide on streams with it');
      else if (olds.length > 1) this.#add(`merges ${namesOf(olds)} into the ${noun} ${now.name}`, 'unsafe', MERGE_NOTE);
      else this.#definition(old, now, noun);
    }
    const gone = stored.filter((old) => isOwn(old) && successorOf(old) === undefined);
    for (const { name } of gone) {
      if (mapping.isDropped(kind, name)) this.#add(`drops the ${noun} ${name}`, 'unsafe', DROP_NOTE);
      else this.#add(`removes the ${noun} ${name}`, 'safe', 'its data are kept');
    }
    const listed = new Set(gone.map(({ name }) => mapping.identityOf(kind, name)));
    this.#otherDrops(mapping.history[kind], listed, `the ${noun} `);
  }

  #definition(old: RowSchema, now: CurrentRowSchema, noun: string): void {
    if (old.name !== now.name) this.#add(`renames the ${noun} ${old.name} to ${now.name}`);
    if (old.version > now.version) return;
    const writer = this.#mapping.asWritten({ ...old, row: definedPart(old.row) });
    const reader = this.#mapping.asDefined(now);
    const sides = { name: now.name, writer, reader };
    if (old.version === now.version) return this.#fields(sides, writer.root, reader.root);
    const note = 'the older release is refused once this one has written a batch or a snapshot';
    this.#add(`migrates the ${noun} ${now.name} from version ${old.version} to ${now.version}`, 'unsafe', note);
  }

  #fields(sides: Sides, outer: FieldNode, own: FieldNode): void {
    const { name, writer, reader } = sides;
    const left = new Set(outer.fields.values());
    for (const now of own.fields.values()) {
      const olds = [...left].filter((old) => reader.idsAt(now).includes(writer.idAt(old)));
      for (const old of olds) left.delete(old);
      if (olds.length === 0) this.#add(`adds the field ${name}${now.path}`);
      else if (olds.length === 1) this.#field(sides, olds[0]!, now);
      else this.#add(`merges ${namesOf(olds)} into the field ${name}${now.path}`, 'unsafe', MERGE_NOTE);
    }
    for (const old of left) {
      const field = `the field ${name}${old.path}`;
      if (writer.identityAt(old)?.dropped !== undefined) this.#add(`drops ${field}`, 'unsafe', DROP_NOTE);
      else if (isRequired(old, writer)) this.#add(`removes ${field}`, 'limited', NEEDED_NOTE);
      else this.#add(`removes ${field}`, 'safe', 'its values are kept');
    }
    for (const old of lostInBranches(writer, outer, reader, own))
      if (!left.has(old) && isRequired(old, writer))
        this.#add(`no longer requires the field ${name}${old.path} in a branch of its union`, 'limited', NEEDED_NOTE);
    const listed = new Set(Array.from(left, (old) => writer.identityAt(old)));
    this.#otherDrops(reader.identityAt(own)?.fields ?? [], listed, `the field ${name}${own.path}.`);
  }

  #field(sides: Sides, old: FieldNode, now: FieldNode): void {
    const field = `the field ${sides.name}${now.path}`;
    if (old.name !== now.name) this.#add(`renames the field ${sides.name}${old.path} to ${now.name}`);
    const isTypeTag = sides.writer.typeTagAt(old) !== undefined && sides.reader.typeTagAt(now) !== undefined;
    const note = isNarrowed(old, now) ? FRACTION_NOTE : VALUE_NOTE;
    if (typeOf(old) !== typeOf(now) && !isTypeTag)
      this.#add(`changes ${field} from ${typeOf(old)} to ${typeOf(now)}`, 'limited', note);
    for (const { path, alias } of sides.reader.plainNotesAt(now).filter(({ since }) => since >= this.#since))
      this.#add(alias === undefined ? `adds ${field}.${path}` : `renames ${alias} to ${field}.${path}`);
    if (isRequired(old, sides.writer) && isOptional(now))
      this.#add(`makes ${field} optional`, 'limited', 'the older release is refused once a row lacks it');
    if (isOptional(old) && !isOptional(now)) this.#add(`makes ${field} required`);
    this.#fields(sides, old, now);
  }

  /** Lists newly dropped names that the previous release did not define either. */
  #otherDrops(siblings: readonly Identity[], listed: ReadonlySet<Identity | undefined>, prefix: string): void {
    const dropped = siblings.filter((one) => (one.dropped ?? -1) >= this.#since && one.version > 0 && !listed.has(one));
    for (const { name } of dropped) this.#add(`drops ${prefix}${name}`, 'safe', 'its values are gone for good');
  }

  #add(...change: Parameters<typeof changeOf>): void {
    this.changes.push(changeOf(...change));
  }
}

interface Sides {
  readonly name: string;
  readonly writer: ResolvedDefinition;
  readonly reader: ResolvedDefinition;
}

function namesOf(all: readonly { readonly name: string }[]): string {
  return all.map(({ name }) => name).join(' and ');
}

function isRequired(node: FieldNode, definition: ResolvedDefinition): boolean {
  return !isOptional(node) && definition.defaultAt(node) === undefined;
}

/** The fields that a branch of a union has required, and that the same branch now lacks or has as optional. */
function lostInBranches(
  writer: ResolvedDefinition,
  before: FieldNode,
  reader: ResolvedDefinition,
  after: FieldNode,
): ReadonlySet<FieldNode> {
  const olds = branchesOf(before);
  const lost = branchesOf(after).flatMap((branch) => {
    const successorOf = (old: BranchField): BranchField | undefined =>
      branch.find(({ node }) => reader.idsAt(node).includes(writer.idAt(old.node)));
    const hasSameTag = (old: BranchField): boolean =>
      old.tag === undefined || (successorOf(old)?.tag ?? old.tag) === old.tag;
    const lacking = olds
      .filter((fields) => fields.every(hasSameTag))
      .map((fields) => fields.filter((old) => !old.optional && successorOf(old)?.optional !== false));
    // Without a discriminator, any older branch may match, so use the one that loses the fewest fields.
    return lacking.sort((a, b) => a.length - b.length)[0] ?? [];
  });
  const isUnion = olds.length > 1 || after.namesByObject.length > 1;
  return new Set(isUnion ? lost.map(({ node }) => node) : []);
}

function branchesOf({ namesByObject, fields }: FieldNode): readonly (readonly BranchField[])[] {
  return namesByObject.map((names, i) =>
    names.map((name) => {
      const node = fields.get(name)!;
      const earlier = namesByObject.slice(0, i).filter((others) => others.includes(name));
      const { shape, optional } = node.definitions[earlier.length]!;
      const type = dereference(shape, node.names);
      const tag = type.kind === 'enum' && type.values.length === 1 ? JSON.stringify(type.values) : undefined;
      return { node, optional, tag };
    }),
  );
}
