// The store of a machine, for the code of a release that the machine does not run. Views, batches and event streams
// refuse what differs when it is read. Diffs, streams of changes and forks refuse at the start, if they could show it.

import type { Tables } from '../../../core/facade.js';
import {
  IS_PAUSED,
  isSubscription,
  PAST,
  projectionOf,
  selectedParts,
  type PastReads,
  type Projection,
  type ReadableStore,
} from '../../../store/facade.js';
import type { Selection, ReadRefusals } from './inactive-reads.js';

type Method = (...args: never[]) => unknown;

/** Gets the method of the store, and the arguments of the call. */
type Guard = (read: <A = object>(...args: unknown[]) => A, ...args: never[]) => unknown;

type Guards = Readonly<Record<string | symbol, Guard>>;

interface AnyStream {
  read(range?: object): AsyncIterable<{ readonly type: string }>;
}

interface Step {
  readonly batch: object | undefined;
  readonly view?: object;
}

export function inactiveStore(store: ReadableStore<Tables>, refusals: ReadRefusals): ReadableStore<Tables> {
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

function readGuards(refusals: ReadRefusals): Guards {
  const batch: Guard = async (read, ...args) => refusals.batch(await read<Promise<object>>(...args));
  const query: Guard = (read, given, options) => read(refusals.query(given), options);
  const diff: Guard = async (read, from, to, options?: { readonly tables?: readonly string[] }) => {
    refusals.check(options?.tables);
    return await read(from, to, options);
  };
  const history: Guard = async (read, table, ...args) => {
    refusals.check([table]);
    return await read(table, ...args);
  };
  return {
    now: (read, ...args) => refusals.view(read(...args)),
    asOf: async (read, ...args) => refusals.view(await read<Promise<object>>(...args)),
    read: query,
    live: query,
    snapshotThenFollow: query,
    batch,
    batchOf: batch,
    lastBatch: (read) => refusals.batch(read()),
    diff,
    history,
    async fork(read, options) {
      refusals.check(undefined);
      refusals.checkEvents(undefined);
      return await read<Promise<object>>(options);
    },
    async project(read, projection: Projection, options) {
      checkProjections([projection], refusals);
      return inactiveStore(await read<Promise<ReadableStore<Tables>>>(projection, options), refusals);
    },
    [PAST]: (read) => inactivePast(read<PastReads>(), refusals),
  };
}

function stepGuards(refusals: ReadRefusals): Guards {
  const guardStep = (step: Step | undefined) =>
    step && { ...step, batch: refusals.batch(step.batch), ...(step.view && { view: refusals.view(step.view) }) };
  const search: Guard = (read, condition, options) => read(refusals.query(condition), options);
  return {
    firstWhere: async (...args) => guardStep((await search(...args)) as Step),
    steps(read, range) {
      const steps = read<AsyncIterable<Step>>(range);
      return {
        async *[Symbol.asyncIterator]() {
          for await (const step of steps) yield guardStep(step);
        },
      };
    },
  };
}

function streamGuards(refusals: ReadRefusals): Guards {
  const withKnownEvents = (options?: { readonly events?: unknown }) =>
    Array.isArray(options?.events) ? { ...options, events: refusals.knownEvents(options.events as string[]) } : options;
  const checked = (options?: object): object | undefined => {
    const { tables, events } = selectionOf(options);
    refusals.check(tables);
    refusals.checkEvents(events);
    return withKnownEvents(options);
  };
  return {
    changes(read, options?: object) {
      // A program starts its subscriptions once, and a deploy must not end them. They continue on the converted store.
      if (isSubscription(options) && refusals.canWaitFor(selectionOf(options)))
        return read({ ...withKnownEvents(options), [IS_PAUSED]: () => true });
      return read(checked(options));
    },
    follow: (read, options?: object) => read(checked(options)),
    consume: (read, handler, options?: object) => read(handler, checked(options)),
    stream: (read, name) => inactiveStream(read(name), refusals),
  };
}

function inactiveStream(stream: AnyStream, refusals: ReadRefusals): AnyStream {
  const read = (range?: object) => {
    const events = stream.read(range);
    return {
      async *[Symbol.asyncIterator]() {
        for await (const event of events) {
          refusals.checkEvents([event.type]);
          yield event;
        }
      },
    };
  };
  return new Proxy(stream, { get: (_, name): unknown => (name === 'read' ? read : Reflect.get(stream, name)) });
}

function inactivePast(past: PastReads, refusals: ReadRefusals): PastReads {
  return {
    ...past,
    workAt(point, work, options) {
      checkProjections(options.projections, refusals);
      return past.workAt(point, (view, ...args) => work(refusals.view(view), ...args), options);
    },
    foldStream(view, fold) {
      const evolve: typeof fold.by.evolve = (state, event: { readonly type: string }) => {
        refusals.checkEvents([event.type]);
        return fold.by.evolve(state, event as never);
      };
      return past.foldStream(view, { ...fold, by: { initialState: () => fold.by.initialState(), evolve } });
    },
    timeline(query, options) {
      checkProjections((options as { readonly projections?: unknown }).projections, refusals);
      return past.timeline(refusals.query(query), options);
    },
  };
}

function selectionOf(options: object | undefined): Selection {
  return selectedParts({ ...options }) ?? {};
}

/** Anything but a list is left for the store to refuse. */
function checkProjections(projections: unknown, refusals: ReadRefusals): void {
  for (const one of Array.isArray(projections) ? projections : []) {
    const { sources, events } = projectionOf('projection', one);
    refusals.check([...sources.keys()]);
    refusals.checkEvents([...events.keys()]);
  }
}
