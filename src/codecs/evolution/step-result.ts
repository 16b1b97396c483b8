// The result of a migration step has the fields of the release that added the step. A history keeps only the last
// definition of each version, which may have renamed or removed some of them. So the fields of a result are found by
// their identities, and the definitions only tell which of its objects are records and which are maps.

import { allFieldNodes, type FieldNode } from '../schema-history/field-node.js';
import { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import { nameOfId, type Identity } from '../schema-history/schema-history.js';
import { dereference } from '../shapes/named-shapes.js';
import type { Shape } from '../shapes/shape.js';
import { matchesShape } from '../shapes/union-branch.js';
import { getOwn, isPlainObject, setOwn } from '../values/plain-data.js';
import { valueOf } from './from-ids.js';
import { toIds, toIdsBy, type ToIds } from './to-ids.js';
import { OMITTED } from './unknown-values.js';

/** The type that one definition has for a part of the result. */
interface Place {
  readonly definition: ResolvedDefinition;
  readonly shape: Shape;
  readonly node: FieldNode;
}

/** For each object's identity, the ids that differ from their names. */
type IdsByOwner = ReadonlyMap<Identity | undefined, ReadonlyMap<string, string>>;

/**
 * Like `toIds`, for the result of a step.
 *
 * @param result the last definition of the version, with the ids and the release of the step
 * @param reader the running definition, if it has that version
 */
export function resultToIds(result: ResolvedDefinition, reader?: ResolvedDefinition): ToIds {
  const { identity, version, release } = result;
  if (identity === undefined || identity.definitions.every(([, first]) => first <= release)) return toIds(result);
  const recorded = [version, version - 1]
    .flatMap((wanted) => identity.versions.filter((one) => one.version === wanted))
    .map((found) => new ResolvedDefinition({ ...found, identity, release: Infinity }));
  const definitions = reader === undefined ? recorded : [reader, ...recorded];
  const converter = new ResultConverter(result, definitions);
  const places = definitions.map((definition) => ({ definition, shape: definition.row, node: definition.root }));
  return toIdsBy(converter.isTrivial ? undefined : (copy) => converter.visit(copy, places));
}

class ResultConverter {
  readonly #ids: IdsByOwner;
  /** The fields that any of the definitions has. */
  readonly #defined = new Set<Identity | undefined>();
  /** The fields whose default the step's release knew, except for those that are known to be required. */
  readonly #omittable: ReadonlySet<Identity | undefined>;

  constructor(result: ResolvedDefinition, definitions: readonly ResolvedDefinition[]) {
    const optional = new Set<Identity | undefined>();
    for (const definition of definitions) {
      for (const node of allFieldNodes(definition.root)) {
        this.#defined.add(definition.identityAt(node));
        if (node.definitions.some((one) => one.optional)) optional.add(definition.identityAt(node));
      }
    }
    const hasDefault = ({ defaults = [] }: Identity): boolean =>
      defaults.some(({ version, since }) => version === result.version && since <= result.release);
    const withDefault = fieldsBelow(result.identity!).filter(hasDefault);
    this.#omittable = new Set(withDefault.filter((field) => optional.has(field) || !this.#defined.has(field)));
    this.#ids = idsByOwner(result);
  }

  get isTrivial(): boolean {
    return this.#ids.size === 0 && this.#omittable.size === 0;
  }

  /** Changes a value in place. */
  visit(value: unknown, given: readonly Place[]): void {
    if (typeof value !== 'object' || value === null) return;
    const places = given.flatMap((place) => branchesFor(value, place));
    if (Array.isArray(value)) {
      for (const [i, item] of value.entries()) this.visit(item, itemsAt(places, i));
    } else if (isPlainObject(value)) {
      const first = places.find(({ shape }) => ['record', 'map', 'plain'].includes(shape.kind));
      if (first?.shape.kind === 'map') for (const item of Object.values(value)) this.visit(item, itemsAt(places));
      if (first?.shape.kind === 'record')
        this.#visitFields(value, first.definition.identityAt(first.node.ownerOf(first.shape)), places);
    }
  }

  #visitFields(object: Record<string, unknown>, owner: Identity | undefined, records: readonly Place[]): void {
    const fields = new Map<Identity | undefined, Place[]>();
    for (const place of records.flatMap(fieldsAt))
      fields.getOrInsertComputed(place.definition.identityAt(place.node), () => []).push(place);
    for (const [name, id] of this.#ids.get(owner) ?? []) {
      const value = getOwn(object, name);
      Reflect.deleteProperty(object, name);
      if (value !== undefined) setOwn(object, id, value);
    }
    for (const field of owner?.fields ?? []) {
      const value = valueOf(object, field.ids);
      const isOfOtherBranch = !fields.has(field) && this.#defined.has(field);
      if (value !== undefined) this.visit(value, fields.get(field) ?? []);
      else if (this.#omittable.has(field) && !isOfOtherBranch) setOwn(object, field.ids.at(-1)!, OMITTED);
    }
  }
}

function fieldsBelow({ fields = [] }: Identity): readonly Identity[] {
  return fields.flatMap((field) => [field, ...fieldsBelow(field)]);
}

function idsByOwner({ ids, identity }: ResolvedDefinition): IdsByOwner {
  const byOwner = new Map<Identity | undefined, Map<string, string>>();
  const collect = (owner: Identity, path: string): void => {
    for (const field of owner.fields ?? []) {
      for (const id of field.ids) {
        const name = nameOfId(id);
        if (id !== (ids[`${path}.${name}`] ?? name)) continue;
        if (id !== name) byOwner.getOrInsertComputed(owner, () => new Map()).set(name, id);
        collect(field, `${path}.${name}`);
      }
    }
  };
  collect(identity!, '');
  return byOwner;
}

/** Resolves names and unions. If no branch matches, since its fields have changed, the discriminators decide. */
function branchesFor(value: object, place: Place): readonly Place[] {
  const { names } = place.node;
  const shape = dereference(place.shape, names);
  if (shape.kind !== 'union') return [{ ...place, shape }];
  const matching = shape.branches.find((branch) => matchesShape(branch, value, names));
  if (matching !== undefined) return branchesFor(value, { ...place, shape: matching });
  const fitsTag = ({ definition, shape: type, node }: Place): boolean => {
    const tag = isPlainObject(value) ? valueOf(value, definition.idsAt(node)) : undefined;
    return tag === undefined || dereference(type, names).kind !== 'enum' || matchesShape(type, tag, names);
  };
  const all = shape.branches.flatMap((branch) => branchesFor(value, { ...place, shape: branch }));
  return all.filter((branch) => fieldsAt(branch).every(fitsTag));
}

function fieldsAt({ definition, shape, node }: Place): readonly Place[] {
  if (shape.kind !== 'record') return [];
  const { fields } = node.ownerOf(shape);
  return shape.fields.map((field) => ({ definition, shape: field.shape, node: fields.get(field.name)! }));
}

/** @param index of an item of a list or a tuple; undefined for the values of a map */
function itemsAt(places: readonly Place[], index?: number): readonly Place[] {
  return places.flatMap((place) => {
    const { shape } = place;
    if (shape.kind === (index === undefined ? 'map' : 'list')) return { ...place, shape: shape.item };
    const item = shape.kind === 'tuple' && index !== undefined ? shape.items[index] : undefined;
    return item === undefined ? [] : { ...place, shape: item };
  });
}
