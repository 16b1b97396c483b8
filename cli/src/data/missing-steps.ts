import { currentIn, systemTable, type ListedRelease } from 'memoir/internal';

import { EXIT, Failure } from '../failure.js';
import { printable } from '../output/terminal.js';
import { parseSchema, type StoreSchema } from './schema.js';
import type { Contents, SetPart } from './stored-log.js';

type Kind = keyof StoreSchema;

/** Refuses the tables and event types whose data need a `migrate` step that only the program has. */
export class MissingSteps {
  /** The schema of the release that last wrote the log. A step that was rolled back is not needed. */
  readonly #newest: StoreSchema;
  /** The current release of the log's set of stores. A store that is behind needs its steps, too. */
  readonly #listed: ListedRelease | undefined;
  readonly #isAsStored: boolean;
  readonly #needed = { tables: new Set<string>(), events: new Set<string>() };
  #refusesReads = false;

  constructor({ schemas }: Contents, { listedReleases = [] }: SetPart, isAsStored: boolean) {
    this.#newest = parseSchema(schemas.at(-1)!.schema!);
    this.#listed = currentIn(listedReleases);
    this.#isAsStored = isAsStored;
  }

  /** Call it when a row or an event is read without the step to `version`. */
  readonly note = (kind: Kind, name: string, version: number): void => {
    if (this.#isAsStored || version > (this.#versionOf(kind, name) ?? Infinity)) return;
    if (this.#refusesReads) throw refusal(name);
    this.#needed[kind].add(name);
  };

  /** Notes the tables and event types whose definitions lack the newest step, which all their data then need. */
  noteDefinitions(defined: StoreSchema): void {
    for (const kind of ['tables', 'events'] as const)
      for (const { name, version } of defined[kind])
        if (this.#versionOf(kind, name) !== undefined) this.note(kind, name, version + 1);
  }

  /** Call it after these tables and event types are read, and before they are printed. */
  check(tables: readonly string[], events: readonly string[] = []): void {
    const needed = this.#needed;
    if (needed.tables.size + needed.events.size === 0) return;
    const hasEvents = this.#newest.tables.some(
      (one) => tables.includes(one.name) && systemTable(one)?.copies === 'events',
    );
    const name =
      tables.find((one) => needed.tables.has(one)) ??
      [...needed.events].find((one) => hasEvents || events.includes(one));
    if (name !== undefined) throw refusal(name);
  }

  /** For a command that may show whatever it has read, or reads later. */
  checkAll(): void {
    this.check([...this.#needed.tables], [...this.#needed.events]);
    this.#refusesReads = true;
  }

  #versionOf(kind: Kind, name: string): number | undefined {
    const all = [...(this.#listed?.[kind] ?? []), ...this.#newest[kind]];
    return all.find((one) => one.name === name)?.version;
  }
}

function refusal(name: string): Failure {
  const message =
    `${name} has data from before a \`migrate\` step that this command lacks: pass --definitions with a module that ` +
    'exports the steps, or --as-stored to see the data unconverted';
  return new Failure(EXIT.usage, printable(message));
}
