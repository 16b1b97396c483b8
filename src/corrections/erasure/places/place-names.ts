// The names of the places in which an erasure can find values, as `eraseIn` and `keep` take them.

import type { Shape } from '../../../codecs/shapes/shape.js';
import { copyPlain, isPlainObject } from '../../../codecs/values/plain-data.js';
import { checkOptions, MemoirError, show } from '../../../platform/errors.js';
import type { ErasureParts } from '../erasure-parts.js';
import { followersOf } from '../refolding/followers.js';
import type { ErasedPlace, RowPatch } from '../targets/erasure-plan.js';
import { isNumeric } from './links.js';

export const IN_META = 'all:meta';
export const IN_IDS = 'all:ids';
export const IN_STREAMS = 'all:streams';
export const IN_RESULTS = 'all:results';
export const IN_UNDEFINED = 'all:undefined';

const GENERAL = [IN_META, IN_IDS, IN_STREAMS, IN_RESULTS, IN_UNDEFINED];

export const inEvent = (type: string): string => `event:${type}`;
export const inCommand = (name: string): string => `command:${name}`;
export const inMirror = (name: string): string => `mirror:${name}`;
export const inProjection = (name: string): string => `projection:${name}`;

/** A place, or a field of a table or an event type. */
export type Place = string | readonly [owner: string, field: string];

export function nameOf(place: Place): string {
  return typeof place === 'string' ? place : place.join('.');
}

export function fieldsOf(shape: Shape | undefined): readonly string[] {
  if (shape?.kind === 'union') return [...new Set(shape.branches.flatMap(fieldsOf))];
  return shape?.kind === 'record' ? shape.fields.map(({ name }) => name) : [];
}

/** The places that a call names. */
export interface NamedPlaces {
  readonly eraseIn: readonly ErasedPlace[];
  readonly keep: readonly string[];
  /** The tables and event types with several links to the erased table. Their fields need `by`. */
  readonly ambiguous: readonly string[];
  /** The names that the program defines, alone and as `owner.field`. Any other may be data, which no error shows. */
  readonly defined: readonly string[];
}

/** @throws `OptionInvalid` */
export function checkPlaces(parts: ErasureParts, row: RowPatch, eraseIn: unknown, keep: unknown): NamedPlaces {
  const { erasable, fields, others } = placesOf(parts);
  const linked = linkedOwners(parts, row.table);
  const ambiguous = ambiguousOwners(parts, row.table);
  const check = (option: string, name: unknown, known: readonly string[]): string => {
    // The store does not know the commands of its servers. A misspelt one leaves the right one unnamed.
    if (typeof name === 'string' && (known.includes(name) || /^command:./.test(name))) return name;
    const isMirror = typeof name === 'string' && /^mirror:./.test(name);
    if (isMirror && option === 'keep') return name;
    const why = isMirror || others.includes(name as string) ? 'can only be kept' : 'is not a place of this store';
    const forms = `table.field, event:Type.field, command:name, projection:name, ${GENERAL.join(', ')}`;
    throw new MemoirError('OptionInvalid', `${option}: ${show(name)} ${why}. Places are ${forms}`, { path: option });
  };
  const erasedPlace = (given: unknown): ErasedPlace => {
    const one = isPlainObject(given) ? given : { place: given };
    checkOptions('a place in eraseIn', one, ['place', 'value', 'by']);
    const place = check('eraseIn', one['place'], [...erasable, ...fields.keys()]);
    const owner = fields.get(place);
    if (one['value'] !== undefined && owner === undefined) throw invalid(`only a field takes a value, not ${place}`);
    const value = one['value'] === undefined ? {} : { value: copyPlain(one['value'], 'OptionInvalid') };
    if (one['by'] !== undefined) {
      const by: readonly unknown[] = [one['by']].flat();
      const isField = (name: unknown): name is string =>
        typeof name === 'string' &&
        (owner === undefined || [...fields.keys(), ...others].includes(nameOf([owner, name])));
      if (place !== IN_IDS && by.every(isField)) return { place, ...value, by };
      throw invalid(`\`by\` must name fields of ${owner ?? place}, got ${show(one['by'])}`);
    }
    if (owner !== undefined && !linked.has(owner))
      throw invalid(
        `no reference or declaration links ${owner} to ${row.table}, so ${place} would stay as it is. Add the field ` +
          `that says whose the data are: { place: '${place}', by: 'field' }. A dry run without the place advises one`,
      );
    if (place === IN_STREAMS && isNumeric(row.key))
      throw invalid(`a number can be any table's key. Add the prefix, for user-7: { place: '${place}', by: 'user' }`);
    return { place, ...value };
  };
  const named = {
    eraseIn: listOf('eraseIn', eraseIn).map(erasedPlace),
    keep: listOf('keep', keep).map((one) => check('keep', one, [...erasable, ...fields.keys(), ...others])),
  };
  if (parts.settings.rules.version < 1 && named.eraseIn.some(({ place }) => place === IN_IDS))
    throw invalid('nodes of memoir 0.12 would repeat a command whose id is erased. Activate a newer release');
  // A place can be listed again, as when the advice of a refusal is added.
  const merged = Array.from(Map.groupBy(named.eraseIn, ({ place }) => place).values(), (all) =>
    all.reduce((a, b) => ({ ...a, ...b, ...(a.by && b.by && { by: [...new Set([...a.by, ...b.by])] }) })),
  );
  for (const { place, by = [] } of merged)
    if (by.length === 0 && ambiguous.includes(fields.get(place)!))
      throw invalid(
        `${fields.get(place)} has several links to ${row.table}. Add the field that says whose the data are: ` +
          `{ place: '${place}', by: 'field' }`,
      );
  return { ...named, eraseIn: merged, ambiguous, defined: [...fields.keys(), ...others, ...definedNames(parts)] };
}

function ambiguousOwners({ engine, settings: { references, events } }: ErasureParts, table: string): string[] {
  const types = [...events].filter(([, { personal = [] }]) => personal.filter((one) => one.table === table).length > 1);
  const hasSeveral = (name: string): boolean => references.from(name).filter((one) => one.target === table).length > 1;
  return [...[...engine.tables.keys()].filter(hasSeveral), ...types.map(([type]) => inEvent(type))];
}

/** The fields of all schemas and of `personalMeta`, and the singular of each table's name. */
function definedNames({ engine, settings: { events, personalMeta = [] } }: ErasureParts): readonly string[] {
  return [
    ...[...engine.tables].flatMap(([name, { definition }]) => [name.replace(/s$/, ''), ...fieldsOf(definition.shape)]),
    ...[...events.values()].flatMap(({ shape }) => fieldsOf(shape)),
    ...personalMeta.flatMap(({ keyFields, fields }) => [...keyFields, ...fields.keys()]),
  ];
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', `eraseIn: ${message}`, { path: 'eraseIn' });
}

/** The tables and event types whose data can belong to a row of `table`, by references and declarations. */
function linkedOwners({ engine, settings }: ErasureParts, table: string): ReadonlySet<string> {
  const linked = new Set([table]);
  for (const target of linked)
    for (const name of engine.tables.keys())
      if (settings.references.from(name).some((one) => one.target === target)) linked.add(name);
  for (const [type, { personal = [] }] of settings.events)
    if (personal.some((rule) => linked.has(rule.table))) linked.add(inEvent(type));
  return linked;
}

function listOf(option: string, given: unknown = []): readonly unknown[] {
  if (Array.isArray(given)) return Array.from(given);
  throw new MemoirError('OptionInvalid', `${option} must be a list of places, got ${show(given)}`, { path: option });
}

/** `fields` come with their table or event type. `others` can only be kept: whole ones, and primary keys. */
function placesOf(parts: ErasureParts) {
  const { engine, settings } = parts;
  const fields = new Map<string, string>();
  const others: string[] = [];
  const add = (owner: string, shape: Shape, key: readonly string[]): void => {
    others.push(owner);
    for (const field of fieldsOf(shape))
      if (key.includes(field)) others.push(nameOf([owner, field]));
      else fields.set(nameOf([owner, field]), owner);
  };
  for (const [name, { definition }] of engine.tables)
    if (!settings.derivedTables.has(name)) add(name, definition.shape, definition.primaryKey);
  for (const [type, { shape }] of settings.events) add(inEvent(type), shape, []);
  const projections = [...settings.projections, ...followersOf(parts).map(({ definition }) => definition())];
  return { erasable: [...GENERAL, ...projections.map(({ name }) => inProjection(name))], fields, others };
}
