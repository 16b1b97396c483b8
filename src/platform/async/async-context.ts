// Work that serves many callers would inherit the `AsyncLocalStorage` context of the one that happens to start it, and
// keep that context alive. Such work starts through `detached`. See src/core/README.md#async-context.

import { currentReadScope, inReadScope } from './read-scope.js';

/** The class from `node:async_hooks`. It captures the context in which it is created. */
interface AsyncResource {
  runInAsyncScope<A>(work: () => A): A;
}

/** The class from `node:async_hooks`. */
interface AsyncLocalStorage<T> {
  run<A>(value: T, work: () => A): A;
  getStore(): T | undefined;
}

interface AsyncHooks {
  readonly AsyncResource?: new (type: string) => AsyncResource;
  readonly AsyncLocalStorage?: new <T>() => AsyncLocalStorage<T>;
}

interface Host {
  readonly process?: { getBuiltinModule?(name: string): AsyncHooks | undefined };
}

/** The symbol under which Node keeps the context in a resource. See lib/async_hooks.js in its source. */
const CONTEXT_KEY = 'context_frame';

const emptyScope = createEmptyScope();

/**
 * Runs `work`, and all that it starts, outside the caller's read scope and `AsyncLocalStorage` context. A browser has
 * only the former.
 */
export function detached<A>(work: () => A): A {
  if (currentReadScope() !== undefined) return inReadScope(undefined, () => detached(work));
  return emptyScope === undefined ? work() : emptyScope.runInAsyncScope(work);
}

/** Creates a resource without a context. Returns undefined if the runtime has no such resources. */
function createEmptyScope(): AsyncResource | undefined {
  try {
    const Resource = (globalThis as Host).process?.getBuiltinModule?.('node:async_hooks')?.AsyncResource;
    if (Resource === undefined) return undefined;
    const root = new Resource('memoir');
    // Clear the context by hand: this module may load during a request, and Node has no public API to leave it.
    for (const key of Object.getOwnPropertySymbols(root))
      if (key.description === CONTEXT_KEY) Reflect.set(root, key, undefined);
    return root;
  } catch {
    // Edge runtimes have stubs of Node's functions, which throw.
    return undefined;
  }
}

/** Gives a value to all that some work starts, until that work has settled. */
export class AsyncScope<T> {
  readonly #storage = createStorage<{ value: T | undefined }>();

  /** Undefined outside such work, and in a runtime without async contexts. */
  get value(): T | undefined {
    return this.#storage?.getStore()?.value;
  }

  async run(value: T, work: () => unknown): Promise<unknown> {
    if (this.#storage === undefined) return work();
    const call: { value: T | undefined } = { value };
    try {
      return await this.#storage.run(call, work);
    } finally {
      call.value = undefined;
    }
  }
}

function createStorage<T>(): AsyncLocalStorage<T> | undefined {
  try {
    const Storage = (globalThis as Host).process?.getBuiltinModule?.('node:async_hooks')?.AsyncLocalStorage;
    return Storage && new Storage<T>();
  } catch {
    // Edge runtimes have stubs of Node's functions, which throw.
    return undefined;
  }
}
