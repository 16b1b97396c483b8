import { equalPlain } from '../../codecs/values/equality.js';
import type { SafeSink } from '../../log/streams/safe-sink.js';
import { refusePromise } from '../../platform/async/promises.js';
import type { Equality, Stamped } from '../../engine/views/live/maintainer.js';
import type { Observer } from './live-result.js';
import type { Item } from './operator.js';
import type { ResultChanges } from './result-changes.js';

type Sink = SafeSink<Stamped<unknown>>;

/** Emits each result that differs from the last one that it emitted. */
export function resultObserver(sink: Sink, equal: Equality<never>): Observer {
  let last: readonly unknown[] | undefined;
  return {
    next(result, offset) {
      const { values } = result;
      if (values === last) return;
      const value = result.resultOf(values);
      const isEqual = last !== undefined && equal(result.resultOf(last) as never, value as never);
      refusePromise('equal', isEqual);
      if (isEqual) {
        // With deep equality, remember the newer list: it shares rows with later ones, so it compares faster. A custom
        // `equal` may tolerate small differences, so it must keep comparing with the last emitted list.
        if (equal === equalPlain) last = values;
        return;
      }
      last = values;
      sink.next({ offset, value });
    },
    error: (error) => sink.error(error),
  };
}

/** Emits how each result differs from the one before. The first one is compared with an empty list. */
export function changesObserver(sink: Sink): Observer {
  let last: readonly Item[] | undefined;
  return {
    next(result, offset) {
      if (result.items === last) return;
      const isFirst = last === undefined;
      const changes = result.changesSince(last ?? []);
      last = result.items;
      if (isFirst || !isEmpty(changes)) sink.next({ offset, value: changes });
    },
    error: (error) => sink.error(error),
  };
}

function isEmpty({ removed, added, moved, changed }: ResultChanges<unknown>): boolean {
  return removed.length + added.length + moved.length + changed.length === 0;
}
