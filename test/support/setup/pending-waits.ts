import { platform, type Platform } from '../../../src/platform/platform.js';

/**
 * The waits of `platform.wait` that are not over, each with the stack of its caller. A wait that is removed from this
 * set never resolves, which stops the loop that has called it.
 */
export const pendingWaits = new Set<Error>();

const { wait } = platform;
const observed: Platform['wait'] = async (ms, signal) => {
  const origin = new Error(`a store waits for ${ms} ms`);
  pendingWaits.add(origin);
  await wait(ms, signal);
  if (!pendingWaits.delete(origin)) await new Promise(() => {});
};
Object.assign(platform, { wait: observed });
