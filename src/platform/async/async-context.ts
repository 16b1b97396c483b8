// Work that serves many callers would inherit the `AsyncLocalStorage` context of the one that happens to start it, and
// keep that context alive. Such work starts through `detached`. See docs/design/transactions.md#async-context.

import { currentReadScope, inReadScope } from './read-scope.js';

/** The class from `node:async_hooks`. It captures the context in which it is created. */
interface AsyncResource {
  runInAsyncScope<A>(work: () => A): A;
}

/** The class from `node:async_hooks`. */
interface AsyncLocalStorage<T> {
  run<A>(value: T, work: () => A): A;
  getStore(): T | undefined;
  disable(): void;
}

interface AsyncHooks {
  readonly AsyncResource?: new (type: string) => AsyncResource;
  readonly AsyncLocalStorage?: new <T>() => AsyncLocalStorage<T>;
}

interface Host {
  readonly process?: { getBuiltinModule?(name: string): AsyncHooks | undefined };
}

/**
 * The symbols under which Node keeps the context in a resource: up to version 22, and from 24 on. See
 * lib/async_hooks.js and lib/internal/async_local_storage in its source.
 */
const CONTEXT_KEYS: readonly unknown[] = ['kResourceStore', 'context_frame'];

const createEmptyScope = emptyScopes();

/**
 * Runs `work`, and all that it starts, outside the caller's read scope and `AsyncLocalStorage` context. A browser has
 * only the former.
 */
export function detached<A>(work: () => A): A {
  if (currentReadScope() !== undefined) return inReadScope(undefined, () => detached(work));
  return createEmptyScope === undefined ? work() : createEmptyScope().runInAsyncScope(work);
}

/** Returns a function that creates a resource without a context; undefined if the runtime has no such resources. */
function emptyScopes(): (() => AsyncResource) | undefined {
  try {
    const Resource = (globalThis as Host).process?.getBuiltinModule?.('node:async_hooks')?.AsyncResource;
    if (Resource === undefined) return undefined;
    const create = (): AsyncResource => new Resource('memoir');
    const root = create();
    // Clear the context by hand: this module may load during a request, and Node has no public API to leave it.
    for (const key of Object.getOwnPropertySymbols(root))
      if (CONTEXT_KEYS.includes(key.description)) Reflect.set(root, key, undefined);
    // Work never runs in `root` itself: up to Node 22, `run` and `enterWith` write to the current resource.
    return () => root.runInAsyncScope(create);
  } catch {
    // Edge runtimes have stubs of Node's functions, which throw.
    return undefined;
  }
}

/** Gives a value to all that some work starts, until that work has settled. */
export class AsyncScope<T> {
  readonly #storage = createStorage<{ value: T | undefined }>();
  #running = 0;

  /** Undefined outside such work, and in a runtime without async contexts. */
  get value(): T | undefined {
    return this.#running > 0 ? this.#storage?.getStore()?.value : undefined;
  }

  async run(value: T, work: () => unknown): Promise<unknown> {
    if (this.#storage === undefined) return work();
    const call: { value: T | undefined } = { value };
    this.#running++;
    try {
      return await this.#storage.run(call, work);
    } finally {
      call.value = undefined;
      // Up to Node 22, an enabled storage slows down every promise, and is never garbage-collected. `run` enables it
      // again: see `asyncLocalStorage.disable()` in Node's docs.
      if (--this.#running === 0) this.#storage.disable();
    }
  }
}

function createStorage<T>(): AsyncLocalStorage<T> | undefined {
  try {
    const Storage = (globalThis as Host).process?.getBuiltinModule?.('node:async_hooks')?.AsyncLocalStorage;
    const storage = Storage && new Storage<T>();
    // Try this method now, since an edge runtime may have only a stub of it, which throws.
    storage?.disable();
    return storage;
  } catch {
    return undefined;
  }
}
