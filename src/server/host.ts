/** What a server takes from its runtime besides the time of day. */
export const host = {
  /** Milliseconds by a clock that never jumps. */
  elapsed: (): number => performance.now(),
  /** Resolves after the event loop has had a turn for input and output. */
  pause: (): Promise<void> =>
    new Promise((resolve) => (typeof setImmediate === 'function' ? setImmediate(resolve) : setTimeout(resolve, 0))),
  randomBytes: (length: number): Uint8Array => crypto.getRandomValues(new Uint8Array(length)),
  fetch: (url: URL, init: RequestInit): Promise<Response> => fetch(url, init),
  logError: (error: unknown): void => console.error(error),
};
