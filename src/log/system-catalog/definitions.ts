import { digestSequences, digestsUnder, type Digests } from './active-release.js';
import type { CatalogWriter, Sequences } from './sequences.js';

const PREFIX = 'memoir.setting.definition.';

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
