// The purity guard gives commands, upcasts and folds the time of their batch. This file watches the other functions of
// the program that each node runs. A watch never interrupts one, so an entry has the same result as without it.
// See src/txn/README.md#impure-functions.

import type { EventDefinition } from '../../codecs/definitions/event.js';
import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { CurrentRowSchema, StepWatch } from '../../codecs/evolution/current-schema.js';
import type { Normalize } from '../../codecs/values/validate-and-copy.js';
import { type ErrorFields } from '../../platform/errors.js';
import { guarded } from '../../platform/runtime/purity-guard.js';
import type { Warn } from '../../platform/warnings.js';

interface Definitions {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly events: ReadonlyMap<string, EventDefinition>;
}

/** Makes an impure step throw `ImpureFold`. For a node and a bare machine, each of which converts its own rows. */
export const STRICT_STEPS: StepWatch = {
  runStep: (now, version, step) => guarded({ name: `the migration step of ${now.name} to version ${version}` }, step),
};

/** Warns if a migration step, a schema or an index of a state machine uses the clock, randomness or a timer. */
export class PurityWatch implements StepWatch {
  readonly #warn: Warn;

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  /** Returns the definitions with watched schemas and indexes. */
  watchDefinitions({ definitions, events }: Definitions): Definitions {
    const watchTable = (table: string, one: TableDefinition): TableDefinition => ({
      ...this.#watchSchema(one, `the schema of the table ${table}`, { table }),
      build: one.build && this.watch(one.build, `the schema of the table ${table}`, { table }),
      indexes: one.indexes.map((index) => this.#watchIndex(table, index)),
    });
    const watchEvent = (event: string, one: EventDefinition): EventDefinition =>
      this.#watchSchema(one, `the schema of the event ${event}`, { event });
    return {
      definitions: new Map(Array.from(definitions, ([name, one]) => [name, watchTable(name, one)])),
      events: new Map(Array.from(events, ([name, one]) => [name, watchEvent(name, one)])),
    };
  }

  /** @param subject names the function in the warning */
  watch<P extends unknown[], A>(run: (...args: P) => A, subject: string, fields: ErrorFields): (...args: P) => A {
    const guarding = { onUse: (global: string): void => this.#report(violation(subject, global), fields) };
    return (...args) => guarded(guarding, () => run(...args));
  }

  runStep<A>(now: CurrentRowSchema, version: number, step: () => A): A {
    const onUse = (global: string): void => {
      const kind = 'primaryKey' in now ? 'table' : 'event';
      const message = violation(`the migration step of ${now.name} to version ${version}`, global);
      this.#report(message, { [kind]: now.name, path: `migrate.${version}` });
    };
    return guarded({ onUse }, step);
  }

  #report(message: string, fields: ErrorFields): void {
    this.#warn('ImpureFunction', fields, () => `${message}. Let it depend only on its arguments`);
  }

  #watchSchema<D extends Record<'normalize' | 'validate', Normalize>>(one: D, subject: string, fields: ErrorFields): D {
    const watched = (check: Normalize): Normalize => Object.assign(this.watch(check, subject, fields), check);
    const normalize = watched(one.normalize);
    return { ...one, normalize, validate: one.validate === one.normalize ? normalize : watched(one.validate) };
  }

  #watchIndex(table: string, index: IndexDefinition): IndexDefinition {
    const { name, keysOf, callbacks = [] } = index;
    if (callbacks.length === 0) return index;
    return { ...index, keysOf: this.watch(keysOf, `the index ${name} of ${table}`, { table, index: name }) };
  }
}

function violation(subject: string, global: string): string {
  return `${subject} used ${global}, so each node can get another result`;
}
