import { platform, type Platform } from '../../../src/platform/platform.js';

/** The waits of `platform.wait` that are not over, each with the stack of its caller. */
export const pendingWaits = new Set<Error>();

const { wait } = platform;
const observed: Platform['wait'] = (ms, signal) => {
  const origin = new Error(`a store waits for ${ms} ms`);
  pendingWaits.add(origin);
  return wait(ms, signal).finally(() => pendingWaits.delete(origin));
};
Object.assign(platform, { wait: observed });
