// On the server's rows, a synced query gives the server's result. After optimistic updates, it may need rows that the
// client lacks: the next row beyond a limit, or the related rows of a row that enters the result. Rows synced for other
// queries must not fill such gaps. So a list is truncated after its last certain row, and a result that lacks anything
// else is marked as incomplete. A dangling reference left by a command also makes the result incomplete, unless the
// delete cascades: then the referring rows are omitted.

import {
  ALWAYS,
  compileCondition,
  compileKey,
  compileOrder,
  compileRead,
  compileTest,
  conjunctsOf,
  idOfAll,
  linksOf,
  Run,
  type Included,
  type Link,
  type Selection,
  type Source,
} from '../../../query/facade.js';
import { equalPlain } from '../../../core/facade.js';
import type { MirrorReference, Row } from '../../protocol/mirror-table.js';
import { cached, compiledRows, fieldsIn, hasLinks, rangeOf, type Coverage, type Range } from './coverage.js';
import type { RelatedGroups } from './related-groups.js';

/** A row that waiting commands have changed: as the server has it, and as it is now. */
export interface ChangedRow {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

type Key = NonNullable<Parameters<ReturnType<typeof compileRead>>[1]>;

const compiledTest = cached(compileTest);
const compiledExists = cached(({ table, where, key }: Source) => compileRead({ table, where, key, limit: 1 }));
const unfiltered = cached(({ table, key }: Source): Source => ({ table, key, where: ALWAYS }));
const referrers = cached(({ table, fields }: MirrorReference): Source => ({ table, key: fields, where: ALWAYS }));

/** Determines which part of one query result is certain after optimistic updates. */
export class OptimisticResult {
  isComplete = true;
  /** True if a list with a limit may lack rows at its end. */
  isShort = false;
  readonly value: unknown;
  readonly #run: Run;
  readonly #coverage: Coverage;
  readonly #changesOf: (table: string) => Iterable<ChangedRow>;
  readonly #groups: RelatedGroups | undefined;

  /** @param value the result of the selection on the view, which has the effects of the commands */
  constructor(
    selection: Selection,
    value: unknown,
    view: object,
    coverage: Coverage,
    changesOf: (table: string) => Iterable<ChangedRow>,
    groups: RelatedGroups | undefined,
  ) {
    this.#run = new Run(view);
    this.#coverage = coverage;
    this.#changesOf = changesOf;
    this.#groups = groups;
    this.value = this.#mayBeUncertain(selection) ? this.#cut(selection, [], value) : value;
  }

  /** True if commands may have made the result uncertain. Checks only changed rows, to stay fast for long results. */
  #mayBeUncertain(selection: Selection): boolean {
    if (selection.group !== undefined) return false;
    // Do not short-circuit: each call may clear `isComplete`.
    const isRelatedUncertain = selection.with.map((included) => this.#mayBeUncertain(included)).includes(true);
    if (!hasLinks(selection.where)) {
      // Thousands of commands may wait, so do not list their rows if the first moved one decides, or none can.
      if (selection.limit < Infinity) return isRelatedUncertain || !this.#moves(selection).next().done;
      if (selection.with.length === 0) return false;
    }
    const rows = this.#movedRows(selection);
    const lacksRelated = (row: Row): boolean =>
      selection.with.some((included) => {
        const key = compileKey(included.from)(row);
        if (key === undefined) return false;
        if (included.group !== undefined) return !this.#knowsGroups(included, row, key);
        const isMissing = included.one && !exists(included, key, this.#run);
        return isMissing || included.with.length > 0 || !this.#holdsAll(rangeOf(included, key));
      });
    return isRelatedUncertain || (selection.limit < Infinity ? rows.length > 0 : rows.some(lacksRelated));
  }

  /** Truncates each list after its last certain row. Unchanged values keep their object identity. */
  #cut(selection: Selection, key: Key, value: unknown): unknown {
    const { order, after, one, limit } = selection;
    if (limit === 0) return value;
    const reach = this.#coverage.reach({ ...rangeOf(selection, key), order, after }, this.#run.view);
    if (reach === 'all' && selection.with.length === 0) return value;
    const rows = compiledRows(selection)(this.#run, key, after);
    const compare = compileOrder(order);
    const certain = typeof reach === 'object' ? rows.filter((row) => compare(row, reach) <= 0) : rows;
    if (reach === undefined || (one && reach !== 'all' && certain.length === 0)) this.isComplete = false;
    const results = (one ? [value] : value) as readonly Row[];
    const kept = certain.flatMap((row, i) => this.#cutRelated(selection, row, results[i]!) ?? []);
    if (one) return kept[0] ?? null;
    this.isShort ||= kept.length < limit && (reach !== 'all' || rows.length === limit);
    return kept.length === results.length && kept.every((result, i) => result === results[i]) ? value : kept;
  }

  /** Truncates the related lists of a row. Returns undefined if the server will delete the row by cascade. */
  #cutRelated({ table, with: included }: Selection, row: Row, result: Row): Row | undefined {
    const wasComplete = this.isComplete;
    let kept = result;
    for (const one of included) {
      const key = compileKey(one.from)(row);
      if (key === undefined) continue;
      if (one.group !== undefined) {
        this.isComplete &&= this.#knowsGroups(one, row, key);
        continue;
      }
      const related = this.#cut(one, key, result[one.name]);
      const isCut = related !== result[one.name];
      if (related === null && this.#cascades(table, one, key, isCut)) {
        // The row is omitted, so its missing related rows do not make the result incomplete.
        this.isComplete = wasComplete;
        return undefined;
      }
      if (isCut) kept = { ...kept, [one.name]: related };
    }
    return kept;
  }

  /**
   * Called for a relation whose value is null. Returns true if commands have deleted the related row, and that delete
   * will cascade on the server. If they break the reference in another way, marks the result as incomplete.
   */
  #cascades(table: string, link: Link, key: Key, isLeftOut: boolean): boolean {
    const reference = this.#coverage.referenceOf(table, link);
    if (reference === undefined || (!isLeftOut && exists(unfiltered(link), key, this.#run))) return false;
    const { server } = this.#coverage;
    if (isLeftOut || exists(unfiltered(link), key, server) || this.#coverage.wasInserted(link.table, key)) {
      if (reference.onDelete === 'restrict') this.isComplete = false;
      return reference.onDelete === 'cascade';
    }
    // Null is also the server's result if the related row fails a `where`, or an access rule hides it.
    this.isComplete &&= conjunctsOf(link.where).length > 0 || exists(referrers(reference), key, server);
    return false;
  }

  /** True if the server has sent a row's related groups, or the client holds all rows needed to compute them. */
  #knowsGroups(included: Included, row: Row, key: Key): boolean {
    if (this.#groups?.of(included, row) !== undefined) return true;
    const { where, group } = included;
    const range = rangeOf(included, key);
    if (!this.#holdsAll({ ...range, conditions: range.conditions!.filter((one) => !hasLinks(one)) })) return false;
    const columns = [...group!.keys, ...group!.measures];
    const readsOtherRows = hasLinks(where) || columns.some(({ column }) => column?.via.length);
    return !readsOtherRows || !exists(unfiltered(included), key, this.#run);
  }

  /** The changes of a source's own rows that may affect their place in the result, or their related rows. */
  *#moves(source: Source & Partial<Selection>): Generator<ChangedRow> {
    const { key: own, where, order = [], with: included = [] } = source;
    const fields = [own, fieldsIn(where), ...order.map(({ path }) => path), ...included.map(({ from }) => from)].flat();
    for (const change of this.#changesOf(source.table)) {
      const { before, after } = change;
      if (!before || !after || fields.some((field) => !equalPlain(before[field], after[field]))) yield change;
    }
  }

  /** The old and new versions of rows whose place in the result, or whose related rows, commands may have changed. */
  #movedRows(source: Source & Partial<Selection>): readonly Row[] {
    const { where } = source;
    const changes = [...this.#moves(source)];
    const current: readonly Row[] = [
      ...changes.flatMap(({ after }) => (after ? [after] : [])),
      ...linksOf(where).flatMap((link) => this.#rowsWithOtherHas(source, link)),
    ];
    // Treat a `$has` as possibly true unless no local row matches and the client holds all candidate rows.
    const mayMatch = compileCondition(where, (link) => (row) => {
      const key = compileKey(link.from)(row);
      return key !== undefined && (exists(link, key, this.#run) || !this.#holdsAll(rangeOf(link, key)));
    });
    const isUndecided = (row: Row): boolean => !compiledTest(where)(row, this.#run) && mayMatch(row);
    if (hasLinks(where) && current.some(isUndecided)) this.isComplete = false;
    return [...current, ...changes.flatMap(({ before }) => (before ? [before] : []))];
  }

  /** The rows of a source for which the commands have changed the answer of one `$has`. */
  #rowsWithOtherHas({ table, where }: Source, link: Link): readonly Row[] {
    const keys = this.#movedRows(link).map(compileKey(link.key));
    const find = compileRead({ table, where: ALWAYS, key: link.from });
    return [...new Map(keys.map((key) => [idOfAll(key ?? []), key])).values()].flatMap((key) => {
      if (key === undefined || exists(link, key, this.#run) === exists(link, key, this.#coverage.server)) return [];
      const range = rangeOf({ table, where, key: link.from }, key);
      const conditions = range.conditions!.filter((condition) => !hasLinks(condition));
      // Rows that the server has had no reason to send may meet the condition now.
      if (exists(link, key, this.#run) && !this.#holdsAll({ ...range, conditions })) this.isComplete = false;
      return find(this.#run, key);
    });
  }

  #holdsAll(range: Range): boolean {
    return this.#coverage.reach(range, this.#run.view) === 'all';
  }
}

function exists(source: Source, key: Key, run: Run): boolean {
  return compiledExists(source)(run, key).length > 0;
}
