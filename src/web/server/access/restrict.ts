import type { Column, Condition, Link, Selection, Source } from '../../../query/facade.js';

/** Combines a query's own condition on a table with the restrictions that apply to that table. */
export type Guard = (table: string, where: Condition) => Condition;

/** Guards every read of a table: of rows, of related rows, for a `has`, and for a column of a group or an order. */
export function restrict<S extends Selection>(selection: S, guard: Guard): S {
  const source = <A extends Source>(read: A): A => ({ ...read, where: guard(read.table, condition(read.where)) });
  const column = (one: Column): Column => ({ ...one, via: one.via.map(source) });
  function condition(where: Condition): Condition {
    switch (where.kind) {
      case 'and':
      case 'or':
        return { kind: where.kind, of: where.of.map(condition) };
      case 'not':
        return { kind: 'not', of: condition(where.of) };
      case 'has':
        return { kind: 'has', link: source(where.link) };
      default:
        return where;
    }
  }
  const { group } = selection;
  return {
    ...source(selection),
    order: selection.order.map((term) => (term.column ? { ...term, column: column(term.column) } : term)),
    with: selection.with.map((included) => restrict(included, guard)),
    group: group && {
      keys: group.keys.map((key) => ({ ...key, column: column(key.column) })),
      measures: group.measures.map((one) => (one.column ? { ...one, column: column(one.column) } : one)),
      having: group.having,
    },
  };
}

/** The `has` conditions within a condition, without those nested in them, and whether each is within a `not`. */
export function linksIn(where: Condition, isNegated = false): { readonly link: Link; readonly isNegated: boolean }[] {
  if (where.kind === 'has') return [{ link: where.link, isNegated }];
  if (where.kind === 'not') return linksIn(where.of, true);
  return 'of' in where ? where.of.flatMap((inner) => linksIn(inner, isNegated)) : [];
}

/** The tables that a condition reads through relations, at any depth. */
export function tablesIn(where: Condition): string[] {
  return linksIn(where).flatMap(({ link }) => [link.table, ...tablesIn(link.where)]);
}

/** The number of reads of a table in a selection: its own, and one for each relation that it follows. */
export function countReads(selection: Selection): number {
  let reads = 0;
  restrict(selection, (_, where) => {
    reads++;
    return where;
  });
  return reads;
}
