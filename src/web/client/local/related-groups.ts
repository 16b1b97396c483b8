import { compileKey, idOfAll, type Included, type Run, type Selection } from '../../../query/facade.js';
import type { Row } from '../../protocol/mirror-table.js';
import { cached, compiledRows } from './coverage.js';
import { hasGroups } from './split-query.js';

type Key = Parameters<ReturnType<typeof compiledRows>>[1];

const keyOf = cached(({ from }: Included) => compileKey(from));

/** The groups and measures that the server has sent for the rows of a split query. */
export class RelatedGroups {
  /** The groups, by their part of the query, and by the id of the key that relates them. */
  readonly #values = new Map<Included, Map<unknown, unknown>>();

  /** @param result the server's result for the `groups` part of the split query */
  constructor(selection: Selection, result: unknown) {
    this.#collect(selection, result);
  }

  /** The groups related to a row. Undefined if the server's result has none for the row's join key. */
  of(included: Included, row: Row): unknown {
    return this.#values.get(included)?.get(idOfAll(keyOf(included)(row) ?? []));
  }

  /**
   * Puts the server's groups into a result on the local rows, replacing groups computed from partial data.
   *
   * @param server computes the groups of keys that the server has not sent. It ignores waiting commands, since a count
   * that included them would jump back when the server's count arrives.
   */
  fill(selection: Selection, value: unknown, run: Run, server: Run, key: Key = []): unknown {
    const results = listOf(selection, value);
    if (results.length === 0) return value;
    // Read the full rows again, since `select` may have omitted the join keys from the result.
    const filled = compiledRows(selection)(run, key, selection.after).map((row, i) => {
      const result = results[i]!;
      const related = selection.with.filter(hasGroups).map((one) => {
        const own = keyOf(one)(row);
        if (one.group === undefined) return [one.name, this.fill(one, result[one.name], run, server, own)];
        return [one.name, this.of(one, row) ?? (own ? groupsIn(server, one, own) : result[one.name])];
      });
      return { ...result, ...Object.fromEntries(related) } as Row;
    });
    return selection.one ? filled[0] : filled;
  }

  #collect(selection: Selection, value: unknown): void {
    for (const one of selection.with.filter(hasGroups))
      for (const row of listOf(selection, value)) {
        if (one.group === undefined) this.#collect(one, row[one.name]);
        else this.#values.getOrInsertComputed(one, () => new Map()).set(idOfAll(keyOf(one)(row) ?? []), row[one.name]);
      }
  }
}

function groupsIn(run: Run, included: Included, key: Key): unknown {
  const groups = compiledRows(included)(run, key, included.after);
  return included.one ? groups[0] : groups;
}

function listOf({ one }: Selection, value: unknown): readonly Row[] {
  if (value === null) return [];
  return (one ? [value] : value) as readonly Row[];
}
