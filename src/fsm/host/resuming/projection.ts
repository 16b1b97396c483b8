import { onAbort, type MemoirError, type Tables } from '../../../core/facade.js';
import { internalsOf, SETUP, type ProjectedStore, type Projection, type StoreSetup } from '../../../store/facade.js';
import { resumingStore } from './resuming-store.js';
import { isInterrupted, StoreSwitch, type Generation } from './store-switch.js';

type Projected = ProjectedStore<Tables>;

/** Implements `project` across store replacements. Each new store rebuilds it, since it may read rows differently. */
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
  const close = (): void => {
    closing.abort();
    stores.end();
    present().close();
  };
  const updateStats = keepInStats(sources, stores, closing.signal);
  const buildNext = (): Promise<Generation<Projected>> =>
    build(sources, projection, { ...options, snapshot: undefined }).catch(async (error: unknown) => {
      if ((error as Partial<MemoirError>).code !== 'OffsetCompacted') throw error;
      // The earlier batches are gone, so the projection resumes from a snapshot of its own state.
      const snapshot = await readSnapshot(await present().snapshot().toBytes());
      return build(sources, projection, { ...options, snapshot });
    });
  const rebuild = async (): Promise<void> => {
    if (present().failure !== undefined) return stores.end();
    try {
      const next = await buildNext();
      if (closing.signal.aborted) return next.store.close();
      present().close();
      stores.replace(next);
    } catch (error) {
      if (closing.signal.aborted || (!sources.failure && isInterrupted(sources.current, error))) return close();
      stores.end(error as MemoirError);
      updateStats();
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
    close,
    [Symbol.dispose]: close,
  }) as Projected;
}

/**
 * Keeps a rebuilding or failed projection in the statistics of the current source, and measures its lag against that
 * source. Returns a function to call when the projection fails.
 */
function keepInStats(sources: StoreSwitch, stores: StoreSwitch<Projected>, closing: AbortSignal): () => void {
  let setup: StoreSetup;
  const update = (): void => setup.adoptStopped(stores.current.store, stores.failure);
  const stopWatching = sources.forEach(({ store }) => {
    setup = internalsOf(store)[SETUP]!();
    update();
  });
  onAbort(closing, stopWatching);
  return update;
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
