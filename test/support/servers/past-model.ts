// A naive model of access to the past. It has every state as a list of rows, and searches them all for each question.

export type Name = 'projects' | 'tickets' | 'labels' | 'members';
export type ModelRow = { id: number; parent: number | null; isSecret: boolean; text: string };
export type State = Record<Name, readonly ModelRow[]>;

export type Rule =
  | { readonly isSecret: boolean }
  | { readonly not: Rule }
  | { readonly all: readonly Rule[] }
  | { readonly any: readonly Rule[] }
  | { readonly has: Relation; readonly where: Rule };

export interface Relation {
  readonly name: string;
  readonly source: Name;
  readonly from: 'id' | 'parent';
  readonly table: Name;
  readonly to: 'id' | 'parent';
  /** The table whose key the two fields hold, if the definitions tell. */
  readonly keyOf: Name | undefined;
  /** True if it leads back along a reference. */
  readonly isOwner: boolean;
}

/** An erasure of a whole row of `target`, and the tables whose history it has changed. */
export interface ModelErasure {
  readonly offset: number;
  readonly target: Name;
  readonly tables: readonly string[];
}

interface Moment {
  readonly offset: number;
  readonly isDenying: boolean;
  /** The state that the tested row comes from. */
  readonly rowOffset: number;
  /** The batch whose deleted rows also grant. */
  readonly deletedAt: number | undefined;
}

function tablesIn(rule: Rule): Name[] {
  if ('has' in rule) return [rule.has.table, ...tablesIn(rule.where)];
  if ('not' in rule) return tablesIn(rule.not);
  return 'isSecret' in rule ? [] : ('all' in rule ? rule.all : rule.any).flatMap(tablesIn);
}

export class PastModel {
  constructor(
    readonly states: readonly State[],
    readonly erasures: readonly ModelErasure[],
    readonly rules: Record<Name, Rule>,
    readonly tablesWithSetNull: ReadonlySet<Name>,
  ) {}

  rowAt(table: Name, id: number, offset: number): ModelRow | undefined {
    return this.states[offset]![table].find((row) => row.id === id);
  }

  /** The row with this key in a state, if it is visible. */
  visibleAt(table: Name, id: number, offset: number): ModelRow | undefined {
    const newest = this.states.findLastIndex((_, at) => this.rowAt(table, id, at) !== undefined);
    const isSuccessorHidden = newest > offset && this.#visibleRow(table, id, newest) === undefined;
    return isSuccessorHidden ? undefined : this.#visibleRow(table, id, offset);
  }

  /** As `visibleAt`, without regard to later rows with the same key. */
  #visibleRow(table: Name, id: number, offset: number): ModelRow | undefined {
    const row = this.rowAt(table, id, offset);
    if (row === undefined) return undefined;
    const last = this.#lastWith(table, id, offset);
    const deletedAt = this.#testedDeletion(table, id, offset);
    const passes = (at: number) =>
      this.#meetsNow(table, id, at, deletedAt) &&
      (deletedAt === undefined || this.#metAt(this.rules[table], this.rowAt(table, id, at), last));
    return passes(offset) && passes(last) ? row : undefined;
  }

  /** True if a stream that opens after a batch must tell that the batch has hidden or deleted the row. */
  hasLeft(table: Name, id: number, offset: number): boolean {
    const met = (at: number) => this.#metAt(this.rules[table], this.rowAt(table, id, at), at);
    const deletedAt = this.#testedDeletion(table, id, offset - 1);
    const isLeaving = this.#meetsNow(table, id, offset - 1, deletedAt) && !this.#meetsNow(table, id, offset, deletedAt);
    if (isLeaving && (deletedAt === undefined || met(offset - 1))) return true;
    const isCascade = tablesIn(this.rules[table]).some((name) => this.#deletedAt(name, offset).length > 0);
    if (!isCascade || !met(offset - 1) || met(offset)) return false;
    return this.#meetsNow(table, id, offset - 1, offset) && this.visibleAt(table, id, offset) === undefined;
  }

  #lastWith(table: Name, id: number, offset: number): number {
    let last = offset;
    while (last < this.#head && this.rowAt(table, id, last + 1) !== undefined) last++;
    return last;
  }

  #testedDeletion(table: Name, id: number, offset: number): number | undefined {
    const last = this.#lastWith(table, id, offset);
    return last < this.#head ? last + 1 : undefined;
  }

  #deletedAt(table: Name, offset: number): ModelRow[] {
    return this.states[offset - 1]![table].filter(({ id }) => this.rowAt(table, id, offset) === undefined);
  }

  /** The plain rule, with the related rows of one state. */
  #metAt(rule: Rule, row: ModelRow | undefined, offset: number): boolean {
    if (row === undefined) return false;
    if ('isSecret' in rule) return row.isSecret === rule.isSecret;
    if ('not' in rule) return !this.#metAt(rule.not, row, offset);
    if ('all' in rule) return rule.all.every((one) => this.#metAt(one, row, offset));
    if ('any' in rule) return rule.any.some((one) => this.#metAt(one, row, offset));
    const { from, table, to } = rule.has;
    const related = this.states[offset]![table].filter((one) => row[from] !== null && one[to] === row[from]);
    return related.some((one) => this.#metAt(rule.where, one, offset));
  }

  #meetsNow(table: Name, id: number, offset: number, deletedAt: number | undefined): boolean {
    const row = this.rowAt(table, id, offset);
    const at = { offset, isDenying: false, rowOffset: offset, deletedAt };
    return row !== undefined && this.#meets(this.rules[table], row, at);
  }

  get #head(): number {
    return this.states.length - 1;
  }

  #meets(rule: Rule, row: ModelRow, at: Moment): boolean {
    if ('isSecret' in rule) return row.isSecret === rule.isSecret;
    if ('not' in rule) return !this.#meets(rule.not, row, { ...at, isDenying: !at.isDenying });
    if ('all' in rule) return rule.all.every((one) => this.#meets(one, row, at));
    if ('any' in rule) return rule.any.some((one) => this.#meets(one, row, at));
    const { source, from, table, to, keyOf } = rule.has;
    const value = row[from];
    const unlinks = ({ offset, tables }: ModelErasure) =>
      offset > at.offset && tables.includes(source) && tables.includes(table);
    if (value === null) return at.isDenying && this.tablesWithSetNull.has(source) && this.erasures.some(unlinks);
    let since = at.rowOffset;
    while (since > at.offset && this.rowAt(source, row.id, since - 1)?.[from] === value) since--;
    const hasMatch = (rows: readonly ModelRow[], rowOffset: number) =>
      rows.some((one) => one[to] === value && this.#meets(rule.where, one, { ...at, rowOffset }));
    const present = this.states[this.#head]![table];
    const grants = (rows: readonly ModelRow[], rowOffset: number) =>
      hasMatch(rows, rowOffset) && (keyOf === undefined || !this.#isInsertedAfter(keyOf, value, since, rowOffset));
    const { isDenying, deletedAt } = at;
    if (!isDenying)
      return (
        grants(present, this.#head) ||
        (deletedAt !== undefined && grants(this.#deletedAt(table, deletedAt), deletedAt - 1))
      );
    if (hasMatch(present, this.#head) || hasMatch(this.#removedAfter(table, at.offset), at.offset)) return true;
    if (to === 'id' && this.rowAt(table, value, since) !== undefined) return false;
    return this.erasures.some(
      ({ offset, target, tables }) =>
        offset > at.offset && tables.includes(table) && !(rule.has.isOwner && target === source),
    );
  }

  #isInsertedAfter(table: Name, id: number, since: number, upTo: number): boolean {
    return this.states
      .slice(0, upTo + 1)
      .some((_, offset) => offset > since && this.rowAt(table, id, offset) && !this.rowAt(table, id, offset - 1));
  }

  /** The rows that are deleted or lose their parent. */
  #removedAfter(table: Name, after: number): ModelRow[] {
    return this.states.slice(after, -1).flatMap((state, index) =>
      state[table].filter(({ id, parent }) => {
        const next = this.rowAt(table, id, after + index + 1);
        return next === undefined || (this.tablesWithSetNull.has(table) && parent !== null && next.parent === null);
      }),
    );
  }
}
