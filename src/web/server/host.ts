import { knownHeapLimit, platform } from '../../core/facade.js';

/** Captured at load time, so that a test's fake timers do not stop the server. Unused if Jest has already faked it. */
const immediate = typeof setImmediate === 'function' && !('clock' in setImmediate) ? setImmediate : undefined;

/** What a server takes from its runtime besides the clocks and timers of `platform`. */
export const host = {
  /** Lets the event loop handle input and output. */
  pause(): Promise<void> {
    if (immediate === undefined && typeof MessageChannel === 'function') return platform.pause();
    return new Promise((resolve) => (immediate === undefined ? setTimeout(resolve, 0) : immediate(resolve)));
  },
  heapLimit: knownHeapLimit,
  isBun: (): boolean => 'Bun' in globalThis,
  randomBytes: (length: number): Uint8Array => crypto.getRandomValues(new Uint8Array(length)),
  randomId: (): string => crypto.randomUUID(),
  fetch: (url: URL, init: RequestInit): Promise<Response> => fetch(url, init),
  /** node:http or node:https, which unlike `fetch` can set the header Host. Any runtime with `openStores` has them. */
  http: (protocol: string) =>
    protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http'),
  logError: (error: unknown): void => console.error(error),
};
