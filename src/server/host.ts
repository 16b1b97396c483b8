/** What a server takes from its runtime besides the clocks and timers of `platform`. */
export const host = {
  /** Lets the event loop handle input and output. Unlike `platform.pause`, needs no `MessageChannel`. */
  pause: (): Promise<void> =>
    new Promise((resolve) => (typeof setImmediate === 'function' ? setImmediate(resolve) : setTimeout(resolve, 0))),
  randomBytes: (length: number): Uint8Array => crypto.getRandomValues(new Uint8Array(length)),
  fetch: (url: URL, init: RequestInit): Promise<Response> => fetch(url, init),
  logError: (error: unknown): void => console.error(error),
};
