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
  let version: number | undefined;
  return {
    next(result, offset) {
      const { values } = result;
      if (result.version === version || (values === last && equal === equalPlain)) return;
      version = result.version;
      const value = result.resultOf(values);
      // A custom `equal` gets a copy, since it may change its arguments.
      const isEqual =
        last !== undefined &&
        (equal === equalPlain ? equalPlain(last, values) : equal(result.resultOf(last) as never, value as never));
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
  let version: number | undefined;
  return {
    next(result, offset, edit) {
      if (result.version === version) return;
      version = result.version;
      const isFirst = last === undefined;
      const changes = result.changesSince(last ?? [], isFirst ? undefined : edit);
      last = result.items;
      if (isFirst || !isEmpty(changes)) sink.next({ offset, value: changes });
    },
    error: (error) => sink.error(error),
  };
}

function isEmpty({ removed, added, moved, changed }: ResultChanges<unknown>): boolean {
  return removed.length + added.length + moved.length + changed.length === 0;
}
