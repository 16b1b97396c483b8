import { equalPlain } from '../../codecs/values/equality.js';
import { MemoirError } from '../../platform/errors.js';
import { selectionOf, type Query } from '../query.js';
import { liveMembers, type Subject } from './live-maintainer.js';
import { changesObserver } from './observers.js';
import type { ResultChanges } from './result-changes.js';

/**
 * Wraps a query so that `store.live` emits the rows that were added, changed, moved and removed, instead of the whole
 * result. The first emission lists all rows as added.
 *
 * @throws `OptionInvalid` unless it gets a query whose result is a list
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { changesOf, queryOn } from 'memoir/query';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const store = createStore({ tables });
 * store.live(changesOf(queryOn(tables)('tasks'))).subscribe(({ added }) => console.log(added.length)); // 0, then 1
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * ```
 */
export function changesOf<R, V>(query: Query<readonly R[], V>): (view: V) => ResultChanges<R> {
  const selection = selectionOf(query);
  if (selection === undefined || selection.one) refuse('needs a query of memoir/query whose result is a list');
  const observe: Subject['observe'] = (sink, equal) => {
    if (equal !== equalPlain) refuse('cannot be combined with equal: no change may be left out');
    return changesObserver(sink);
  };
  const run = (): never => refuse('must be passed to store.live itself');
  return Object.assign(run, liveMembers({ selection, observe }));
}

function refuse(problem: string): never {
  throw new MemoirError('OptionInvalid', `changesOf(query) ${problem}`);
}
