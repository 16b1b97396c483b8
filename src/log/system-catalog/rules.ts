import type { CatalogWriter, Sequences } from './sequences.js';

const VERSION = 'memoir.setting.rules';

/** The version of the outcome rules to which a machine without a release has switched; 0 if it has not. */
export function rulesVersionIn(sequences: Sequences): number {
  return sequences.get(VERSION) ?? 0;
}

export function recordRulesVersion(tx: CatalogWriter, version: number): void {
  if (rulesVersionIn(tx.storedSequences) < version) tx.recordSequence(VERSION, version);
}
