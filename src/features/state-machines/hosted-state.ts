import { releaseDigests } from '../../codecs/schema-history/add-release.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch, Meta } from '../../log/batch.js';
import type { LogEntry } from '../../log/byte-log.js';
import { BODY_BYTES_MAX } from '../../log/format/frame.js';
import { schemaInNotes } from '../../log/format/schema-notes.js';
import { activeReleaseIn, type ActiveRelease, type Digests } from '../../log/system-catalog/active-release.js';
import { deletedBeforeIn, deletedOffsetIn } from '../../log/system-catalog/deleted-history.js';
import { isNamed, sequencesToName } from '../../log/system-catalog/environment.js';
import { ErasedLineages } from '../../log/system-catalog/erased-lineages.js';
import { rebuildsIn, validSinceEntry } from '../../log/system-catalog/projection-dependencies.js';
import { endOfLineage } from '../../log/system-catalog/recoveries.js';
import { encodeBatch } from '../../txn/commit/encode-batch.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { requireEnvironmentFor, type EnvironmentSettings } from '../effects/environment.js';
import { checkSubscriptionEnvironment } from '../subscriptions/required-environment.js';
import { NO_LIMITS } from '../effects/outbox-change.js';
import type { ExpiryParts } from '../expiry/expiry-feature.js';
import type { EventParts } from '../events/events-feature.js';
import { writeStall } from '../memory-budget/write-stall.js';
import type { CommandRecorder, RecorderCommand } from '../recorded-commands/command-recorder.js';
import type { AnyCommand } from '../commands/command-types.js';
import { setCommands, type CommandSettings } from '../commands/commands-feature.js';
import { createRecorders } from '../recorded-commands/create-recorders.js';
import { checkReferencesInSlices } from '../references/check-stored-references.js';
import { checkRows, type CheckedParts } from '../schema-changes/check-rows.js';
import type { LoadedTables } from '../snapshots/loaded-tables.js';
import { digestsOf, indexText, type DigestedDefinitions, type DigestedSettings } from './active-release.js';
import { ConversionChecks } from './conversion-checks.js';
import { ErrorTexts } from './error-texts.js';
import { convertedEvents, keptTables } from './kept-tables.js';
import type { PurityWatch } from './purity-watch.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';

interface HostedSettings {
  readonly purityWatch: PurityWatch | undefined;
}

export type HostedParts = EventParts &
  CheckedParts &
  ExpiryParts & { readonly settings: DigestedSettings & EnvironmentSettings & HostedSettings & CommandSettings };

/** The content of an internal batch of a node, which no command wrote. */
export interface InternalWrites {
  readonly sequences?: Readonly<Record<string, number>>;
  /** Rows to put, by system table. */
  readonly rows?: Readonly<Record<string, readonly object[]>>;
}

/** What a node reads and writes in the store of its machine, beside commands. */
export class HostedState {
  readonly erasedLineages: ErasedLineages;
  readonly #parts: HostedParts;
  readonly #errorTexts: ErrorTexts;
  #release: { readonly value: ActiveRelease; readonly of: unknown } | undefined;

  constructor(parts: HostedParts) {
    this.#parts = parts;
    this.#errorTexts = new ErrorTexts(parts);
    this.erasedLineages = new ErasedLineages(parts);
  }

  get release(): ActiveRelease {
    const { settings } = this.#parts.metadata;
    if (this.#release?.of !== settings) this.#release = { value: activeReleaseIn(settings), of: settings };
    return this.#release.value;
  }

  get deletedBefore(): number {
    return deletedBeforeIn(this.settings);
  }

  get deletedOffset(): number {
    return deletedOffsetIn(this.settings);
  }

  /** The sequences that are settings. */
  get settings(): ReadonlyMap<string, number> {
    return this.#parts.metadata.settings;
  }

  /** As `endOfLineage`. */
  endOf(lineage: string): number | undefined {
    return endOfLineage(lineage, this.#parts.log.lineage, this.settings);
  }

  /** False if an alias, a default or `drop` was edited after the activation. Only a conversion applies that. */
  get isAsActivated(): boolean {
    const releases = this.#parts.settings.releases!;
    const { history, release } = releases.of();
    const { schema, options } = releaseDigests(releases.own);
    return history.releases[release]?.schema === schema && history.releases[release].options === options;
  }

  /** Adds a release with the same tables to the history of the schema, as a conversion would. */
  continueAs(next: HostedState): void {
    this.#parts.settings.releases!.continueAs(next.#parts.settings.releases!.own, this.schema);
  }

  get hasEnvironment(): boolean {
    return isNamed(this.#parts.metadata.sequences);
  }

  /** The sequence values that the next batch must record to make `name` the log's environment. */
  environmentSequences(name: string | undefined): Readonly<Record<string, number>> {
    return sequencesToName(name, this.#parts.metadata.sequences, this.#parts.log.head + 1);
  }

  /** When the next row expires, in ms since 1970; Infinity if none does. */
  get nextExpiry(): number {
    return this.#parts.expirer.next();
  }

  get newestBatch(): AnyBatch | undefined {
    return this.#parts.metadata.newest;
  }

  /** The newest batch, as a folder would store it. */
  encodeNewestBatch(): LogEntry {
    const batch = this.newestBatch!;
    const format = this.#parts.written(batch);
    return { offset: batch.offset, body: encodeBatch(batch, format, BODY_BYTES_MAX), schema: format.schema };
  }

  /** 32 bits of the hash of the current state. */
  get shortHash(): number {
    return this.#parts.metadata.hash!.firstWord | 0;
  }

  /** What `shortHash` would be if the errors of all parked timers were empty. The hash is a sum over the rows. */
  get shortHashWithoutTexts(): number {
    return (this.shortHash - this.#errorTexts.firstWord) | 0;
  }

  /** As `writeStall`, for a snapshot that the consensus library is saving. */
  stallFor(saving: Promise<void>): Promise<unknown> | undefined {
    return writeStall(this.#parts, () => saving);
  }

  /** Undefined in production mode. */
  get purityWatch(): PurityWatch | undefined {
    return this.#parts.settings.purityWatch;
  }

  /** Replaces the commands in the settings of the store. */
  setCommands(commands: Readonly<Record<string, AnyCommand>>): void {
    setCommands(this.#parts.settings, commands, this.#parts.settings);
  }

  /** As `createRecorders`, for the tables of this store. */
  createRecorders(commands: readonly RecorderCommand[], option: unknown): ReadonlyMap<string, CommandRecorder> {
    const { definitions, onError } = this.#parts.settings;
    return createRecorders(commands, option, { definitionOf: (table) => definitions.get(table), onError });
  }

  digests(definitions: DigestedDefinitions): Digests {
    return digestsOf(definitions, this.#parts.settings);
  }

  /** Call before a node writes anything. @throws `DefinitionInvalid` if the release has effects, but no environment */
  checkEffects(): void {
    const { settings } = this.#parts;
    if (settings.outbox !== undefined) requireEnvironmentFor('effects', settings);
  }

  /** Throws if the release would refuse these options of `changes` for lack of an environment. */
  checkSubscription(options: object): void {
    checkSubscriptionEnvironment(this.#parts.settings, options);
  }

  /** The schema that this machine writes, with its history. */
  get schema(): StoreSchema {
    return schemaInNotes(this.#parts.written().schema.notes);
  }

  conversionFrom(written: StoreSchema): ConversionChecks {
    return new ConversionChecks(written, this.#parts.settings);
  }

  /** As `keptTables` and `convertedEvents`, for the activation of this release. */
  compareWith(active: HostedState, skipBackfill: readonly string[]): Record<'kept' | 'converted', readonly string[]> {
    const { mapping } = this.conversionFrom(active.schema);
    const next = { ...this.#parts.settings, releases: mapping.current.releases };
    return {
      kept: keptTables(mapping, active.#parts.settings, next, skipBackfill),
      converted: convertedEvents(mapping),
    };
  }

  /** The indexes of a table that another release lacks, or has with another key or without their uniqueness. */
  indexesLackingIn(other: HostedState, table: string): readonly string[] {
    const indexesOf = (state: HostedState) => state.#parts.settings.definitions.get(table)?.indexes ?? [];
    const offered = indexesOf(other).flatMap((index) => [index, { ...index, unique: false }].map(indexText));
    return indexesOf(this).flatMap((index) => (offered.includes(indexText(index)) ? [] : index.name));
  }

  /**
   * Requires a release to name the removed tables of a log-based projection in `drop`, since a cluster may lack the
   * history to rebuild them. For folds this only warns, since stored activations can have them.
   *
   * @throws `SchemaIncompatible`
   */
  checkRemovedProjections({ mapping, named: drop }: ConversionChecks): void {
    const { settings } = this.#parts;
    for (const { name: projection, from, tables, pipeline } of settings.projections) {
      const lost = [...tables.keys()].filter((table) => mapping.tableOf(table) === undefined && !drop.includes(table));
      if (from === 'rows' || lost.length === 0) continue;
      const message =
        `the new release removes ${lost.join(', ')} of the projection ${projection}, and only the whole history ` +
        `can bring those rows back. If that is intended, pass drop: ${JSON.stringify([...drop, ...lost])}`;
      if (pipeline !== undefined) throw new MemoirError('SchemaIncompatible', message, { projection });
      settings.warn('SnapshotPartDropped', { projection }, () => message);
    }
  }

  /** The sequence values that mark the projections just built by a conversion as valid from the next batch on. */
  builtSequences(): Readonly<Record<string, number>> {
    const { metadata, log } = this.#parts;
    const built = rebuildsIn(metadata.sequences).filter(([, since]) => since === log.head);
    return Object.fromEntries(built.map(([name]) => validSinceEntry(name, log.head + 1)));
  }

  /** Empties the newest batch, whose old rows may not be convertible. A snapshot needs only its entry index. */
  emptyNewestBatch(): void {
    this.#parts.metadata.emptyNewest();
  }

  /** Takes the tables out of a closed store. */
  takeTables(): LoadedTables {
    const engine = new Engine(new Map());
    engine.adopt(this.#parts.engine);
    return { engine, offset: this.#parts.log.head };
  }

  /** Appends a batch that no limit can refuse. No row expires in it, so it is the same under all definitions. */
  append({ sequences = {}, rows = {} }: InternalWrites, meta: Meta, id: string): number {
    const { transactions } = this.#parts;
    return transactions.append(
      (tx) => {
        // Run the projections' hook, because the first batch of a log must record their versions.
        if (tx.offset === 1) transactions.hooks.derive?.(tx, []);
        for (const [name, value] of Object.entries(sequences)) tx.setSequence(name, value);
        tx.limits = NO_LIMITS;
        for (const [table, all] of Object.entries(rows)) for (const row of all) tx.writer(table).put(row);
        return tx.engine.changes(changeOf);
      },
      meta,
      id,
    ).offset;
  }

  /** For the leader's trial conversion. @throws (rejects) `SchemaIncompatible` if a row does not fit the release */
  async checkRows(): Promise<void> {
    for await (const _ of inSlices(checkRows(this.#parts), SLICE_MS, platform));
  }

  /** As `ConversionChecks.checkSteps`, for the rows of this active release. */
  checkSteps(checks: ConversionChecks): Promise<void> {
    return checks.checkSteps(this.release.digests, async (search) => {
      const steps = search.searchRows(checks.mapping.written, this.#parts.engine);
      for await (const _ of inSlices(steps, SLICE_MS, platform));
    });
  }

  /** @throws (rejects) `RowInvalid` if a row refers to a missing one */
  checkReferences(): Promise<void> {
    return checkReferencesInSlices(this.#parts.engine, this.#parts.settings);
  }
}
