import type { ProjectionCheck } from 'memoir';

import { Findings, findingText } from './findings.js';

/** Combines the checks of many stores. A projection gets one entry for each result that it has in some store. */
export class SetChecks {
  readonly #entries = new Map<string, Omit<ProjectionCheck, 'details'> & { readonly findings: Findings }>();

  get all(): readonly ProjectionCheck[] {
    const entries = [...this.#entries.values()];
    // A projection is equal only if it differs in no store.
    return entries
      .filter(({ name, result }) => result !== 'equal' || !this.#entries.has(`different ${name}`))
      .map(({ name, result, findings }) => ({ name, result, details: findings.all.map(findingText) }));
  }

  add(store: string, checks: readonly ProjectionCheck[]): void {
    for (const { name, result, details } of checks) {
      const key = `${result} ${name}`;
      const entry = this.#entries.get(key) ?? { name, result, findings: new Findings() };
      entry.findings.add(store, details.slice(0, 1));
      this.#entries.set(key, entry);
    }
  }
}
