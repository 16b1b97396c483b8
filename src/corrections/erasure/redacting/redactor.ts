import type { Row } from '../../../codecs/definitions/index-definition.js';
import { systemTableOf, systemTableOfRow } from '../../../codecs/schema/table-roles.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { withUnknownFields } from '../../../codecs/values/unknown-fields.js';
import {
  createBatch,
  kindOf,
  tupleOf,
  type AnyBatch,
  type AnyChange,
  type AnyEvent,
  type Meta,
} from '../../../log/batch.js';
import { RECORDING, withoutRecording } from '../../../log/batches/command-record.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';
import { keepOmissions } from '../../../log/format/event-coder.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import { storedRecordOf } from '../../../commands/recorded-commands/stored-record.js';
import { changesSession } from '../../../commands/sessions/outcomes.js';
import { isFiring } from '../../../commands/timers/fire-timer.js';
import type { ErasureParts } from '../erasure-parts.js';
import { Findings } from '../findings.js';
import { changeInline, isInlineName } from '../older-schemas/inline-values.js';
import { SAME_NAMES, type StoredNames, type StoredTable } from '../older-schemas/stored-names.js';
import { isNumeric, OWN } from '../places/links.js';
import { PlaceEraser } from '../places/place-eraser.js';
import { IN_RESULTS, IN_UNDEFINED, inProjection } from '../places/place-names.js';
import { TablePlaces } from '../places/table-places.js';
import { allRules } from '../targets/declared-fields.js';
import { keyId, rowId, type CommittedPlan, type ErasurePlan, type RowPatch } from '../targets/erasure-plan.js';
import { RecordedRules } from '../targets/recorded-rules.js';
import { patchedRow, RowPatches, withFields } from '../targets/row-patches.js';
import { byteSearch, EVERYTHING, rowSearch, type ByteSearch } from '../texts/byte-search.js';
import type { ReplacementCheck } from '../texts/check-replacements.js';
import { fixedTextsOf } from '../texts/fixed-texts.js';
import { DataRedactor, type Origin } from './data-redactor.js';
import { isEventCopy, redactedCopy } from './event-copies.js';
import { markedAsErased, RecordRedactor } from './record-redactor.js';
import type { UndefinedTables } from './undefined-tables.js';

/** Changes batches and rows as if the erased values had never been there. */
export class Redactor {
  /** The offset of the erasure's own batch. Later batches are not redacted. */
  last = Infinity;
  readonly findings = new Findings();
  readonly patches = new RowPatches();
  readonly places: PlaceEraser;
  /** The projection that each table of a projection belongs to. */
  readonly owners: Map<string, string>;
  /** The tables of projections whose rows are searched for the texts, in the states before an offset. */
  readonly searched: Map<string, number>;
  /** Set for the erasure of a store's own data; replicas and followers see only defined tables. */
  undefinedTables: UndefinedTables | undefined;
  readonly #plan: ErasurePlan;
  readonly #tables: ErasureParts['engine']['tables'];
  readonly #inTables: TablePlaces;
  readonly #data: DataRedactor;
  readonly #records: RecordRedactor;
  /** The offsets of batches about the erased row, as needed to redact copies of their events or `meta`. */
  readonly #ownBatches: Set<number>;
  readonly #hasRules: boolean;
  #search: { readonly patches: number; readonly mayChange: ByteSearch } | undefined;

  constructor(plan: ErasurePlan, { settings, engine }: Pick<ErasureParts, 'settings' | 'engine'>) {
    const { findings, patches } = this;
    this.#plan = plan;
    this.#tables = engine.tables;
    const projections: readonly ProjectionDefinition[] = settings.projections;
    this.owners = new Map(plan.owners);
    for (const { name, tables } of projections) for (const table of tables.keys()) this.owners.set(table, name);
    const places = new PlaceEraser(plan);
    this.places = places;
    this.#inTables = new TablePlaces({ settings, engine }, places, patches);
    for (const patch of plan.patches) patches.add(patch);
    for (const [input, offset] of plan.touched ?? []) findings.touch(input, offset);
    this.searched = new Map(plan.searched.map(([table, before = Infinity]) => [table, before]));
    this.#data = new DataRedactor(plan, { settings, patches, findings, places });
    this.#records = new RecordRedactor(this.#data, new RecordedRules(patches, engine.tables), findings);
    this.#ownBatches = new Set(plan.ownBatches);
    this.#hasRules = allRules(settings).some(({ table }) => patches.hasTable(table));
  }

  static of({ plan, offset }: CommittedPlan, parts: Pick<ErasureParts, 'settings' | 'engine'>): Redactor {
    const redactor = new Redactor(plan, parts);
    redactor.last = offset;
    return redactor;
  }

  /** The plan, extended by the findings of redacting. It is all that another store needs to repeat the erasure. */
  get committed(): CommittedPlan {
    const plan: ErasurePlan = {
      ...this.#plan,
      // Copy the patches: the plan may be frozen, and a refold can still end one if the commit is retried.
      patches: [this.#plan.patches[0], ...this.patches.all.slice(1).map((patch) => ({ ...patch }))],
      searched: Array.from(this.searched, ([table, before]) => (before === Infinity ? [table] : [table, before])),
      touched: [...this.findings.touched],
      owners: [...this.owners].filter(([table]) => this.searched.has(table)),
      ownBatches: [...this.#ownBatches],
      timerKeys: this.#data.timerKeys.all,
      outcomes: this.#data.outcomes.all,
    };
    return { plan, offset: this.last };
  }

  /** False for encoded batches that certainly stay as they are. */
  readonly mayChange: ByteSearch = (bytes) => {
    // Decode every batch: one that deletes an erased outcome may contain neither the key nor an erased string.
    if (!this.#data.outcomes.isEmpty) return true;
    const patches = this.patches.all.length;
    if (this.#search?.patches !== patches) this.#search = { patches, mayChange: this.#createSearch() };
    return this.#search.mayChange(bytes);
  };

  /** True if the input of a projection changes, as far as the redactor has seen. */
  affects(projection: ProjectionDefinition): boolean {
    const isPatched = [...projection.sources.keys()].some((table) => this.patches.hasTable(table));
    return isPatched || this.findings.firstTouched(projection) < Infinity;
  }

  /** Sets the validation of replaced data. Undefined turns it off. */
  checkWith(check: ReplacementCheck | undefined): void {
    this.#data.check = check;
  }

  /** Cleans a text that is not stored yet, such as the error of a delivery that was running during the erasure. */
  text(text: string): string {
    return this.places.distinctive.replace(text);
  }

  /** Erases values from the `meta` of a transaction that has no batch yet. */
  meta(meta: Meta, offset = this.last): Meta {
    return this.#data.meta(meta, { offset, isOwn: false });
  }

  /** Returns the same batch if it has no erased value. */
  batch(batch: AnyBatch, names = SAME_NAMES): AnyBatch {
    if (batch.offset > this.last) return batch;
    const record = storedRecordOf(batch.meta);
    const rest = record === undefined ? batch : createBatch({ ...batch, meta: withoutRecording(batch.meta) });
    const origin = this.#originOf(rest, names);
    if (this.places.isNamed(IN_RESULTS)) this.#data.outcomes.addIfCopy(batch, this.patches);
    if (record === undefined) return this.#batchWithoutRecord(rest, origin, names);
    let erased = this.#records.record(record, origin);
    if (this.#records.erasesDeclared(record, erased, batch.offset)) {
      this.findings.hasDeclaredValues = true;
      this.#data.outcomes.addFrom(batch);
    } else if (erased.input !== record.input) this.#data.outcomes.addFrom(batch);
    const redacted = this.#batchWithoutRecord(rest, origin, names);
    // Changes only to projection rows do not make the command record incomplete.
    const isBatchChanged = this.findings.changed.has(batch.offset) && differsBeyondOldOutcomes(rest, redacted);
    // Mark the record as erased, since replaying the command would reintroduce the erased values.
    if (isBatchChanged && erased.incomplete === undefined) erased = markedAsErased(erased);
    if (erased !== record) this.findings.changed.add(batch.offset);
    else if (redacted === rest) return batch;
    return createBatch({ ...redacted, meta: { ...redacted.meta, [RECORDING]: erased } });
  }

  /**
   * Like `batch`, for the copy of a batch in a snapshot. If the log does not retain that batch, this removes its
   * changes to refolded projections: those rows were never compared, and may contain unknown erased values.
   */
  batchOfSnapshot(batch: AnyBatch, names = SAME_NAMES): AnyBatch {
    const redacted = this.batch(batch, names);
    const changes = redacted.changes.filter(({ table }) => {
      const comparedFrom = this.searched.get(names.table(table)?.name ?? table) ?? Infinity;
      return comparedFrom === Infinity || batch.offset > comparedFrom;
    });
    return changes.length === redacted.changes.length ? redacted : createBatch({ ...redacted, changes });
  }

  /** Like `batch`, for events that only a mirror has. No projection is affected by them. */
  keptBatch(batch: AnyBatch): AnyBatch {
    const origin = { offset: batch.offset, at: batch.at, meta: batch.meta, isOwn: false };
    const events = mapChanged(batch.events, (event) => this.#data.keptEvent(event, origin));
    const meta = this.#data.timerKeys.inMeta(this.#meta(batch, origin), origin);
    return events === batch.events && meta === batch.meta ? batch : createBatch({ ...batch, events, meta });
  }

  #batchWithoutRecord(batch: AnyBatch, origin: Origin, names: StoredNames): AnyBatch {
    const { offset } = batch;
    const changes = mapChanged(batch.changes, (change) => this.#change(change, offset, names));
    const events = mapChanged(batch.events, (event) => this.#event(event, origin, names));
    keepOmissions(batch.events, events);
    const meta = this.#data.timerKeys.inMeta(this.#meta(batch, origin), origin);
    const id = batch.id === undefined || batch.hasGeneratedId === true ? batch.id : this.places.id(batch.id, origin);
    const hasOtherLabels = meta !== batch.meta || id !== batch.id;
    if (hasOtherLabels) this.findings.touchLabels(batch);
    if (hasOtherLabels || events !== batch.events) this.findings.changed.add(offset);
    else if (changes === batch.changes) return batch;
    return createBatch({ ...batch, id, changes, events, meta });
  }

  /**
   * Redacts a row. Returns the same row if it has no erased value, and undefined if the row is removed.
   *
   * @param offset the offset of a state with this version of the row
   */
  row(stored: string, key: unknown, row: Row, offset: number, names = SAME_NAMES): Row | undefined {
    const table = names.table(stored);
    if (table === undefined) {
      if (names.isDroppedAs(stored, this.#plan.patches[0].table) && this.#isErasedKey(key)) return undefined;
      return this.undefinedTables === undefined ? row : this.undefinedTables.row(stored, key, row, offset, names);
    }
    let redacted: Row | undefined = row;
    for (const patch of offset < this.last ? this.patches.at(table.name, key, offset) : [])
      redacted = redacted && patch.fields && this.#patched(redacted, patch, table, offset);
    redacted &&= this.#inPlaces({ table, key, given: row, row: redacted }, offset, names);
    if (redacted !== undefined && redacted !== row && table.hasDropped !== true)
      this.#data.check?.row(table.name, row, redacted);
    return redacted;
  }

  /** Redacts a row for which `isEventCopy` is true. Its key may change. */
  copy(table: string, row: Row, names = SAME_NAMES, state = this.last - 1): Row {
    const { offset = state, at, meta } = row as Partial<Pick<AnyBatch, 'offset'>> & Pick<AnyBatch, 'at' | 'meta'>;
    // A row without an offset, such as a stored result, counts once, however many states have it.
    const key = 'offset' in row ? undefined : this.#tables.get(table)?.keyOf(row);
    const site = key === undefined ? { offset } : { offset, row: rowId(table, key) };
    const origin = { ...site, at, meta, isOwn: this.#ownBatches.has(offset) };
    return redactedCopy(table, row, this.#data, this.#records, origin, names);
  }

  /** Applies a patch. In the erased row, also redacts undefined fields, which the caller cannot list in `fields`. */
  #patched(row: Row, patch: RowPatch, table: StoredTable, offset: number): Row {
    const { name, namesOf, droppedAs, withoutDropped, removed, fixed } = table;
    const inUndefined = (value: unknown): unknown =>
      this.places.withoutTexts(IN_UNDEFINED, value, OWN, { offset }, fixed);
    const isErasedRow = patch === this.patches.all[0];
    const erased = patch.where === undefined ? patch.fields!.map(([field]) => field) : [];
    const replaced = [...erased.flatMap(namesOf), ...erased.flatMap(droppedAs)];
    const object = (inlined: Row): Row => {
      const patched = patchedRow(
        withoutDropped(inlined, erased),
        patch,
        this.#tables.get(name)?.definition.shape,
        namesOf,
      );
      const isUndefined = (field: string): boolean => isInlineName(field) || removed.includes(field);
      const others = isErasedRow
        ? Object.keys(patched).filter((one) => isUndefined(one) && !replaced.includes(one))
        : [];
      return withFields(
        patched,
        others.map((one) => [one, inUndefined(patched[one])]),
        undefined,
      );
    };
    const nested = (value: unknown, field: string): unknown => {
      if (replaced.includes(field)) return undefined;
      return isErasedRow ? inUndefined(value) : value;
    };
    return changeInline(row, { object, nested });
  }

  /** Applies `eraseIn` to a row of a system table or a projection, and searches what is left of any row. */
  #inPlaces(
    { table, key, given, row }: { table: StoredTable; key: unknown; given: Row; row: Row },
    offset: number,
    names: StoredNames,
  ): Row | undefined {
    const { places } = this;
    const { name } = table;
    const state = this.#tables.get(name);
    if (isEventCopy(name, row) && (state === undefined || systemTableOf(state) !== undefined)) {
      const copy = this.copy(name, row, names, offset);
      return copy === row || equalPlain(state?.keyOf(copy), state?.keyOf(row)) ? copy : undefined;
    }
    const projection = this.owners.get(name);
    if (projection === undefined) {
      if (systemTableOf(state) === undefined) this.#inTables.search(table, key, given, row, offset);
      return row;
    }
    const fixed = state && fixedTextsOf(state.definition.shape);
    const whole = withUnknownFields(row);
    if (offset >= (this.searched.get(name) ?? 0) && !table.isOutdated) {
      // An older version of the folds may have copied the text from a table that they no longer read.
      if (places.distinctive.isIn(whole, fixed)) this.findings.touchTable(name, offset);
      return row;
    }
    if (!places.all.isIn(whole, fixed)) return row;
    const site = { offset, row: rowId(name, key) };
    const place = inProjection(projection);
    // The key of a projection's row says what it is about. A table gives it as a tuple, even if a batch does not.
    const [subject, ...otherParts] = tupleOf(key);
    const isOwn = otherParts.length === 0 && places.links.isUnmistakable(subject);
    const link = isOwn ? OWN : places.links.of(withUnknownFields(given));
    if (places.withoutTexts(place, whole, link, site, fixed) === whole) return row;
    const replace = <A>(value: A): A => places.replace(value, places.reaches(place, link), fixed);
    this.findings.changedBySearch.add(name);
    if (replace(key) !== key) {
      const { removedBySearch } = this.findings;
      removedBySearch.set(name, Math.min(offset, removedBySearch.get(name) ?? offset));
      return undefined;
    }
    return changeInline(row, { object: replace, nested: replace });
  }

  #isErasedKey(key: unknown): boolean {
    const [erased] = this.#plan.patches;
    return keyId(erased.table, key) === keyId(erased.table, erased.key);
  }

  #originOf(batch: AnyBatch, names: StoredNames): Origin {
    const { offset, at, changes, events, meta } = batch;
    const [{ table }] = this.#plan.patches;
    const inTable = changes.filter((change) => names.table(change.table)?.name === table);
    // The batch is about the erased row only if it changed no other row of the table, whose strings it may contain.
    const isOwn = inTable.length === 1 && this.#isErasedKey(inTable[0]!.key);
    if (isOwn && (this.places.hasValue([meta, events], OWN) || changes.some((change) => this.#hasEventCopy(change))))
      this.#ownBatches.add(offset);
    // The event and the `meta` of a timer come from the batch that has scheduled it.
    const fired = changes.find((change) => isFiring(batch, change))?.before;
    if (fired !== undefined && this.#ownBatches.has(fired['offset'] as number)) this.#ownBatches.add(offset);
    return { offset, at, meta, isOwn: isOwn || this.#ownBatches.has(offset) };
  }

  #hasEventCopy({ table, after }: AnyChange): boolean {
    const copies = after && systemTableOfRow(table, after)?.copies;
    return copies === 'events';
  }

  #change(change: AnyChange, offset: number, names: StoredNames): AnyChange | undefined {
    const { table, key } = change;
    const before = change.before && this.row(table, key, change.before, offset - 1, names);
    const after = change.after && this.row(table, key, change.after, offset, names);
    if (before === change.before && after === change.after) return change;
    // Attribute a dropped table to the erased row's table, whose name it once had.
    const present = names.table(table)?.name ?? this.#plan.patches[0].table;
    this.findings.touchTable(present, offset);
    if (!this.owners.has(present) || this.searched.get(present) === Infinity) this.findings.changed.add(offset);
    if (before === undefined && after === undefined) return undefined;
    return { table, key, kind: kindOf(before, after), before, after };
  }

  #event(event: AnyEvent, origin: Origin, names: StoredNames): AnyEvent {
    const redacted = this.#data.event(event, origin, names.event(event.type));
    // Only changes to converted events affect projections: folds never see the stored form.
    if (redacted !== event && names === SAME_NAMES) this.findings.touchEvent(event.type, origin.offset);
    return redacted;
  }

  #meta(batch: AnyBatch, origin: Origin): Meta {
    const erases = erasesOf(batch);
    if (erases === undefined) return this.#data.meta(batch.meta, origin);
    const { erases: _, ...given } = batch.meta;
    const meta = this.#data.meta(given, origin);
    const { old, key, ...rest } = erases;
    // The `meta` of a field erasure keeps the row's key, until the whole row is erased.
    const isNamed = key !== undefined && !this.patches.isGone(erases.table, key, batch.offset - 1);
    if (meta === given && old === undefined && (isNamed || key === undefined)) return batch.meta;
    return { ...meta, erases: isNamed ? { ...rest, key } : rest };
  }

  #createSearch(): ByteSearch {
    // A byte search cannot find an identifier that is stored as a number, or a key that a declaration computes.
    const { keys, eraseIn } = this.#plan;
    const hasNumber = tupleOf(this.#plan.patches[0].key).every(isNumeric) || keys.some(isNumeric);
    if (this.#hasRules || hasNumber || eraseIn.some(({ by }) => by !== undefined)) return EVERYTHING;
    const patches = this.patches.all.filter(({ table }) => this.#tables.has(table));
    const rows = rowSearch(patches.map(({ table, key }) => ({ table: this.#tables.get(table)!, key })));
    const texts = byteSearch([...this.#plan.texts.map(({ old }) => old), ...this.#plan.keys]);
    return (bytes) => rows(bytes) || texts(bytes);
  }
}

/** True if redacting changed a command's batch, ignoring the outcomes of earlier commands that the batch deletes. */
function differsBeyondOldOutcomes(batch: AnyBatch, redacted: AnyBatch): boolean {
  const partsOf = ({ id, meta, events, changes }: AnyBatch): readonly unknown[] => [
    id,
    meta,
    events,
    changes.flatMap((change): unknown => (changesSession(change) ? (change.after ?? []) : change)),
  ];
  return redacted !== batch && !equalPlain(partsOf(batch), partsOf(redacted));
}

/** Returns the same list if no item changes. Leaves out those for which `change` returns undefined. */
function mapChanged<A>(items: readonly A[], change: (item: A) => A | undefined): readonly A[] {
  const changed = items.map(change);
  if (changed.every((item, i) => item === items[i])) return items;
  return changed.filter((item) => item !== undefined);
}
