import { entriesUnder, type CatalogWriter, type SequenceEntry, type Sequences } from './sequences.js';

/** A positive digest for each definition of a release, by names such as `table.tasks` and `command.add`. */
export type Digests = Readonly<Record<string, number>>;

const PREFIX = 'memoir.setting.definition.';

/** The digest that marks a definition as removed, since a sequence cannot be deleted. */
const REMOVED = 0;

/** The digests that the setup entries of a machine without a release have recorded; undefined before the first. */
export function definitionsIn(sequences: Sequences): Digests | undefined {
  const digests = digestsUnder(sequences, PREFIX);
  return Object.keys(digests).length === 0 ? undefined : digests;
}

export function withoutDefinitions(sequences: Sequences): Sequences {
  return new Map([...sequences].filter(([name]) => !name.startsWith(PREFIX)));
}

export function replaceDefinitions(tx: CatalogWriter, digests: Digests): void {
  for (const [name, digest] of digestSequences(PREFIX, digestsUnder(tx.storedSequences, PREFIX), digests))
    tx.setSequence(name, digest);
}

export function digestsUnder(sequences: Sequences, prefix: string): Digests {
  return Object.fromEntries(entriesUnder(sequences, prefix).filter(([, digest]) => digest !== REMOVED));
}

/** The sequences that replace the digests under a prefix. */
export function digestSequences(prefix: string, before: Digests, after: Digests): SequenceEntry[] {
  const names = Object.keys({ ...before, ...after }).sort();
  return names.map((name) => [prefix + name, after[name] ?? REMOVED]);
}
