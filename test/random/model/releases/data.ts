// Draws the rows and events that a release writes.
import type { Definition } from './definitions.js';
import type { Dice } from './dice.js';
import type { Data } from './migration.js';

/** Matches the texts that `drawValue` makes. Each is written once, so an erasure has no reason to spare it. */
export const UNIQUE_TEXT = /text\d+x\d+y/g;

function drawValue(field: Definition, dice: Dice, quotes: readonly string[]): unknown {
  const { kind, isOptional, values } = field;
  if (isOptional && dice.chance('is left out', 30)) return undefined;
  const number = dice.below('number', 100);
  if (kind === 'int') return number;
  // Most values also fit the releases before a field was widened.
  if (kind === 'number') return dice.chance('is a fraction', 25) ? number + 0.5 : number;
  if (kind === 'enum') return dice.oneOf('value', values);
  if (kind === 'object') return drawData(field, dice, quotes);
  if (kind === 'list') return Array.from({ length: number % 3 }, (_, i) => drawData(field, dice.for(i), quotes));
  const quote = field.isFixed || dice.chance('is new', 30) ? undefined : dice.pick(quotes, (text) => text);
  return quote ?? `text${dice.step}x${dice.below('text', 1e6)}y`;
}

const withoutUndefined = (data: Data) =>
  Object.fromEntries(Object.entries(data).filter(([, one]) => one !== undefined));

/** @param quotes texts of rows, which an event repeats */
export function drawData(parent: Definition, dice: Dice, quotes: readonly string[] = []): Data {
  const entries = parent.fields.map((field) => [field.name, drawValue(field, dice.for(field.tag), quotes)]);
  return withoutUndefined(Object.fromEntries(entries));
}

function editList(list: Definition, items: Data[], dice: Dice): Data[] {
  const index = dice.below('index', items.length);
  const added = drawData(list, dice.for('added'));
  const edit = dice.oneOf('edit', ['change', 'change', 'add', 'remove', 'replace', 'reverse']);
  if (edit === 'add' || items.length === 0) return items.toSpliced(index, 0, added);
  if (edit === 'remove') return items.toSpliced(index, 1);
  if (edit === 'replace') return items.with(index, added);
  const changed = items.with(index, editData(list, items[index]!, dice));
  return edit === 'reverse' ? changed.toReversed() : changed;
}

function editValue(field: Definition, value: unknown, dice: Dice): unknown {
  if (field.isFixed || dice.chance('stays', 50)) return value;
  if (value === undefined || dice.chance('is drawn again', 15)) return drawValue(field, dice, []);
  if (field.kind === 'list') return editList(field, value as Data[], dice);
  return field.kind === 'object' ? editData(field, value as Data, dice.for('inside')) : drawValue(field, dice, []);
}

/** Changes about half of the fields. */
export function editData(parent: Definition, data: Data, dice: Dice): Data {
  const entries = parent.fields.map((field) => [field.name, editValue(field, data[field.name], dice.for(field.tag))]);
  return withoutUndefined(Object.fromEntries(entries));
}
