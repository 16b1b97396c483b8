// Finds the places where a release can make a change.
import { placesIn, type Definition, type Place } from './definitions.js';
import type { Dice } from './dice.js';

type Fits<A> = (candidate: A) => boolean;

/** The definitions of the next release. It changes each thing once at most. */
export class Draft {
  readonly root: Definition;
  readonly #changed = new Set<Definition>();

  constructor(previous: Definition) {
    this.root = structuredClone(previous);
  }

  /** Picks a definition that is free to change. */
  take(dice: Dice, fits: Fits<Place>): Place | undefined {
    const isFree = ({ path }: Place) => path.every((one) => !one.isFixed && !this.#changed.has(one));
    const candidates = placesIn(this.root).filter((place) => isFree(place) && fits(place));
    return dice.pick(candidates, ({ path }) => path.map(({ tag }) => tag).join('.'));
  }

  /** Picks the root, or something with fields, as the level of a change demands. */
  takeParent(dice: Dice, level: Level, fits: Fits<Definition> = () => true): Definition | undefined {
    if (level === 'a table' || level === 'an event type') return this.root;
    return this.take(dice, ({ definition, path }) => levelInside(path) === level && fits(definition))?.definition;
  }

  mark(definition: Definition): void {
    this.#changed.add(definition);
  }

  isChanged(definition: Definition): boolean {
    const inside = [...definition.fields, ...definition.removed, ...definition.dropped];
    return this.#changed.has(definition) || inside.some((one) => this.isChanged(one));
  }
}

export const LEVELS = [
  'a table',
  'an event type',
  'a field',
  'a nested field',
  'a field of items',
  'an event field',
] as const;
export type Level = (typeof LEVELS)[number];

/** The level of the fields of the last definition in a path, if it has fields. */
function levelInside(path: readonly Definition[]): Level | undefined {
  const { kind, fields } = path.at(-1)!;
  if (fields.length === 0) return undefined;
  if (path[0]!.kind === 'event') return 'an event field';
  if (kind === 'table') return 'a field';
  return kind === 'list' ? 'a field of items' : 'a nested field';
}

export function isAt(level: Level, { kind }: Definition): boolean {
  if (level === 'a table') return kind === 'table';
  if (level === 'an event type') return kind === 'event';
  return true;
}

export function takeAt(draft: Draft, dice: Dice, level: Level, fits: Fits<Place> = () => true): Place | undefined {
  return draft.take(dice, (place) => {
    const { definition, path } = place;
    const isOwner = level === 'a table' || level === 'an event type';
    const isThere = path.length === 1 ? isOwner && isAt(level, definition) : levelInside(path.slice(0, -1)) === level;
    return isThere && fits(place);
  });
}
