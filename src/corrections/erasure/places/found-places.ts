import { MemoirError } from '../../../platform/errors.js';
import type { ErasurePlace } from '../erasure-types.js';
import type { Link, SeenField } from './links.js';
import { IN_STREAMS, inCommand, inMirror, nameOf, type NamedPlaces, type Place } from './place-names.js';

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
  /** The fields that have held an identifier, and those that may have done so by chance. */
  readonly certain: Set<string>;
  readonly doubtful: Set<string>;
  /** The fields of the declared links of own data. Undefined stands for a link that `by` cannot name. */
  readonly via: Set<string | undefined>;
}

/** The places in which an erasure would leave values. Searching the same data again adds no duplicates. */
export class FoundPlaces {
  readonly #found = new Map<string, Found>();
  readonly #doubted = new Map<string, Found>();

  /** @param option `eraseIn` if naming the place there removes the value, with the field `seen` as its `by` */
  add(place: Place, site: Site, option: Option, seen?: SeenField): void {
    const found = addTo(this.#found, place, site);
    if (seen !== undefined) (seen.isDoubtful ? found.doubtful : found.certain).add(seen.name);
    if (option === 'keep' || seen === undefined) found.options.add(option);
  }

  /** Adds data that a declared link makes the person's own. */
  addOwn(place: Place, site: Site, via: Link['via'] = []): void {
    const found = addTo(this.#found, place, site);
    if (typeof place === 'string') found.options.add('eraseIn');
    else for (const field of via.length > 0 ? via.flat() : [undefined]) found.via.add(field);
  }

  /** Adds a table or projection that may have values which no search finds. Naming it, or a field of it, is enough. */
  addDoubt(place: string, site: Site): void {
    addTo(this.#doubted, place, site).options.add('keep');
  }

  /** The places that the call has not decided on, and those in which it keeps values. */
  list(named: NamedPlaces): Record<'open' | 'kept', readonly ErasurePlace[]> {
    const { eraseIn, keep } = named;
    const open: ErasurePlace[] = [];
    const kept: ErasurePlace[] = [];
    for (const [place, found] of this.#found) {
      const isKept = !lacksBy(place, found, named) && (keep.includes(place) || keep.includes(found.owner));
      (isKept ? kept : open).push(this.#describe(place, found, named));
    }
    const decided = [...keep, ...eraseIn.map(({ place }) => place)];
    const owners = new Set(Array.from(this.#found.values(), ({ owner }) => owner));
    for (const [place, found] of this.#doubted) {
      if (owners.has(place)) continue;
      if (keep.includes(place)) kept.push(this.#describe(place, found, named));
      else if (!decided.some((one) => one === place || one.startsWith(`${place}.`)))
        open.push(this.#describe(place, found, named));
    }
    const byName = (a: ErasurePlace, b: ErasurePlace): number => (a.place < b.place ? -1 : 1);
    return { open: open.sort(byName), kept: kept.sort(byName) };
  }

  /** Advises only fields that certainly identify the person, here or in another field of the same table or event. */
  #describe(place: string, found: Found, named: NamedPlaces): ErasurePlace {
    const { owner, sites, certain, doubtful, via } = found;
    const isShown = (name?: string): name is string =>
      name !== undefined && named.defined.includes(owner === place ? name : nameOf([owner, name]));
    const siblings = [...this.#found.values()].filter((one) => one.owner === owner);
    const seen = (certain.size > 0 || doubtful.size === 0 ? [found] : siblings).flatMap((one) => [...one.certain]);
    // A `by` replaces the declared links, so it must name them, too.
    const needsBy = seen.some(isShown) || named.ambiguous.includes(owner);
    const by = [...new Set([...seen, ...(needsBy ? via : [])])].filter(isShown);
    const left = [...certain, ...doubtful].filter((name) => !by.includes(name));
    const hasBy = by.length > 0 || lacksBy(place, found, named);
    const options = new Set(found.options);
    if (hasBy || (via.size > 0 && !needsBy)) options.add('eraseIn');
    if (left.length > 0 || (needsBy && via.has(undefined))) options.add('keep');
    return {
      place,
      count: sites.size,
      offsets: [...new Set(sites.values())].sort((a, b) => a - b).slice(0, OFFSETS_MAX),
      options: [...options].sort(),
      ...(hasBy && { by }),
      ...(left.length > 0 && { possiblyBy: left.filter(isShown) }),
    };
  }
}

/** No definition says whether a link can reach a command or a stream, so this shows only in the data. */
function lacksBy(place: string, { certain }: Found, { eraseIn }: NamedPlaces): boolean {
  const isUnlinked = eraseIn.some((one) => one.place === place && one.by === undefined);
  return isUnlinked && certain.size > 0 && (place === IN_STREAMS || place.startsWith(inCommand('')));
}

function addTo(all: Map<string, Found>, place: Place, { offset, row }: Site): Found {
  const owner = typeof place === 'string' ? place : place[0];
  const found = all.getOrInsertComputed(nameOf(place), (): Found => ({
    owner,
    sites: new Map(),
    options: new Set(),
    certain: new Set(),
    doubtful: new Set(),
    via: new Set(),
  }));
  found.sites.set(row ?? offset, Math.min(offset, found.sites.get(row ?? offset) ?? offset));
  return found;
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
  const questions = places.flatMap(({ place, possiblyBy }) => {
    const fields = possiblyBy?.join(' or ') || 'a property that no schema defines';
    return possiblyBy === undefined
      ? []
      : `. Does ${fields} say whose the data in ${place} are? Then name it as \`by\``;
  });
  const message =
    `nothing was erased, since values of this row of ${table} may remain in ${found.join(', ')}. Declare the ` +
    `personal fields there, or add these options: { ${advice.join(', ')} }. \`eraseIn\` changes only the person's ` +
    'own data, so check that each `by` says whose the data are. What `keep` names stays, so check that it is other ' +
    "people's, or meant to stay. To settle a place with free text for every person, put it into both lists";
  const ofMirrors = places.some(({ place }) => place.startsWith(inMirror('')))
    ? '. A mirror keeps events that the log has dropped: erase while it runs in this process, and its `sync` succeeds'
    : '';
  return new MemoirError('ErasureRefused', message + questions.join('') + ofMirrors, { table, places });
}
