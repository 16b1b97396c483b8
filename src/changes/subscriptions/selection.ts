import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { findIdentity, hasName } from '../../codecs/schema-history/schema-history.js';
import { systemTableOf } from '../../codecs/schema/table-roles.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import { isFiltered, selectsChanges } from '../../log/streams/change-filter.js';
import type { AnyStreamOptions } from '../../log/streams/streams.js';
import { refusePromise } from '../../platform/async/promises.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { UNKNOWN_VERSION, type Checkpoint } from './positions/checkpoint.js';
import { tableVersions } from './positions/copy-validity.js';
import { withOwnBytes } from '../../codecs/values/stored-bytes.js';
import { withRequiredKeys } from '../../codecs/values/required-keys.js';

export const LOAD_ADVICE = 'Feed a copy from `changes({ name, initial: true })`, which loads the rows again';

/** The tables and event types that a reader selects. Warns when the reader misses any of their data. */
export class Selection {
  readonly #parts: ProjectionParts;
  readonly #options: AnyStreamOptions;
  readonly #label: string;
  readonly eventTypes: readonly string[];
  /** True if the reader selects any events. An unfiltered reader does, even if this release defines no types. */
  readonly #wantsEvents: boolean;

  constructor(parts: ProjectionParts, options: AnyStreamOptions, label: string) {
    this.#parts = parts;
    this.#options = options;
    this.#label = label;
    this.eventTypes = options.events ?? (isFiltered(options) ? [] : [...parts.settings.events.keys()]);
    this.#wantsEvents = this.eventTypes.length > 0 || !isFiltered(options);
  }

  /** True if the reader selects every table of the store. */
  get hasAllTables(): boolean {
    return this.#options.tables === undefined && (selectsChanges(this.#options) || !isFiltered(this.#options));
  }

  /** The selected tables. They are not cached, because tables can be added while the store runs. */
  get tables(): readonly string[] {
    if (!this.hasAllTables) return [...new Set(this.#options.tables)];
    const all = [...this.#parts.engine.tables.values()];
    return all.filter((table) => systemTableOf(table) === undefined).map(({ name }) => name);
  }

  /** Applies `where` to a change: a row that starts matching becomes an insert, and one that stops, a delete. */
  ofSelectedRows(change: AnyChange): AnyChange | undefined {
    if (this.#options.where === undefined) return change;
    const wasSelected = this.#isSelected(change, change.before);
    const isSelected = this.#isSelected(change, change.after);
    if (wasSelected === isSelected) return isSelected ? change : undefined;
    return isSelected
      ? { ...change, kind: 'insert', before: undefined }
      : { ...change, kind: 'delete', after: undefined };
  }

  /** Updates `Checkpoint.ignored`. */
  ignoredEvents(before = this.#formerEvents()): readonly string[] {
    const { events, releases } = this.#parts.settings;
    if (!this.#wantsEvents || releases === undefined) return [];
    const idsOf = (type: string): readonly string[] => rootIdentityOf(type, 'events', releases.of())?.ids ?? [];
    const defined = [...events.keys()].flatMap(idsOf);
    const selected = this.eventTypes.flatMap(idsOf);
    return [...new Set([...before, ...defined])].filter((id) => !selected.includes(id));
  }

  /** Finds an event type in a batch that only a newer release defines and may select. Warns of removed types. */
  newerEventIn({ events, offset }: AnyBatch, ignored: readonly string[]): string | undefined {
    const ids = this.#wantsEvents ? omittedFrom(events)?.typeIds : undefined;
    const { releases } = this.#parts.settings;
    if (ids === undefined || releases === undefined) return undefined;
    for (const id of ids) {
      const type = findIdentity(releases.of().history.events, id);
      const event = type?.name ?? id;
      if (type?.dropped !== undefined || (type?.ids ?? [id]).some((one) => ignored.includes(one))) continue;
      if (type !== undefined && releases.isNewer(type)) return event;
      this.#warnOfSkipped(event, offset);
    }
    return undefined;
  }

  #warnOfSkipped(event: string, offset: number): void {
    const message = (): string =>
      `${show(this.#label)} has passed events of the type ${event} in batch ${offset}, which this release does not ` +
      'define, and will not get them again. Define the type, give its name as an alias, or name it in `drop`';
    this.#parts.settings.warn('EventsSkipped', { holder: this.#label, event, offset }, message);
  }

  /**
   * Updates `Checkpoint.versions` for a reader that cannot load rows, and warns of the tables that may have changed.
   *
   * @throws `MigrationMissed` if the reader has a name, and a release has changed rows that it may have copied
   */
  compareVersions({ versions: before, offset }: Checkpoint, isNamed: boolean): ReadonlyMap<string, string> {
    const all = tableVersions(this.#parts);
    const versions = new Map(this.tables.map((table) => [table, all.get(table)!.rows]));
    const { kinds, erasures } = this.#options;
    // A reader that filters by `kinds` cannot be keeping a copy.
    if (kinds !== undefined || erasures === 'handled') return versions;
    for (const [table, version] of versions) {
      const saved = before.get(table) ?? this.#versionUnderFormerName(before, table) ?? version;
      // A reader that is before the first batch will get every row.
      if (saved === version || offset === 0) continue;
      const isMigrated = saved !== UNKNOWN_VERSION && !all.get(table)!.isRebuilt;
      const hasRows = this.#parts.engine.tables.get(table)!.rowCountAt(Infinity) > 0;
      if (isNamed && isMigrated && hasRows) throw migrationMissed(this.#label, table);
      this.#warnOfRelease(table, 'or a restore has changed the rows of');
    }
    for (const table of before.keys()) if (!all.has(table)) this.#warnOfRelease(table, 'has renamed or removed');
    return versions;
  }

  warnOfErasure(table: string): void {
    const message = (): string =>
      `${show(this.#label)} does not get the rows of ${table} that were erased, so a copy keeps them. ` +
      `${LOAD_ADVICE}. If the subscriber keeps no copy, pass \`erasures: 'handled'\``;
    this.#parts.settings.warn('ErasureMissed', { holder: this.#label, table }, message);
  }

  warnOfLateAck(): void {
    const message = (): string =>
      `a former subscriber of ${show(this.#label)} has handled a message after its successor began, so a copy may ` +
      `have an older row. Let a handler end before the next attempt begins. ${LOAD_ADVICE}`;
    this.#parts.settings.warn('CopyOutdated', { holder: this.#label }, message);
  }

  /** The initial ignore list: the event types of this and earlier releases, if the reader lists its `events`. */
  #formerEvents(): readonly string[] {
    const { releases } = this.#parts.settings;
    if (releases === undefined || this.#options.events === undefined) return [];
    return releases.of().history.events.flatMap((type) => (releases.isNewer(type) ? [] : type.ids));
  }

  #versionUnderFormerName(versions: ReadonlyMap<string, string>, table: string): string | undefined {
    const { releases } = this.#parts.settings;
    const identity = releases && rootIdentityOf(table, 'tables', releases.of());
    return identity && [...versions].find(([name]) => hasName(identity, name))?.[1];
  }

  #warnOfRelease(table: string, what: string): void {
    const message = (): string =>
      `a release ${what} the table ${table}, and ${show(this.#label)} does not get that as changes. If it keeps a ` +
      `copy, that is now wrong. ${LOAD_ADVICE}`;
    this.#parts.settings.warn('CopyOutdated', { holder: this.#label, table }, message);
  }

  #isSelected({ table, key }: AnyChange, after: AnyChange['after']): boolean {
    if (after === undefined) return false;
    const { definitions, rules } = this.#parts.settings;
    const row = withOwnBytes(withRequiredKeys(after, definitions.get(table), rules));
    const insert: AnyChange = { table, key, kind: 'insert', before: undefined, after: row };
    const result: unknown = this.#options.where!(checked(insert) as never);
    refusePromise('where', result);
    return Boolean(result);
  }
}

function migrationMissed(holder: string, table: string): MemoirError {
  const message =
    `the subscription ${show(holder)} has stopped, because a release has changed the rows of ${table} without a ` +
    'batch: by a `migrate` step, a default, or a renamed or dropped field. If the subscriber keeps a copy of the ' +
    "rows, pass `initial: true`, which loads them again. If it keeps no copy, pass `erasures: 'handled'`, which " +
    'continues at its position';
  return new MemoirError('MigrationMissed', message, { holder, table });
}

/** Wraps a change to throw if `where` mistakes it for a row, which would silently select nothing. */
function checked(change: AnyChange): AnyChange {
  return new Proxy(change, {
    get(target, name) {
      if (name in target || !Object.hasOwn(change.after!, name)) return Reflect.get(target, name) as unknown;
      throw new MemoirError('OptionInvalid', `where gets a change, not a row: read \`after.${String(name)}\``);
    },
  });
}
