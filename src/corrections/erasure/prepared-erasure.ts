import { SYSTEM_TABLES, systemTableOf } from '../../codecs/schema/table-roles.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import { createBatch, type AnyBatch, type AnyChange, type Meta } from '../../log/batch.js';
import type { Erases } from '../../log/erasure/erasure-batch.js';
import { recordErasureOffset } from '../../log/system-catalog/erasures.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { deferredError } from '../../constraints/references/check-references.js';
import type { ErasureParts } from './erasure-parts.js';
import type { ErasurePlace } from './erasure-types.js';
import { CascadedTexts } from './places/cascaded-texts.js';
import { PlaceEraser } from './places/place-eraser.js';
import { inMirror, inProjection } from './places/place-names.js';
import { TablePlaces } from './places/table-places.js';
import { eraseCopies, eraseUnknownValues } from './redacting/erase-copies.js';
import { Redactor } from './redacting/redactor.js';
import { UndefinedTables } from './redacting/undefined-tables.js';
import { runningFollowers } from './refolding/followers.js';
import { tablesOf, type ProjectionCorrections } from './refolding/projection-corrections.js';
import { forEachInSlices, type History } from './storage/history.js';
import type { ErasableMirror } from './storage/mirrors.js';
import { allRules } from './targets/declared-fields.js';
import { rowId, type ErasurePlan, type RowPatch } from './targets/erasure-plan.js';
import {
  planErasure,
  statementChanges,
  writeErasure,
  type ErasureRequest,
  type PlanInput,
} from './targets/plan-erasure.js';
import { Referrers } from './targets/referrers.js';
import { correctingChanges, RowPatches } from './targets/row-patches.js';
import { byteSearch, EVERYTHING, rowSearch } from './texts/byte-search.js';
import { checkReplacements } from './texts/check-replacements.js';
import { OldTexts } from './texts/old-texts.js';

export interface ErasureAttempt {
  readonly parts: ErasureParts;
  readonly request: ErasureRequest;
  readonly history: History;
  readonly projections: ProjectionCorrections;
  readonly mirrors: readonly ErasableMirror[];
}

/** An erasure that has read the history of a store, and knows what to change in it. */
export class PreparedErasure {
  readonly redactor: Redactor;
  /** True if the history has the row, or values that are declared as its own. */
  isFound = false;
  readonly #cascaded: CascadedTexts;
  readonly #named: TablePlaces;
  readonly #attempt: ErasureAttempt;
  readonly #input: PlanInput;
  readonly #referrers: Referrers;
  readonly #plan: ErasurePlan;
  /** True if an already rewritten batch turned out to contain a projection row that must be removed or kept. */
  #isLate = false;
  #rewritten = 0;

  private constructor(attempt: ErasureAttempt, input: PlanInput, referrers: Referrers, named: TablePlaces) {
    const { parts, request } = attempt;
    this.#attempt = attempt;
    this.#referrers = referrers;
    this.#named = named;
    this.#input = { ...input, named: named.patches };
    this.#plan = planErasure(parts, request, this.#input);
    this.redactor = new Redactor(this.#plan, parts);
    this.redactor.undefinedTables = new UndefinedTables(parts, this.redactor);
    this.redactor.checkWith(checkReplacements(parts));
    this.#cascaded = new CascadedTexts(parts, referrers.cascaded);
  }

  /**
   * Reads the history and plans the erasure, without changing anything.
   *
   * @param onChange gets each batch that changes, other than in the projections that are folded again
   * @throws (rejects) the errors of `transact`, and those of replacements that do not fit
   */
  static async prepare(attempt: ErasureAttempt, onChange?: (before: AnyBatch, after: AnyBatch) => void) {
    const { parts, request, history, projections } = attempt;
    const { table, key, fields } = request;
    const deletion = statementChanges(parts, request);
    const referrers = new Referrers(parts.engine, parts.settings.references);
    const texts = await collectTexts(attempt);
    if (fields === undefined) await referrers.find(history, { table: table.name, key }, deletion);
    const input = { texts, patches: referrers.patches, named: [], searched: tablesOf(projections.searched) };
    const prepared = new PreparedErasure(attempt, input, referrers, await collectNamedFields(attempt, input));
    const { redactor } = prepared;
    const hasCascadedText = await prepared.#cascaded.read(history, deletion);
    const visit = (batch: AnyBatch): void => {
      const redacted = prepared.#searchBatch(batch);
      if (redacted !== batch) onChange?.(batch, redacted);
    };
    await history.forEachBatch(visit, (bytes) => redactor.mayChange(bytes) || hasCascadedText(bytes));
    redactor.undefinedTables!.checkPresent(history.head);
    if (history.floor > 1) await prepared.#searchState();
    await prepared.#redactMirrors(false);
    redactor.meta(request.meta, history.head + 1);
    prepared.isFound = texts.hasRow || redactor.findings.hasDeclaredValues;
    await projections.refold(history, redactor);
    return prepared;
  }

  /** Erases the values from the events that mirrors have kept, unless the erasure is going to be refused. */
  async eraseFromMirrors(): Promise<void> {
    if (this.#attempt.mirrors.length > 0 && this.places().open.length === 0) await this.#redactMirrors(true);
  }

  /** A mirror that fails is a place in which values may remain. It reports the cause itself. */
  async #redactMirrors(isErasure: boolean): Promise<void> {
    const { mirrors, history } = this.#attempt;
    const { redactor } = this;
    const search = (batch: AnyBatch): AnyBatch => {
      this.#cascaded.searchBatch(redactor.keptBatch(batch));
      return batch;
    };
    const redact = isErasure ? redactor.keptBatch.bind(redactor) : search;
    const site = { offset: history.head };
    for (const { name, redactEvents } of mirrors)
      await redactEvents(redact, isErasure).catch(() => redactor.places.found.addDoubt(inMirror(name), site));
  }

  /** Notes what changes in a batch and what stays. Returns it as the erasure leaves it. */
  #searchBatch(batch: AnyBatch): AnyBatch {
    const redacted = this.redactor.batch(batch);
    this.#cascaded.searchBatch(redacted);
    return redacted;
  }

  /** Searches the current state, since it can be older than the oldest retained batch. */
  async #searchState(): Promise<void> {
    const { parts, history } = this.#attempt;
    for (const name of history.tables) {
      const table = parts.engine.tables.get(name)!;
      await forEachInSlices(history.rows(name), (row) => {
        const { key } = changeOf(table, undefined, row);
        this.#cascaded.searchRow(name, key, this.redactor.row(name, key, row, history.head), history.head);
      });
    }
    const { places } = this.redactor;
    const { ids, streams } = parts.metadata.capture();
    await forEachInSlices(ids, (one) => places.id(one.id, one));
    await forEachInSlices(streams.keys(), (name) => places.losesStream(name, { offset: history.head }));
  }

  /** The names of the projections that cannot be folded again. */
  get searched(): readonly string[] {
    return [...this.#attempt.projections.searched.map(({ name }) => name), ...this.#unfoldedFollowers];
  }

  get #unfoldedFollowers(): readonly string[] {
    return runningFollowers(this.#attempt.parts).flatMap(({ name, canRefold }) => (canRefold ? [] : name));
  }

  /** The places in which values would remain, as far as the redactor has seen. */
  places(): Record<'open' | 'kept', readonly ErasurePlace[]> {
    const { request, history, projections } = this.#attempt;
    const { places } = this.redactor;
    const { found } = places;
    const site = { offset: history.head };
    this.#cascaded.report(places);
    for (const { table, key, offset } of this.#referrers.kept)
      found.addDoubt(table, { offset, row: rowId(table, key) });
    for (const { name } of projections.searched) found.addDoubt(inProjection(name), site);
    // The rows of a background projection are corrected only after the commit, so no search can confirm the result.
    for (const place of this.#unfoldedFollowers.map(inProjection)) {
      found.add(place, site, 'keep');
      if (!places.isNamed(place)) found.add(place, site, 'eraseIn');
    }
    return found.list(request);
  }

  /** Call before a stored batch is rewritten: it may have been appended after the history was read. */
  reach(offset: number): void {
    for (const _ of this.catchUp(offset));
    this.#rewritten = Math.max(this.#rewritten, offset);
  }

  /** Processes the batches that were appended since the history was read. Yields after each. */
  *catchUp(to = Infinity): Generator<undefined> {
    yield* this.#attempt.projections.catchUp(this.redactor, to, (offset) => {
      this.#isLate ||= offset <= this.#rewritten;
    });
  }

  /**
   * False if newly appended batches invalidate the plan. Nothing else may run between this call and `append`.
   *
   * @param comparesOthers whether to consider the values written to other rows since the history was read
   */
  isCurrent(comparesOthers: boolean): boolean {
    const { parts, request, history, projections } = this.#attempt;
    const { committer } = parts;
    const { texts } = this.#input;
    this.redactor.last = Infinity;
    this.redactor.checkWith(checkReplacements(parts));
    // Catching up also detects invalid replacements, which must not first fail while the log appends.
    for (const _ of this.catchUp());
    for (let offset = history.head + 1; offset <= committer.head; offset++) {
      const batch = committer.find(offset)!;
      if (this.#referrers.isOutdatedBy(batch)) return false;
      texts.addBatch(batch);
      if (comparesOthers) texts.compareBatch(batch);
      this.#cascaded.collect(batch);
      this.#named.collectBatch(batch);
      this.#searchBatch(batch);
    }
    if (this.#named.patches.length > this.#input.named.length) return false;
    if (this.#isLate || projections.isOutdated(this.redactor)) return false;
    return equalPlain(this.#plan, planErasure(parts, request, this.#input));
  }

  /** Commits the transaction that erases the row and the data derived from it. */
  append(): AnyBatch {
    const { parts, request } = this.#attempt;
    const { table, key, fields } = request;
    const erases: Record<string, unknown> = { table: table.name, key };
    if (fields !== undefined) erases['fields'] = Object.keys(fields);
    const meta: Meta = { ...request.meta, erases };
    return parts.transactions.append((tx) => {
      const changes = this.#write(tx);
      Object.assign(erases, this.#changedTables(), { old: this.redactor.committed.plan });
      if (tx.readOnlyDates) lockDates(meta);
      return changes;
    }, meta);
  }

  #write(tx: OpenTransaction): readonly AnyChange[] {
    const { parts, request, projections } = this.#attempt;
    const { redactor } = this;
    const { engine, offset, at, id } = tx;
    redactor.last = offset;
    writeErasure(tx, request, this.#input.named);
    eraseUnknownValues(tx, request, redactor);
    const changes = engine.changes(changeOf);
    const broken = deferredError(tx, parts.settings.references, changes);
    if (broken !== undefined) throw broken;
    parts.projector?.recordVersions(tx);
    const own = redactor.batch(createBatch({ offset, at, id, meta: request.meta, changes, events: [] }));
    projections.write(tx, own, redactor);
    for (const { name } of SYSTEM_TABLES)
      if (systemTableOf(engine.tables.get(name))?.copies !== undefined) eraseCopies(tx, name, redactor);
    const exceeded = parts.quotas.error();
    if (exceeded !== undefined) throw exceeded;
    recordErasureOffset(tx, offset);
    redactor.checkWith(undefined);
    return correctingChanges(tx, redactor.patches.all);
  }

  /** See `Erases`. */
  #changedTables(): Partial<Erases> {
    const { parts, request } = this.#attempt;
    const countOf = (table: string): number => parts.engine.tables.get(table)!.rowCountAt(Infinity);
    const { patches, findings } = this.redactor;
    const others = [...patches.tables, ...findings.changedBySearch].filter((table) => table !== request.table.name);
    const removedFrom = request.fields === undefined ? [] : this.#tablesThatLoseRows();
    return {
      ...(request.fields === undefined && { rows: countOf(request.table.name) }),
      ...(others.length > 0 && { others: Object.fromEntries(others.map((table) => [table, countOf(table)])) }),
      ...(removedFrom.length > 0 && { removedFrom }),
    };
  }

  /** Ignores the rows that a refold removes from the history and inserts again. */
  #tablesThatLoseRows(): readonly string[] {
    const { patches, findings } = this.redactor;
    const isLost = ({ table: name, key, fields }: RowPatch): boolean => {
      const table = this.#attempt.parts.engine.tables.get(name)!;
      return fields === undefined && table.rowByKey(table.toPrimaryKey(key)) === undefined;
    };
    return [...new Set([...patches.all.filter(isLost).map(({ table }) => table), ...findings.removedBySearch.keys()])];
  }
}

/** Finds the values that the fields in `eraseIn` have had in the person's own rows. */
async function collectNamedFields({ parts, request, history }: ErasureAttempt, input: PlanInput): Promise<TablePlaces> {
  const plan = planErasure(parts, request, input);
  const fields = new TablePlaces(parts, new PlaceEraser(plan), new RowPatches(plan.patches));
  if (fields.named.size > 0) await history.forEachBatch((batch) => fields.collectBatch(batch));
  for (const name of history.floor > 1 ? fields.named.keys() : []) {
    const table = parts.engine.tables.get(name)!;
    await forEachInSlices(history.rows(name), (row) =>
      fields.collectRow(name, changeOf(table, undefined, row).key, row, history.head),
    );
  }
  return fields;
}

async function collectTexts({ parts, request, history }: ErasureAttempt): Promise<OldTexts> {
  const { table, key } = request;
  const replacements = allRules(parts.settings).flatMap(({ fields }) => [...fields.values()]);
  const texts = new OldTexts(request, replacements);
  texts.addRow(history.row(table.name, key));
  await history.forEachBatch((batch) => texts.addBatch(batch), rowSearch([request]));
  // Also read the rows as originally written: converted rows lack the fields that were dropped or migrated away.
  const hasOthers = history.hasOtherDefinitions;
  if (hasOthers) await history.forEachWrittenRow(table.name, (row) => texts.addWritten(row), rowSearch([request]));
  const { compared } = texts;
  if (compared?.length === 0) return texts;
  const search = compared === undefined ? EVERYTHING : byteSearch(compared);
  await history.forEachBatch((batch) => texts.compareBatch(batch), search);
  if (hasOthers) await history.forEachWrittenRow(table.name, (row) => texts.compareWritten(row), search);
  if (history.floor > 1) await forEachInSlices(history.rows(table.name), (row) => texts.compareRow(row));
  return texts;
}
