import type { History, Query, Statement } from './history.js';
import { forms } from './schema.js';

/** Records which statements and indexes returned something, so that a test that never reaches them fails. */
export class Tally {
  histories = 0;
  operations = 0;
  readonly #seen = new Set<string>();

  /** Adds a history and its results. */
  add({ steps }: History, results: readonly unknown[]): void {
    this.histories++;
    if (results.length < steps.length) return; // go-memdb panicked
    for (const [i, step] of steps.entries()) {
      const result = results[i];
      this.operations++;
      if (step.do === 'read') this.#read(step.query, result);
      else if (step.do !== 'transact')
        this.#see(step.do, step.do === 'openView' || step.do === 'closeView' || isSome(result));
      else {
        this.#see(step.end, true);
        const inTransaction = (result as { readonly results: readonly unknown[] }).results;
        for (const [j, statement] of step.statements.entries()) this.#statement(statement, inTransaction[j]);
      }
    }
  }

  /** The statements, errors and indexes that no history has reached. */
  missing(): string[] {
    const expected = [
      'insert',
      'put',
      'update',
      'delete',
      'deleteRange',
      'commit',
      'abort',
      'dry run',
      'openView',
      'closeView',
      'dump',
      'next',
      'diff',
      'history',
    ];
    expected.push('UniqueViolation', 'MissingValue', 'RowNotFound', 'KeyChanged');
    for (const table of ['stock', 'own'] as const) {
      for (const { name, longest } of forms[table]) {
        expected.push(`${table}.${name}`);
        if (longest) expected.push(`longestPrefix ${table}.${name}`);
      }
    }
    return expected.filter((name) => !this.#seen.has(name));
  }

  #statement(statement: Statement, result: unknown): void {
    this.operations++;
    const error = (result as { readonly error?: string } | null)?.error;
    if (error !== undefined) this.#see(error, true);
    else if (statement.do === 'read') this.#read(statement.query, result);
    else this.#see(statement.do, isSome(result));
  }

  #read({ method, table, index }: Query, result: unknown): void {
    this.#see(`${table}.${index}`, isSome(result));
    this.#see(`${method} ${table}.${index}`, isSome(result));
  }

  #see(name: string, isReached: boolean): void {
    if (isReached) this.#seen.add(name);
  }
}

/** False for empty results. */
function isSome(result: unknown): boolean {
  return Array.isArray(result) ? result.length > 0 : Boolean(result);
}
