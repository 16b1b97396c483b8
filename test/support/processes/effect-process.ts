/**
 * Emits events, which an effect sends to a receiver, until the process is killed: `node effect-process DIR SEED`. The
 * receiver listens on `DIR.socket`.
 */
import { writeSync } from 'node:fs';

import { openSender } from '../effects/event-sender.js';
import { TestRandom } from '../random/test-random.js';

const [dir, seed] = process.argv.slice(2) as [string, string];
const random = new TestRandom(Number(seed));
// After each second crash, the log has a new lineage, because entries may have been lost.
const { emit } = await openSender(dir, `${dir}.socket`, Number(seed) % 2 === 0 ? 'always' : { everyMs: 10 });
writeSync(1, 'open\n');
for (;;) {
  await Promise.all(Array.from({ length: 1 + random.below(8) }, emit));
  writeSync(1, 'emitted\n');
  await new Promise((resolve) => setTimeout(resolve, random.below(10)));
}
