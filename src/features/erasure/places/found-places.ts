import { getOrInsert } from '../../../platform/collections/maps.js';
import { MemoirError } from '../../../platform/errors.js';
import type { ErasurePlace } from '../erasure-types.js';
import type { SeenField } from './links.js';
import { inCommand, nameOf, type NamedPlaces, type Place } from './place-names.js';

/** The number of offsets that are listed for a place. */
const OFFSETS_MAX = 10;

type Option = ErasurePlace['options'][number];

/** The batch that has some data and, if they are a row of a table, its `rowId`. */
export interface Site {
  readonly offset: number;
  readonly row?: string;
}

interface Found {
  /** The table or event type of a field; otherwise the place itself. */
  readonly owner: string;
  /** The first offset of each row or batch. */
  readonly sites: Map<string | number, number>;
  readonly options: Set<Option>;
  /** How often each field has held an identifier. Infinite once that cannot be by chance. */
  readonly by: Map<string, number>;
}

/** The places in which an erasure would leave values. Searching the same data again adds no duplicates. */
export class FoundPlaces {
  readonly #found = new Map<string, Found>();
  readonly #doubted = new Map<string, Found>();

  /** @param option `eraseIn` if naming the place there removes the value, with the field `seen` as its `by` */
  add(place: Place, site: Site, option: Option, seen?: SeenField): void {
    const { by } = addTo(this.#found, place, site, option);
    if (seen !== undefined) by.set(seen.name, seen.isDoubtful ? (by.get(seen.name) ?? 0) + 1 : Infinity);
  }

  /** Adds a table or projection that may have values which no search finds. Naming it, or a field of it, is enough. */
  addDoubt(place: string, site: Site): void {
    addTo(this.#doubted, place, site, 'keep');
  }

  /** The places that the call has not decided on, and those in which it keeps values. */
  list({ eraseIn, keep }: NamedPlaces): Record<'open' | 'kept', readonly ErasurePlace[]> {
    const open: ErasurePlace[] = [];
    const kept: ErasurePlace[] = [];
    for (const [place, found] of this.#found) {
      // No definition says whether a link can reach a command, so this shows only in its records.
      const isUnlinked = eraseIn.some((one) => one.place === place && one.by === undefined);
      const lacksBy = isUnlinked && place.startsWith(inCommand('')) && [...found.by.values()].includes(Infinity);
      (!lacksBy && (keep.includes(place) || keep.includes(found.owner)) ? kept : open).push(describe(place, found));
    }
    const decided = [...keep, ...eraseIn.map(({ place }) => place)];
    const owners = new Set(Array.from(this.#found.values(), ({ owner }) => owner));
    for (const [place, found] of this.#doubted) {
      if (owners.has(place)) continue;
      if (keep.includes(place)) kept.push(describe(place, found));
      else if (!decided.some((one) => one === place || one.startsWith(`${place}.`))) open.push(describe(place, found));
    }
    const byName = (a: ErasurePlace, b: ErasurePlace): number => (a.place < b.place ? -1 : 1);
    return { open: open.sort(byName), kept: kept.sort(byName) };
  }
}

function addTo(all: Map<string, Found>, place: Place, { offset, row }: Site, option: Option): Found {
  const owner = typeof place === 'string' ? place : place[0];
  const found = getOrInsert(all, nameOf(place), (): Found => ({
    owner,
    sites: new Map(),
    options: new Set(),
    by: new Map(),
  }));
  found.sites.set(row ?? offset, Math.min(offset, found.sites.get(row ?? offset) ?? offset));
  found.options.add(option);
  return found;
}

/** Advises the fields that certainly identify the person, or else the most frequent. The others' data would stay. */
function describe(place: string, found: Found): ErasurePlace {
  const offsets = [...new Set(found.sites.values())].sort((a, b) => a - b).slice(0, OFFSETS_MAX);
  const ranked = [...found.by].sort(([, a], [, b]) => (a === b ? 0 : b - a));
  const by = ranked.filter(([, count], i) => i === 0 || count === Infinity).map(([field]) => field);
  const options = new Set<Option>(by.length < ranked.length ? [...found.options, 'keep'] : found.options);
  return { place, count: found.sites.size, offsets, options: [...options].sort(), ...(by.length > 0 && { by }) };
}

function spelled({ place, by }: ErasurePlace, option: Option): string {
  if (option === 'keep' || by === undefined) return `'${place}'`;
  const fields = by.map((field) => `'${field}'`).join(', ');
  return `{ place: '${place}', by: ${by.length === 1 ? fields : `[${fields}]`} }`;
}

/** The error contains no key and no value, since it may be logged. */
export function refusalError(table: string, places: readonly ErasurePlace[]): MemoirError {
  const found = places.map(({ place, count, offsets }) => `${place} (${count}, at offset ${offsets.join(', ')})`);
  const advice = (['eraseIn', 'keep'] as const).flatMap((option) => {
    const names = places.filter(({ options }) => options.includes(option)).map((one) => spelled(one, option));
    return names.length === 0 ? [] : `${option}: [${names.join(', ')}]`;
  });
  const message =
    `nothing was erased, since values of this row of ${table} may remain in ${found.join(', ')}. Declare the ` +
    `personal fields there, or add these options: { ${advice.join(', ')} }. \`eraseIn\` changes only the person's ` +
    'own data, so check that each `by` says whose the data are. What `keep` names stays, so check that it is other ' +
    "people's, or meant to stay. To settle a place with free text for every person, put it into both lists";
  return new MemoirError('ErasureRefused', message, { table, places });
}
