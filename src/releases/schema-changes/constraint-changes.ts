import type { CheckedIndexSpec, IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { definedPart } from '../../codecs/schema-history/digests.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import type { Constraint } from '../../codecs/schema/writer-note.js';
import { compareKeys } from '../../codecs/keys/key.js';
import type { TableReference } from '../../constraints/references/references.js';
import { changeOf, type ReleaseChange } from './release-changes.js';

interface ConstrainedTables {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly derivedTables: ReadonlySet<string>;
  readonly references: { readonly all: readonly TableReference[] };
}

const ADDED = 'the older release does not check it, and this one refuses to open a log with rows that violate it';
const ENFORCED =
  'running processes of the older release check it until one of them starts again. After that, they can write rows ' +
  'that violate it, and this release refuses to open a log with such rows';
const REMOVED = 'this release does not check it, and the older one refuses to open a log with rows that violate it';
const UNKNOWN = changeOf(
  'may add or remove unique indexes and references',
  'limited',
  'the log does not say which ones the older release has: open it once with that release on memoir 0.5 or later',
);

/** The unique indexes and references of a program's own tables, in an order that does not depend on the program's. */
export function constraintsOf({ definitions, derivedTables, references }: ConstrainedTables): Constraint[] {
  const all: Constraint[] = [];
  for (const [table, { indexes }] of definitions)
    for (const index of indexes)
      if (index.unique) all.push({ table, name: index.name, fields: index.named, rule: ruleOf(index) });
  for (const { table, name, fields, target, existing } of references.all)
    all.push({ table, name, fields, target, ...(existing === 'report' && { isLenient: true }) });
  return all
    .filter(({ table }) => !derivedTables.has(table))
    .sort((a, b) => compareKeys([a.table, a.name], [b.table, b.name]));
}

/** Describes an index's uniqueness rule. Uses its name in place of its functions, whose source varies by bundler. */
function ruleOf({ name, kind, lower, skipsNull, partial }: IndexDefinition): string {
  const parts = [
    kind,
    lower && 'lower',
    skipsNull && 'skipsNull',
    partial && 'where',
    (partial || kind === 'by') && name,
  ];
  return parts.filter(Boolean).join(' ');
}

/** Reads the result of `ruleOf`. Undefined for a reference, and for an index with a function. */
export function plainRuleOf({
  rule = '',
}: Constraint): Pick<CheckedIndexSpec, 'kind' | 'lower' | 'sparse'> | undefined {
  const [first, ...options] = rule.split(' ');
  const kind = (['on', 'each', 'keys', 'entries'] as const).find((one) => one === first);
  if (kind === undefined || options.includes('where')) return undefined;
  return { kind, lower: options.includes('lower'), sparse: options.includes('skipsNull') ? 'null' : true };
}

/**
 * The unique indexes and references that one of two releases has, and the other one can violate.
 *
 * @param constraints those of the newer release
 */
export function constraintChanges(mapping: SchemaMapping, constraints: readonly Constraint[]): ReleaseChange[] {
  const { written, current } = mapping;
  if (written.writer === undefined) return [UNKNOWN];
  const older: Side = {
    constraints: written.writer.constraints,
    tables: new Map(written.tables.map((one) => [one.name, mapping.asWritten({ ...one, row: definedPart(one.row) })])),
  };
  const newer: Side = { constraints, tables: new Map(current.tables.map((one) => [one.name, mapping.asDefined(one)])) };
  return [
    ...violable(newer, older).map((one) => addition(one, newer, older)),
    ...violable(older, newer).map((one) => changeOf(`removes ${describe(one)}`, 'limited', REMOVED)),
  ];
}

/** One of the two releases. The tables of both are resolved in the same history. */
interface Side {
  readonly constraints: readonly Constraint[];
  readonly tables: ReadonlyMap<string, ResolvedDefinition>;
}

/** A running older release enforces a unique index if it can compute the keys: see required-indexes.ts. */
function addition(constraint: Constraint, newer: Side, older: Side): ReleaseChange {
  const change = changeOf(`adds ${describe(constraint)}`, 'limited', ADDED);
  if (constraint.target !== undefined) return change;
  const own = newer.tables.get(constraint.table)!;
  const written = [...older.tables.values()].find(({ identity }) => identity === own.identity)!;
  const isKnown = (field: string): boolean => {
    const node = fieldWithId(written, fieldId(own, field)!);
    // The older release does not know the default that the newer one reads in place of a missing value.
    return (
      node !== undefined && !(node.isOptional && written.defaultAt(node) !== undefined && !written.omitsOnPurpose(node))
    );
  };
  const isEnforced = plainRuleOf(constraint) !== undefined && constraint.fields.every(isKnown);
  return isEnforced ? { ...change, note: ENFORCED } : { ...change, overlapping: 'unsafe' };
}

export function fieldWithId(table: ResolvedDefinition, id: string): FieldNode | undefined {
  return [...table.root.fields.values()].find((node) => table.idsAt(node).includes(id));
}

function violable(owner: Side, other: Side): Constraint[] {
  const checked = new Set(other.constraints.map((one) => meaningOf(one, other)));
  return owner.constraints.filter(
    (one) => one.isLenient !== true && !checked.has(meaningOf(one, owner)) && canViolate(other, one, owner),
  );
}

/** Equal for constraints that allow the same rows, whatever they and their tables and fields are called. */
function meaningOf({ table, fields, rule, target }: Constraint, { tables }: Side): string {
  const resolved = tables.get(table);
  const ids = fields.map((field) => (resolved && fieldId(resolved, field)) ?? field);
  const targetId = target === undefined ? undefined : tables.get(target)?.identity?.ids[0];
  return JSON.stringify([resolved?.identity?.ids[0], target === undefined ? ids.toSorted() : ids, rule, targetId]);
}

function fieldId(table: ResolvedDefinition, field: string): string | undefined {
  const node = table.root.fields.get(field);
  return node && table.idsAt(node)[0];
}

function canViolate(writer: Side, { table, fields, target }: Constraint, owner: Side): boolean {
  const counterpartOf = (name: string): ResolvedDefinition | undefined =>
    [...writer.tables.values()].find(({ identity }) => identity === owner.tables.get(name)?.identity);
  if (target !== undefined && counterpartOf(target) !== undefined) return true;
  const own = owner.tables.get(table);
  const written = counterpartOf(table);
  if (own === undefined || written === undefined) return false;
  const writtenIds = Array.from(written.root.fields.keys(), (field) => fieldId(written, field));
  const isFilled = (field: string): boolean =>
    writtenIds.includes(fieldId(own, field)) || own.defaultAt(own.root.fields.get(field)!) !== undefined;
  return target === undefined && fields.length > 0 ? fields.some(isFilled) : fields.every(isFilled);
}

function describe({ table, name, target }: Constraint): string {
  return `the ${target === undefined ? 'unique index' : 'reference'} ${table}.${name}`;
}
