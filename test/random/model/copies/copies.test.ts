// Random erasures from a projection that can only be searched. The model is the set of addresses that want mail.
import { describe, expect, it, onTestFinished } from 'vitest';

import { TestRandom } from '../../../support/random/test-random.js';
import { backgroundProjection, sqlMirror, subscriber, type Copy } from './copies.js';
import { DEPLOYMENTS, ERASED } from './deployments.js';

const { MEMOIR_SEED = '1', MEMOIR_SEEDS = '1' } = process.env;
const SEEDS = Array.from({ length: Number(MEMOIR_SEEDS) }, (_, i) => Number(MEMOIR_SEED) + i);
const ROUNDS = 3;

const emailOf = (id: string): string => `${id}@example.org`;

describe.each(Object.entries(DEPLOYMENTS))('%s', (name, deploy) => {
  it.each(SEEDS)('every copy loses the rows that an erasure removes, with seed %i', async (seed) => {
    const random = new TestRandom(100 * seed + Object.keys(DEPLOYMENTS).indexOf(name));
    const deployment = await deploy();
    const { reader } = deployment;
    const copies = {
      subscriber: subscriber(reader, name !== 'memory'),
      mirror: sqlMirror(reader),
      follower: backgroundProjection(reader),
    };
    const running = new Map<Copy, () => unknown>();
    const wanted = new Set<string>();

    async function ask(id: string, isWanted: boolean): Promise<void> {
      await deployment.ask({ id, email: emailOf(id), isWanted });
      if (isWanted) wanted.add(emailOf(id));
      else wanted.delete(emailOf(id));
    }

    async function stop(copy: Copy): Promise<void> {
      await running.get(copy)?.();
      running.delete(copy);
    }

    async function compare(): Promise<void> {
      const expected = [...wanted].sort();
      expect(reader.read((db) => Array.from(db['contacts']!.scan(), (row) => row['email']))).toEqual(expected);
      for (const [message, copy] of Object.entries(copies)) {
        if (!running.has(copy)) running.set(copy, await copy.start());
        await expect.poll(() => copy.emails().toSorted(), { message, timeout: 20_000, interval: 5 }).toEqual(expected);
      }
    }

    onTestFinished(async () => {
      for (const copy of Object.values(copies)) await stop(copy);
    });
    for (let round = 0; round < ROUNDS; round++) {
      const key = `erased${round}`;
      await ask(key, true);
      await compare();
      for (const copy of Object.values(copies)) if (random.bool(0.5)) await stop(copy);
      await ask(`other${random.below(3)}`, random.bool(0.7));
      // The erasure also removes this deletion from the log, before a stopped copy has read it.
      if (random.bool(0.3)) await ask(key, false);
      const { searched } = await deployment.erase(key, {
        eraseIn: ['projection:contacts', { place: 'command:ask', by: 'id' }, 'all:results'],
        texts: [emailOf(key)],
        ...(random.bool(0.5) && { fields: { email: ERASED } }),
      });
      expect(searched).toEqual(['contacts']);
      wanted.delete(emailOf(key));
      await compare();
    }
  });
});
