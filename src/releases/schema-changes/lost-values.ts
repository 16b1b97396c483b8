// Finds the stored values that a release loses although it defines their field: a new step leaves them out of its
// result, or their branch of a union no longer has the field.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { CurrentRowSchema } from '../../codecs/evolution/current-schema.js';
import { fromIds, type ConvertedRow } from '../../codecs/evolution/from-ids.js';
import type { EventOrigin, MigrationStep } from '../../codecs/evolution/migration-steps.js';
import { rowConverter } from '../../codecs/evolution/row-converter.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { toIds } from '../../codecs/evolution/to-ids.js';
import { isOmitted, moveValues, objectAt, unknownValuesOf } from '../../codecs/evolution/unknown-values.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { numberedId } from '../../codecs/schema-history/schema-history.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { cloneData, getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { plainFromJson } from '../../codecs/values/plain-json.js';
import { forgottenKeys } from './forgotten-keys.js';
import { fieldAt, isInBranchOf, isTag, objectsIn, withNamesOf, type RowObject } from './row-objects.js';
import { hideNames } from './step-probe.js';
import type { DefinedName } from './stored-names.js';

const UNUSED = numberedId('a', 1);

/** A new step, with the argument that it gets for one row. */
interface StepCall {
  readonly input: Row;
  readonly run: (row: Row) => unknown;
}

/** A field in one object of a step's argument. `index` is that of the object in `objectsIn`. */
interface Place {
  readonly name: DefinedName;
  readonly owner: RowObject;
  readonly index: number;
}

export class LostValues {
  readonly #lost = new Set<DefinedName>();
  /** For a field that a step moves out of a branch: the branches that lose a value, and those where it is read. */
  readonly #leftOut = new Map<DefinedName, Set<string>>();
  readonly #read = new Map<DefinedName, Set<string>>();
  /** For a table or an event type: the fields inside its plain data that lose a value. */
  readonly #forgotten = new Map<DefinedName, Set<string>>();

  /** The fields of which the rows so far lose a value. If a branch no longer defines one, one read is enough for it. */
  fieldsOf(name: DefinedName): readonly string[] {
    const isUnread = [...(this.#leftOut.get(name) ?? [])].some((one) => !this.#isRead(name, one));
    return this.#lost.has(name) || isUnread ? [name.field] : [...(this.#forgotten.get(name) ?? [])];
  }

  /** @param names fields of the table or event type that `writer` has stored */
  visitOf(mapping: SchemaMapping, writer: ResolvedDefinition, names: readonly DefinedName[]) {
    const { kind, root, before, after } = names[0]!;
    const all: readonly CurrentRowSchema[] = mapping.current[kind] ?? [];
    const now = all.find((one) => one.name === root)!;
    if (writer.version > now.version) return undefined;
    const calls = new Map<number, StepCall>();
    const upcasts = now.upcasts.map((step, i): MigrationStep => (row, origin) => {
      const run = (one: Row) => (step.length === 1 ? step(one) : step(one, origin));
      // Trial runs with other names come first, so the call that counts is the last one.
      if (i + 1 >= before.version) calls.set(i, { input: copyOf(row), run });
      return run(row);
    });
    const convert = rowConverter(mapping, writer, { ...now, upcasts });
    const cleared = names.filter(({ problem }) => problem === 'cleared');
    const plain = names.find(({ problem }) => problem === 'plain');
    const inBranches = Map.groupBy(
      names.filter(({ problem }) => problem === 'branch'),
      (name) => name.before,
    );
    const withIds = toIds(after.definition);
    const readers = new Map(Array.from(inBranches.keys(), (one) => [one, fromIds(one, { isLenient: true })]));
    return (stored: Row, origin?: EventOrigin): void => {
      calls.clear();
      const converted = attempt(() => convert(stored, unknownValuesOf(stored), origin));
      // Other checks report a row that cannot be converted.
      if (converted === undefined) return;
      if (cleared.length > 0) for (const call of calls.values()) this.#checkStep(call, cleared);
      if (plain !== undefined) this.#checkPlainData([...calls.values()], now.addKeys!(converted.row), plain);
      if (converted.unknown.length === 0) return;
      for (const [definition, group] of inBranches) {
        const [first] = calls.values();
        const shown = first?.input ?? readers.get(definition)!(withIds(converted.row, converted.unknown)).row;
        const objects = objectsIn(shown, definition);
        for (const name of group) if (isHidden(name, converted, objects)) this.#lost.add(name);
      }
    };
  }

  #checkStep(call: StepCall, names: readonly DefinedName[]): void {
    const { before } = names[0]!;
    const places = objectsIn(call.input, before)
      .flatMap((owner, index) => names.map((name) => ({ name, owner, index })))
      .filter(({ name, owner }) => owner.node.field(name.node.name) === name.node && !this.#lost.has(name));
    if (places.length === 0) return;
    const result = attempt(() => call.run(copyOf(call.input)));
    const change = { before: withNamesOf(before, call.input), after: withNamesOf(before, result), isStep: true };
    const values = places.filter(hasValue).map((place) => ({ path: place.owner.path, id: '', value: place }));
    const unused: Place[] = [];
    for (const { path, value } of moveValues(values, { ...change, mayLose: true })) {
      const place = value as Place;
      const object = objectAt(change.after, path)!;
      if (!isLeftOut(place, object)) continue;
      if (!isInBranchOf(place.name.after, object)) unused.push(place);
      else if (countOf(place, change.after) < countOf(place, change.before)) this.#lost.add(place.name);
    }
    const unread = places.filter(
      ({ name, owner }) => name.after.node.isInSomeBranches && !this.#isRead(name, owner.branch),
    );
    if (unread.length > 0) this.#runHidden(call, unread);
    for (const [name, ofName] of Map.groupBy(unused, (place) => place.name))
      for (const [branch, group] of Map.groupBy(ofName, ({ owner }) => owner.branch)) {
        if (this.#isRead(name, branch) || keepsOtherFields(call, group)) continue;
        // The result changes if the step uses the values through a copy of its argument, or moves their objects.
        if (equalPlain(change.after, withNamesOf(before, this.#runHidden(call, group))))
          this.#leftOut.getOrInsertComputed(name, () => new Set()).add(branch);
      }
  }

  #checkPlainData(calls: readonly StepCall[], shown: Row, name: DefinedName): void {
    const [first] = calls;
    if (first === undefined) return;
    const run = (input: Row) => attempt(() => calls.reduce((row, call) => call.run(row) as Row, input));
    for (const field of forgottenKeys({ input: () => copyOf(first.input), run, shown }, name))
      this.#forgotten.getOrInsertComputed(name, () => new Set()).add(field);
  }

  /** Runs a step with fields hidden, and notes those that it reads. */
  #runHidden({ input, run }: StepCall, places: readonly Place[]): unknown {
    const { before } = places[0]!.name;
    const row = copyOf(input);
    const objects = objectsIn(row, before);
    const note = ({ name, owner }: Place): void =>
      void this.#read.getOrInsertComputed(name, () => new Set()).add(owner.branch);
    for (const place of places)
      hideNames(objects[place.index]!.object, place.name.identities.at(-1)!, () => note(place));
    return attempt(() => run(row));
  }

  #isRead(name: DefinedName, branch: string): boolean {
    return this.#read.get(name)?.has(branch) === true;
  }
}

/** A step that passes on a field that it cannot know has removed the missing one by name, perhaps from a copy. */
function keepsOtherFields({ input, run }: StepCall, places: readonly Place[]): boolean {
  const { before } = places[0]!.name;
  const row = copyOf(input);
  const objects = objectsIn(row, before);
  for (const { index } of places) objects[index]!.object[UNUSED] = true;
  const result = attempt(() => run(row));
  return objectsIn(result, before).some(({ object }) => Object.hasOwn(object, UNUSED));
}

/** Counts the objects that have the field with this value. A step that moves such an object loses no value. */
function countOf({ name: { node, before }, owner }: Place, row: unknown): number {
  const value = withNamesOf(before, owner.values.get(node), node);
  return objectsIn(row, before).filter(({ object }) => equalPlain(getOwn(object, node.name), value)).length;
}

/** False also for a value that the field's default replaces with an equal one. */
function hasValue({ name: { node, after }, owner }: Place): boolean {
  const value = owner.values.get(node);
  const fallback = after.definition.defaultAt(after.node)?.value;
  return value !== undefined && (fallback === undefined || !equalPlain(value, plainFromJson(JSON.parse(fallback))));
}

/** A step that returns another branch, such as `none` for a `some`, gives up the required fields on purpose. */
function isLeftOut({ name: { node }, owner }: Place, result: Row): boolean {
  if (Object.hasOwn(result, node.name)) return false;
  return (
    node.isOptional || [...owner.values].every(([one, value]) => !isTag(one) || getOwn(result, one.name) === value)
  );
}

/** True if the converted row keeps a value of the field without showing it, and `shown` has that value. */
function isHidden(name: DefinedName, { row, unknown }: ConvertedRow, shown: readonly RowObject[]): boolean {
  const { definition, node: field } = name.after;
  const { ids } = name.identities.at(-1)!;
  const copies = [...field.parent!.fields.values()].filter((one) => definition.copiedIdsAt(one).includes(ids[0]!));
  const inner = (node: FieldNode, step: string | number): FieldNode =>
    (typeof step === 'string' ? fieldAt(definition, node, step) : undefined) ?? node;
  return unknown.some(({ path, id, value }) => {
    if (!ids.includes(id) || isOmitted(value) || path.reduce(inner, definition.root).field(field.name) !== field)
      return false;
    // An alias of a name that is still defined copies the value.
    if (copies.some((copy) => getOwn(objectAt(row, path) ?? {}, copy.name) !== undefined)) return false;
    return shown.some(({ values }) => values.has(name.node) && isSame(values.get(name.node), value));
  });
}

/** A kept object has ids for names, so only other values are compared. */
function isSame(shown: unknown, kept: unknown): boolean {
  return typeof kept === 'object' || equalPlain(shown, kept);
}

/** Unlike `cloneData`, keeps the former names of fields, which are not enumerable. */
function copyOf<A>(value: A): A {
  if (Array.isArray(value)) return value.map(copyOf) as A;
  if (!isPlainObject(value)) return cloneData(value);
  const copy = {};
  for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(value)))
    Object.defineProperty(copy, name, {
      value: copyOf(property.value),
      enumerable: property.enumerable === true,
      writable: true,
      configurable: true,
    });
  return copy as A;
}

function attempt<A>(run: () => A): A | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
