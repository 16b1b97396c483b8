/** What a server takes from its runtime besides the time of day. */
export const host = {
  /** Milliseconds by a clock that never jumps. */
  elapsed: (): number => performance.now(),
  fetch: (url: URL, init: RequestInit): Promise<Response> => fetch(url, init),
  logError: (error: unknown): void => console.error(error),
};
