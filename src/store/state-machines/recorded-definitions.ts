// Compares the definitions of a machine without a release with those that its log has recorded. They must be equal,
// except for additions, which either side may lack until an entry uses them.

import { definitionsIn, type Digests } from '../../log/system-catalog/definitions.js';
import { MemoirError } from '../../platform/errors.js';
import { differences } from './definition-digests.js';
import { isAddition, machineDigests, type MachineDefinitions } from './machine-digests.js';
import type { MachineParts } from './machine-parts.js';

export interface Comparison {
  /** Undefined before the first setup entry. */
  readonly recorded: Digests | undefined;
  /** The differences in words, except for additions. The machine can apply entries only without them. */
  readonly conflicts: readonly string[];
  /** The additions that only the machine, or only the log, has. */
  readonly unshared: ReadonlySet<string>;
}

export class RecordedDefinitions {
  readonly #parts: MachineParts;
  readonly #definitions: MachineDefinitions;
  #own: Digests | undefined;
  #compared: { readonly value: Comparison; readonly of: unknown } | undefined;

  constructor(parts: MachineParts, definitions: MachineDefinitions) {
    this.#parts = parts;
    this.#definitions = definitions;
  }

  get own(): Digests {
    return (this.#own ??= machineDigests(this.#definitions, this.#parts.settings));
  }

  /** The comparison with the current state. */
  get current(): Comparison {
    const { settings } = this.#parts.metadata;
    if (this.#compared?.of !== settings)
      this.#compared = { value: this.#compare(definitionsIn(settings)), of: settings };
    return this.#compared.value;
  }

  #compare(recorded: Digests | undefined): Comparison {
    if (recorded === undefined) return { recorded, conflicts: [], unshared: new Set() };
    const unshared = Object.keys({ ...recorded, ...this.own }).filter((name) => recorded[name] !== this.own[name]);
    return { recorded, conflicts: this.conflictsWith(recorded), unshared: new Set(unshared) };
  }

  /** @param removed names that are not additions, since the log has just removed them */
  conflictsWith(recorded: Digests, removed: readonly string[] = []): readonly string[] {
    // Nor is a table that this machine drops or renames.
    const { drop, definitions } = this.#parts.settings;
    const former = [
      ...(typeof drop === 'object' ? drop : []),
      ...[...definitions.values()].flatMap((it) => it.aliases),
    ];
    const retired = former.map((table) => `table.${table}`).filter((name) => name in recorded);
    return conflictsBetween(recorded, this.own, [...removed, ...retired]);
  }

  /** The unrecorded table that the running command has written to, or the unrecorded index that caused its error. */
  unrecordedUse(error?: unknown): string | undefined {
    const { engine } = this.#parts;
    const { unshared } = this.current;
    const index = error instanceof MemoirError ? `index.${error.table}.${error.index}` : '';
    if (unshared.has(index) && index in this.own) return index;
    const table = [...engine.tables.keys()].find((one) => unshared.has(`table.${one}`) && engine.hasWritten(one, 0));
    return table && `table.${table}`;
  }
}

/** The differences between two sets of digests, except for additions. @param required names that both must have */
export function conflictsBetween(recorded: Digests, other: Digests, required: readonly string[] = []): string[] {
  const isCompared = ([name]: readonly [string, number]): boolean =>
    !isAddition(name) || required.includes(name) || (name in recorded && name in other);
  const compared = (digests: Digests): Digests => Object.fromEntries(Object.entries(digests).filter(isCompared));
  return differences(compared(recorded), compared(other));
}
