import { onAbort, type MemoirError, type Tables } from '../../../core/facade.js';
import { internalsOf, SETUP, type ProjectedStore, type Projection } from '../../../store/facade.js';
import { resumingStore } from './resuming-store.js';
import { isInterrupted, StoreSwitch, type Generation } from './store-switch.js';

type Projected = ProjectedStore<Tables>;

/** `project` across stores: each new store rebuilds the projection, since it may read the rows differently. */
export async function resumingProjection(
  sources: StoreSwitch,
  given: Projection,
  options: object = {},
): Promise<Projected> {
  const stores = new StoreSwitch(await build(sources, given, options));
  const present = (): Projected => stores.current.store;
  const { onError, readSnapshot } = internalsOf(present())[SETUP]!();
  const closing = new AbortController();
  let projection = given;
  const close = (failure?: MemoirError): void => {
    closing.abort();
    stores.end(failure);
    present().close();
  };
  const buildNext = (): Promise<Generation<Projected>> =>
    build(sources, projection, { ...options, snapshot: undefined }).catch(async (error: unknown) => {
      if ((error as Partial<MemoirError>).code !== 'OffsetCompacted') throw error;
      // The earlier batches are gone, so the projection resumes from a snapshot of its own state.
      const snapshot = await readSnapshot!(await present().snapshot().toBytes());
      return build(sources, projection, { ...options, snapshot });
    });
  const rebuild = async (): Promise<void> => {
    if (present().failure !== undefined) return close();
    try {
      const next = await buildNext();
      if (closing.signal.aborted) next.store.close();
      else stores.replace(next);
    } catch (error) {
      if (closing.signal.aborted || isInterrupted(sources.current, error)) return close();
      close(error as MemoirError);
      onError(error as MemoirError);
    }
  };
  stores.forEach(({ retired }) => {
    const stopListening = onAbort(retired, () => void rebuild());
    onAbort(closing.signal, stopListening);
  });
  return resumingStore(stores, {
    project: (inner: Projection, settings?: object) => resumingProjection(stores, inner, settings),
    get lag() {
      return stores.isBetween ? Math.max(1, sources.current.store.head - present().head) : present().lag;
    },
    get parked() {
      return present().parked;
    },
    get failure() {
      return stores.failure ?? present().failure;
    },
    async replay(offset: number, next?: Projection) {
      await stores.settled();
      await present().replay(offset, next);
      projection = next ?? projection;
    },
    close: () => close(),
    [Symbol.dispose]: () => close(),
  }) as Projected;
}

/** Builds the projection, and restarts if the source store is replaced meanwhile. */
async function build(sources: StoreSwitch, projection: Projection, options: object): Promise<Generation<Projected>> {
  for (;;) {
    await sources.settled();
    const source = sources.current;
    try {
      const store = await source.store.project(projection, options);
      if (!source.retired.aborted) return { store, retired: source.retired };
      store.close();
    } catch (error) {
      const isLast = sources.current === source && !sources.isBetween;
      if (isLast || !source.retired.aborted) throw error;
    }
  }
}
