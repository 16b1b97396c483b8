import type { ProjectionCheck } from 'memoir';

import { Findings, findingText } from './findings.js';

/** Combines the checks of many stores. A projection gets one entry for each result that it has in some store. */
export class SetChecks {
  readonly #entries = new Map<string, Omit<ProjectionCheck, 'details'> & { readonly findings: Findings }>();

  get all(): readonly ProjectionCheck[] {
    const entries = [...this.#entries.values()];
    const differs = (name: string) => entries.some((one) => one.name === name && one.result === 'different');
    // A projection is equal only if it differs in no store.
    return entries
      .filter(({ name, result }) => result !== 'equal' || !differs(name))
      .map(({ findings, ...entry }) => ({ ...entry, details: findings.all.map(findingText) }));
  }

  add(store: string, checks: readonly ProjectionCheck[]): void {
    for (const { details, ...check } of checks) {
      const key = `${check.isInconclusive ? 'inconclusive' : check.result} ${check.name}`;
      const entry = this.#entries.get(key) ?? { ...check, findings: new Findings() };
      entry.findings.add(store, details.slice(0, 1));
      this.#entries.set(key, entry);
    }
  }
}
