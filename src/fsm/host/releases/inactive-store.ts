// The store of a machine, for the code of a release that the machine does not run. Views and batches refuse a table
// when it is read. Diffs, streams and forks refuse at the start, if they could show such a table.

import type { Tables } from '../../../core/facade.js';
import {
  IS_PAUSED,
  isSubscription,
  PAST,
  selectedParts,
  type PastReads,
  type Projection,
  type ReadableStore,
} from '../../../store/facade.js';
import type { TableRefusals } from './inactive-reads.js';

type Method = (...args: never[]) => unknown;

/** Gets the method of the store, and the arguments of the call. */
type Guard = (read: <A = object>(...args: unknown[]) => A, ...args: never[]) => unknown;

type Guards = Readonly<Record<string | symbol, Guard>>;

interface Step {
  readonly batch: object | undefined;
  readonly view?: object;
}

export function inactiveStore(store: ReadableStore<Tables>, refusals: TableRefusals): ReadableStore<Tables> {
  const guards: Guards = { ...readGuards(refusals), ...stepGuards(refusals), ...streamGuards(refusals) };
  const get = (_: object, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(store, name);
    if (typeof member !== 'function') return member;
    const read = (member as Method).bind(store);
    return Object.hasOwn(guards, name) ? (...args: never[]) => guards[name]!(read as never, ...args) : read;
  };
  // The target is not the store, since a proxy cannot replace a read-only property of its target.
  return new Proxy({}, { get }) as ReadableStore<Tables>;
}

function readGuards(refusals: TableRefusals): Guards {
  const view: Guard = (read, ...args) => refusals.view(read(...args));
  const batch: Guard = (read, ...args) => refusals.batch(read(...args));
  const query: Guard = (read, given, options) => read(refusals.query(given), options);
  const diff: Guard = (read, from, to, options?: { readonly tables?: readonly string[] }) => {
    refusals.check(options?.tables);
    return read(from, to, options);
  };
  const history: Guard = (read, table, ...args) => {
    refusals.check([table]);
    return read(table, ...args);
  };
  return {
    now: view,
    asOf: view,
    asOfAsync: async (read, ...args) => refusals.view(await read<Promise<object>>(...args)),
    read: query,
    live: query,
    snapshotThenFollow: query,
    batch,
    batchOf: batch,
    lastBatch: batch,
    diff,
    diffAsync: async (...args) => await diff(...args),
    history,
    historyAsync: async (...args) => await history(...args),
    async fork(read, options) {
      refusals.check(undefined);
      return await read<Promise<object>>(options);
    },
    async project(read, projection: Projection, options) {
      refusals.check(sourcesOf([projection]));
      return inactiveStore(await read<Promise<ReadableStore<Tables>>>(projection, options), refusals);
    },
    [PAST]: (read) => inactivePast(read<PastReads>(), refusals),
  };
}

function stepGuards(refusals: TableRefusals): Guards {
  const guardStep = (step: Step | undefined) =>
    step && { ...step, batch: refusals.batch(step.batch), ...(step.view && { view: refusals.view(step.view) }) };
  const search: Guard = (read, condition, options) => read(refusals.query(condition), options);
  return {
    firstWhere: (...args) => guardStep(search(...args) as Step),
    firstWhereAsync: async (...args) => guardStep((await search(...args)) as Step),
    steps(read, range) {
      const steps = read<Iterable<Step>>(range);
      return {
        *[Symbol.iterator]() {
          for (const step of steps) yield guardStep(step);
        },
      };
    },
    stepsAsync(read, range) {
      const steps = read<AsyncIterable<Step>>(range);
      return {
        async *[Symbol.asyncIterator]() {
          for await (const step of steps) yield guardStep(step);
        },
      };
    },
  };
}

function streamGuards(refusals: TableRefusals): Guards {
  const checkStream = (options?: object): void => refusals.check(tablesOf(options));
  return {
    changes(read, options?: object) {
      // A program starts its subscriptions once, and a deploy must not end them. They continue on the converted store.
      if (isSubscription(options) && refusals.canWaitFor(tablesOf(options)))
        return read({ ...options, [IS_PAUSED]: () => true });
      checkStream(options);
      return read(options);
    },
    follow(read, options?: object) {
      checkStream(options);
      return read(options);
    },
    consume(read, handler, options?: object) {
      checkStream(options);
      return read(handler, options);
    },
  };
}

function inactivePast(past: PastReads, refusals: TableRefusals): PastReads {
  return {
    ...past,
    workAt(point, work, options) {
      refusals.check(sourcesOf(options.projections));
      return past.workAt(point, (view, ...args) => work(refusals.view(view), ...args), options);
    },
    timeline(query, options) {
      refusals.check(sourcesOf((options as { readonly projections?: unknown }).projections));
      return past.timeline(refusals.query(query), options);
    },
  };
}

/** The tables whose changes a stream selects; undefined for all. */
function tablesOf(options: object | undefined): readonly string[] | undefined {
  return selectedParts({ ...options })?.tables;
}

/** Skips invalid values, which the store reports. */
function sourcesOf(projections: unknown): readonly string[] {
  const all = (Array.isArray(projections) ? projections : []) as readonly (Partial<Projection> | undefined)[];
  return all.flatMap((one) => Object.keys(one?.sources ?? {}));
}
