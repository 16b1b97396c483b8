import { ValueError } from '../../codecs/bytes/value-error.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { parseOrUndefined } from '../../codecs/values/plain-json.js';
import { isHashedSequence, type Sequences } from '../system-catalog/sequences.js';

/** The snapshot header field for sequences outside the state hash. Older versions hash every sequence in the body. */
export const DEPENDENCIES_NOTE = 'memoir.dependencies';

export function hashedSequences(sequences: Sequences): Sequences {
  return new Map([...sequences].filter(([name]) => isHashedSequence(name)));
}

/** The header field for the unhashed sequences; none if there are no such sequences. */
export function dependencyNotes(sequences: Sequences): Readonly<Record<string, string>> {
  const entries = [...sequences].filter(([name]) => !isHashedSequence(name)).sort(([a], [b]) => (a < b ? -1 : 1));
  return entries.length === 0 ? {} : { [DEPENDENCIES_NOTE]: JSON.stringify(Object.fromEntries(entries)) };
}

/** Parses the header field `DEPENDENCIES_NOTE`. @throws a `ValueError` `Damaged` */
export function readDependencyNote(text = '{}'): Sequences {
  const data = parseOrUndefined(text);
  const entries = isPlainObject(data) ? Object.entries(data) : undefined;
  if (entries?.every(([name, value]) => !isHashedSequence(name) && Number.isSafeInteger(value)) !== true)
    throw new ValueError('Damaged', 'has invalid dependencies of projections in its header');
  return new Map(entries as [string, number][]);
}
