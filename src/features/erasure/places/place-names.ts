// The names of the places in which an erasure can find values, as `eraseIn` and `keep` take them.

import type { Shape } from '../../../codecs/shapes/shape.js';
import { copyPlain, isPlainObject } from '../../../codecs/values/plain-data.js';
import { checkOptions, MemoirError, show } from '../../../platform/errors.js';
import type { ErasureParts } from '../erasure-parts.js';
import { followersOf } from '../refolding/followers.js';
import type { FieldValue } from '../targets/erasure-plan.js';

export const IN_META = 'all:meta';
export const IN_IDS = 'all:ids';
export const IN_STREAMS = 'all:streams';
export const IN_RESULTS = 'all:results';
export const IN_UNDEFINED = 'all:undefined';

const GENERAL = [IN_META, IN_IDS, IN_STREAMS, IN_RESULTS, IN_UNDEFINED];

export const inEvent = (type: string): string => `event:${type}`;
export const inCommand = (name: string): string => `command:${name}`;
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

/** The places that a call names. Those in `eraseIn` come with their replacement, if the caller gives one. */
export interface NamedPlaces {
  readonly eraseIn: readonly FieldValue[];
  readonly keep: readonly string[];
}

/** @throws `OptionInvalid` */
export function checkPlaces(parts: ErasureParts, eraseIn: unknown, keep: unknown): NamedPlaces {
  const { erasable, fields, others } = placesOf(parts);
  const check = (option: string, name: unknown, known: readonly string[]): string => {
    // The store does not know the commands of its servers. A misspelt one leaves the right one unnamed.
    if (typeof name === 'string' && (known.includes(name) || /^command:./.test(name))) return name;
    const why = others.includes(name as string) ? 'can only be kept' : 'is not a place of this store';
    const forms = `table.field, event:Type.field, command:name, projection:name, ${GENERAL.join(', ')}`;
    throw new MemoirError('OptionInvalid', `${option}: ${show(name)} ${why}. Places are ${forms}`, { path: option });
  };
  const withValue = (one: unknown): FieldValue => {
    if (!isPlainObject(one)) return [check('eraseIn', one, [...erasable, ...fields])];
    checkOptions('a place in eraseIn', one, ['place', 'value']);
    const place = check('eraseIn', one['place'], [...erasable, ...fields]);
    if (!fields.includes(place))
      throw new MemoirError('OptionInvalid', `eraseIn: only a field takes a value, not ${place}`, { path: 'eraseIn' });
    return one['value'] === undefined ? [place] : [place, copyPlain(one['value'], 'OptionInvalid')];
  };
  const named = {
    eraseIn: listOf('eraseIn', eraseIn).map(withValue),
    keep: listOf('keep', keep).map((one) => check('keep', one, [...erasable, ...fields, ...others])),
  };
  if (parts.settings.rules.version < 1 && named.eraseIn.some(([place]) => place === IN_IDS)) {
    const message = `eraseIn: nodes of memoir 0.12 would repeat a command whose id is erased. Activate a newer release`;
    throw new MemoirError('OptionInvalid', message, { path: 'eraseIn' });
  }
  return named;
}

function listOf(option: string, given: unknown = []): readonly unknown[] {
  if (Array.isArray(given)) return Array.from(given);
  throw new MemoirError('OptionInvalid', `${option} must be a list of places, got ${show(given)}`, { path: option });
}

/** `others` can only be kept: whole tables and event types, and primary keys. */
function placesOf(parts: ErasureParts): Record<'erasable' | 'fields' | 'others', readonly string[]> {
  const { engine, settings } = parts;
  const fields: string[] = [];
  const others: string[] = [];
  const add = (owner: string, shape: Shape, key: readonly string[]): void => {
    others.push(owner);
    for (const field of fieldsOf(shape)) (key.includes(field) ? others : fields).push(nameOf([owner, field]));
  };
  for (const [name, { definition }] of engine.tables)
    if (!settings.derivedTables.has(name)) add(name, definition.shape, definition.primaryKey);
  for (const [type, { shape }] of settings.events) add(inEvent(type), shape, []);
  const projections = [...settings.projections, ...followersOf(parts).map(({ definition }) => definition())];
  return { erasable: [...GENERAL, ...projections.map(({ name }) => inProjection(name))], fields, others };
}
