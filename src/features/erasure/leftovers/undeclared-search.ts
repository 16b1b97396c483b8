import type { Row } from '../../../codecs/definitions/index-definition.js';
import { systemTableOf } from '../../../codecs/schema/table-roles.js';
import { tupleOf, type AnyBatch, type AnyEvent, type Meta } from '../../../log/batch.js';
import { RECORDING } from '../../../log/batches/command-record.js';
import type { EventDefinition } from '../../../codecs/definitions/event.js';
import { rebuiltBy } from '../../../projections/building/projection-versions.js';
import type { EventRow } from '../../events/stream-state/stream-tables.js';
import { storedRecordOf } from '../../recorded-commands/stored-record.js';
import { commandOfTimer, type CommandData } from '../../timers/timer-row.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { UndeclaredData } from '../erasure-types.js';
import type { ErasurePlan, OldText, RowPatch } from '../targets/erasure-plan.js';
import { RowPatches } from '../targets/row-patches.js';
import { ERASED_TEXT } from '../texts/old-texts.js';
import { isCount, valuesIn } from '../texts/plain-values.js';
import { TextReplacer } from '../texts/text-replacer.js';

const OF_COMMANDS = ['command', 'outcome', 'code', 'traceparent', 'tracestate', RECORDING];
/** The properties of `meta` that memoir writes itself, other than `actor`. */
const OWN_META = new Set([...OF_COMMANDS, 'erases', 'merges', 'timer', 'undoes', 'undoesRange', 'upgrade']);
/** The properties of `meta` that a state machine adds. */
const OF_ENTRIES = ['index', 'term'];

/**
 * Finds data about an erased row that hold values which a string search cannot recognise as personal: events of types
 * that the release does not define, and `meta` and commands that declare no personal fields.
 */
export class UndeclaredSearch {
  readonly #events: ReadonlyMap<string, EventDefinition>;
  readonly #settings: ErasureParts['settings'];
  readonly #tables: ErasureParts['engine']['tables'];
  readonly #erased: RowPatch;
  /** The erased row, and the rows that are erased with it. */
  readonly #rows: RowPatches;
  /** The keys of `#rows`. Only the strings of a composite key count, since many rows share its numeric parts. */
  readonly #keys = new Set<unknown>();
  readonly #keyTexts: ReadonlySet<string>;
  /** The keys that identify whose data a value is. A small number is too common, unless it is the erased row's key. */
  readonly #tellingKeys: ReadonlySet<unknown>;
  /** The texts that show that data are about one of these rows. */
  readonly #marks: TextReplacer;
  readonly #distinctive: TextReplacer;
  readonly #found = new Map<string, UndeclaredData>();
  /** True if an erased field has had a number, a date or bytes. */
  #erasesNonText = false;

  constructor(
    { settings, engine }: ErasureParts,
    { patches: [erased], texts, spared }: ErasurePlan,
    cascaded: readonly RowPatch[],
    unchosen: readonly OldText[],
  ) {
    this.#events = settings.events;
    this.#settings = settings;
    this.#tables = engine.tables;
    this.#erased = erased;
    this.#rows = new RowPatches([erased, ...cascaded]);
    for (const parts of this.#rows.all.map(({ key }) => tupleOf(key)))
      for (const part of parts) if (parts.length === 1 || typeof part === 'string') this.#keys.add(part);
    this.#keys.delete('');
    this.#keyTexts = new Set(Array.from(this.#keys, String));
    const ownKey: readonly unknown[] = tupleOf(erased.key);
    this.#tellingKeys = new Set([...this.#keys].filter((key) => ownKey.includes(key) || !isCount(Number(key))));
    const keyTexts = Array.from(this.#tellingKeys, (key) => ({ old: String(key), by: '', isExact: true }));
    const distinctive = texts.filter(({ isEverywhere }) => isEverywhere);
    this.#marks = new TextReplacer(
      [...keyTexts, ...distinctive, ...unchosen.filter(({ isEverywhere }) => isEverywhere)],
      spared,
    );
    this.#distinctive = new TextReplacer(distinctive, spared);
  }

  /** The undeclared data. Empty if the erased fields only held strings, since the erasure finds copies of those. */
  get found(): readonly UndeclaredData[] {
    return this.#erased.fields === undefined || this.#erasesNonText ? [...this.#found.values()] : [];
  }

  /** Searches a batch that has not been redacted yet. */
  searchBatch(batch: AnyBatch): void {
    const { offset, meta, events, changes } = batch;
    const inTables = changes.filter(({ table }) => this.#rows.hasTable(table));
    const isOwn = inTables.length > 0 && inTables.every(({ table, key }) => this.#rows.of(table, key).length > 0);
    for (const event of events) this.#searchEvent(event, offset, isOwn);
    for (const { table, key, before, after } of changes)
      for (const row of [before, after]) if (row !== undefined) this.searchRow(table, key, row);
    // Skip the `meta` of a projection rebuild: its version number can equal the erased key by chance.
    if (rebuiltBy(batch) === undefined) this.searchMeta(meta, offset);
    const record = storedRecordOf(meta);
    if (record === undefined || record.inputRules !== undefined) return;
    if (this.#keepsValues(record.input) && (isOwn || this.#isAbout([record.input, record.user.id])))
      this.#add({ kind: 'command', name: record.name, offset });
  }

  /** Searches `meta` only if it names the erased row. Otherwise it may describe someone else, such as a clerk. */
  searchMeta(meta: Meta, offset: number): void {
    const given = givenMeta(meta, this.#settings);
    if (!this.#isAbout(given.map(([, value]) => value)) || this.#isDeclared(meta)) return;
    for (const [name, value] of given) if (this.#keepsValues(value)) this.#add({ kind: 'meta', name, offset });
  }

  /** Searches a row, including the event copy in a row of a timer, a delivery or `streamsAsState`. */
  searchRow(table: string, key: unknown, row: Row): void {
    if (systemTableOf(this.#tables.get(table))?.copies === 'events') {
      const copy = row as EventRow;
      const name = commandOfTimer(copy);
      const { input, inputRules } = copy.data as CommandData;
      if (name === undefined) this.#searchEvent(copy, copy.offset);
      else if (inputRules === undefined && this.#keepsValues(input) && this.#isAbout(input))
        this.#add({ kind: 'command', name, offset: copy.offset });
      this.searchMeta(copy.meta, copy.offset);
    }
    if (this.#rows.of(table, key).length === 0) return;
    const values = this.#erased.fields?.map(([name]) => row[name]);
    this.#erasesNonText ||= valuesIn(values).some((value) => typeof value !== 'string');
  }

  #searchEvent({ type, data, stream }: Omit<AnyEvent, 'position'>, offset: number, isOwn = false): void {
    // Every defined type declares its personal fields.
    if (this.#events.has(type)) return;
    if (this.#keepsValues(data) && (isOwn || this.#isAbout([data, stream])))
      this.#add({ kind: 'event', name: type, offset });
  }

  /** True if `personalMeta` says which row of these tables the `meta` belongs to, or that none is personal. */
  #isDeclared(meta: Meta): boolean {
    const rules = this.#settings.personalMeta;
    const hasOwner = rules?.some(
      ({ table, keyOf }) => this.#rows.hasTable(table) && keyOf(meta, undefined) !== undefined,
    );
    return hasOwner === true || rules?.length === 0;
  }

  #isAbout(data: unknown): boolean {
    return this.#marks.isIn(data) || valuesIn(data).some((value) => this.#tellingKeys.has(value));
  }

  #keepsValues(data: unknown): boolean {
    return valuesIn(data).some((value) => {
      if (typeof value !== 'string') return !this.#keys.has(value);
      if (this.#erased.fields !== undefined || value === ERASED_TEXT || this.#keyTexts.has(value)) return false;
      return !this.#distinctive.isIn(value);
    });
  }

  #add(data: UndeclaredData): void {
    const id = `${data.kind} ${data.name}`;
    if (!this.#found.has(id)) this.#found.set(id, data);
  }
}

/** The properties of `meta` that come from the program. */
export function givenMeta(
  meta: Meta,
  { machine }: ErasureParts['settings'],
): readonly (readonly [name: string, value: unknown])[] {
  return Object.entries(meta).filter(
    ([name]) => !OWN_META.has(name) && (machine === undefined || !OF_ENTRIES.includes(name)),
  );
}
