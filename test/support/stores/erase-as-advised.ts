import type { ErasureReceipt, MemoirError } from '../../../src/entries/index.js';

interface Eraser {
  erase(row: never, options?: never): Promise<unknown>;
}

interface Places {
  readonly eraseIn?: readonly unknown[];
  readonly keep?: readonly string[];
}

/** The options with which a refused call passes, according to its error. */
function advisedBy(error: unknown, { eraseIn = [], keep = [] }: Places = {}): Required<Places> {
  const { code, places } = error as MemoirError;
  if (code !== 'ErasureRefused') throw error;
  const named = (option: 'eraseIn' | 'keep') => places!.filter(({ options }) => options.includes(option));
  const linked = named('eraseIn').map(({ place, by }) => (by === undefined ? place : { place, by }));
  return { eraseIn: [...eraseIn, ...linked], keep: [...keep, ...named('keep').map(({ place }) => place)] };
}

/** Erases a row, and names the places that a refusal lists. For tests in which the places do not matter. */
export async function eraseAsAdvised(store: Eraser, row: unknown, options: object = {}): Promise<ErasureReceipt> {
  const erase = (more: object) =>
    store.erase(row as never, { ...options, ...more } as never) as Promise<ErasureReceipt>;
  return await erase({}).catch((error: unknown) => erase(advisedBy(error, options)));
}

/** Erases a row, and keeps every place that a refusal lists. */
export async function eraseKeeping(store: Eraser, row: unknown, options: object = {}): Promise<ErasureReceipt> {
  // The caller may change its arguments while the first call runs.
  const again = structuredClone(options) as Places;
  return (await store.erase(row as never, options as never).catch((error: MemoirError) => {
    if (error.code !== 'ErasureRefused') throw error;
    const keep = [...(again.keep ?? []), ...error.places!.map(({ place }) => place)];
    // A command in `eraseIn` that lacks a link is refused even if it is kept.
    const unlinked = error.places!.flatMap(({ place }) =>
      again.keep?.includes(place) === true ? { place, by: [] } : [],
    );
    return eraseKeeping(store, row, { ...again, keep, eraseIn: [...(again.eraseIn ?? []), ...unlinked] });
  })) as ErasureReceipt;
}

/** The places for which an erasure is refused, each with the options that the error advises. */
export async function refusedPlaces(erasing: Promise<unknown>): Promise<Record<string, string>> {
  const { code, places, message } = await erasing.then(
    () => ({ code: 'ErasureRefused', places: [], message: '' }),
    (error: MemoirError) => error,
  );
  if (code !== 'ErasureRefused') throw new Error(message);
  return Object.fromEntries(places!.map(({ place, options }) => [place, options.join()]));
}
