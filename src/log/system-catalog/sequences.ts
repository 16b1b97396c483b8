/** The last value of each sequence in a state. */
export type Sequences = ReadonlyMap<string, number>;

/** The sequences that a batch sets. */
export type BatchSequences = Readonly<Record<string, number>>;

/** The sequences of a state or of a batch, which may have none. */
export type AnySequences = Sequences | BatchSequences | undefined;

export type SequenceEntry = readonly [name: string, value: number];

/** The part of `OpenTransaction` that writes the catalog. */
export interface CatalogWriter {
  readonly offset: number;
  readonly storedSequences: Sequences;
  readonly changedSequences: Sequences | undefined;
  setSequence(name: string, value: number): void;
  recordSequence(name: string, value: number): void;
}

export const RESERVED_PREFIX = 'memoir.';

/** True for the sequences of the catalog, which `nextId` refuses. */
export function isReserved(name: string): boolean {
  return name.startsWith(RESERVED_PREFIX);
}

/** True for settings, which every writer must adhere to. A snapshot with one needs format 4. */
export function isSetting(name: string): boolean {
  return name.startsWith('memoir.setting.');
}

/** True if the state hash covers a sequence. */
export function isHashedSequence(name: string): boolean {
  return !name.startsWith('memoir.dependency.');
}

export function valueIn(sequences: AnySequences, name: string): number | undefined {
  return isMap(sequences) ? sequences.get(name) : sequences?.[name];
}

/** The sequences whose names start with `prefix`, with the prefix removed from each name. */
export function entriesUnder(sequences: AnySequences, prefix: string): SequenceEntry[] {
  const entries: SequenceEntry[] = [];
  for (const name of isMap(sequences) ? sequences.keys() : Object.keys(sequences ?? {}))
    if (name.startsWith(prefix)) entries.push([name.slice(prefix.length), valueIn(sequences, name)!]);
  return entries;
}

/** True if the stored value of a sequence differs from the entry's value. A missing sequence counts as equal. */
export function differsFrom(sequences: Sequences, entry: SequenceEntry): boolean {
  return (sequences.get(entry[0]) ?? entry[1]) !== entry[1];
}

/** Sets a sequence that must never decrease. */
export function raiseSequence(tx: CatalogWriter, name: string, value: number): void {
  if (value > (tx.changedSequences?.get(name) ?? tx.storedSequences.get(name) ?? 0)) tx.recordSequence(name, value);
}

function isMap(sequences: AnySequences): sequences is Sequences {
  return sequences instanceof Map;
}
