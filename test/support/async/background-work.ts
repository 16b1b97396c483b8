import { platform } from '../../../src/platform/platform.js';

// Background work pauses after a certain time, so a slow machine needs more turns of the event loop for it. Tests
// cannot wait for a fixed number of turns: they wait until no work is paused.

const { pause, idle: idleTurn } = platform;
const realTimeout = setTimeout;
let paused = 0;

const counted = (wait: () => Promise<void>) => (): Promise<void> => {
  // A wait on a fake timer may never end, and would keep `idle` from returning in all later files of this process.
  if (wait === idleTurn && setTimeout !== realTimeout) return wait();
  paused++;
  return wait().finally(() => paused--);
};
Object.assign(platform, { pause: counted(pause), idle: counted(idleTurn) });

/** Waits until all stores have ended their work in memory: checkpoints, indexes, encoding and removing history. */
export async function idle(): Promise<void> {
  for (;;) {
    await pause();
    if (paused === 0) return;
  }
}
