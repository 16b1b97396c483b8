// What an erasure does to the texts of `meta` that are not declared. Its search is exact in the clear cases;
// in the others, the model accepts any text.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expectTrue, Pattern } from '../harness/match.js';
import { rowsOf, type Model } from '../harness/model.js';
import type { Erasure } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import type { World } from '../harness/world.js';

interface OldTexts {
  /** All that the erased fields have had. */
  readonly all: readonly string[];
  /** Those that the store still knows, that are long enough, and that no other row has had in the same field. */
  readonly certain: readonly string[];
  /** What other rows have had in these fields. */
  readonly ofOthers: readonly string[];
  /** The texts in `ofOthers` that the store still has. */
  readonly spared: readonly string[];
}

/** A text that an erasure may have changed, and that lacks some words for certain. */
class Redacted extends Pattern {
  constructor(
    readonly original: string,
    readonly gone: readonly string[],
  ) {
    super();
  }

  accepts(actual: unknown): boolean {
    return typeof actual === 'string' && !this.gone.some((text) => hasWords(actual, text));
  }

  /** The most that can be left of it. */
  toJSON(): string {
    return this.gone.reduce((rest, text) => rest.replaceAll(wholeWords(text), ''), this.original);
  }
}

const wholeWords = (text: string): RegExp => new RegExp(`\\b${text.replaceAll('.', '\\.')}\\b`, 'gi');
const hasWords = (text: string, words: string): boolean => wholeWords(words).test(text);

/** @param floor the oldest batch that the store has for certain */
export function oldTextsOf({ entries }: Model, { table, key, fields }: Erasure, floor: number): OldTexts {
  const textsFrom = (offset: number, isOwn: boolean): string[] => {
    const rows = entries.slice(offset).flatMap(({ state }) => rowsOf(state, table));
    const values = rows
      .filter((row) => (row['id'] === key) === isOwn)
      .flatMap((row) => Object.keys(fields ?? row).map((name) => row[name]));
    return [...new Set(values.filter((value) => typeof value === 'string'))];
  };
  const ofOthers = textsFrom(0, false);
  const isSearched = (text: string): boolean =>
    text.length >= 4 && !ofOthers.includes(text) && !Object.values(fields ?? {}).includes(text);
  const certain = textsFrom(floor - 1, true).filter(isSearched);
  return { all: textsFrom(0, true), certain, ofOthers, spared: textsFrom(floor - 1, false) };
}

/** @param isDeclared true if `meta` declares its personal fields, so that only a note is searched */
export function redactTexts(model: Model, { all, certain, ofOthers, spared }: OldTexts, isDeclared: boolean): void {
  function redact(value: unknown): unknown {
    if (typeof value !== 'string' && !(value instanceof Redacted)) return value;
    const { original, gone } = typeof value === 'string' ? { original: value, gone: [] } : value;
    if (!all.some((text) => hasWords(original, text))) return value;
    if (spared.includes(original) && !all.some((text) => text === original)) return value;
    const isInOther = (text: string): boolean =>
      ofOthers.some((other) => hasWords(other, text) && hasWords(original, other));
    return new Redacted(original, [...gone, ...certain.filter((text) => hasWords(original, text) && !isInOther(text))]);
  }
  const redactAll = (row: Row): Row =>
    Object.fromEntries(Object.entries(row).map(([name, one]) => [name, redact(one)]));
  const redactNote = (meta: Row): Row => ({ ...meta, note: redact(meta['note']) });
  model.rewriteFacts((data) => data, isDeclared ? redactNote : redactAll);
}

/** The erased texts that the model has nowhere else. */
export function goneTexts({ model, parts, erasedTexts }: World): string[] {
  if (erasedTexts.size === 0) return [];
  const known = JSON.stringify([
    model.entries.map(({ state, events, meta, outcome, timers }) => [state, events, meta, outcome, timers]),
    parts.map((part) => part.stored?.()),
  ]).toLowerCase();
  return [...erasedTexts].filter((text) => !known.includes(text.toLowerCase()));
}

export function expectNotInFiles(world: World, dir: string): void {
  const gone = goneTexts(world);
  for (const name of readdirSync(dir)) {
    const content = readIfThere(join(dir, name));
    const left = gone.filter((text) => content.includes(text));
    expectTrue('a file has an erased text', left.length === 0, { name, left });
  }
}

/** The store removes files in the background. */
function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}
