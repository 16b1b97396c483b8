import * as t from 'io-ts';

import { event } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync, until } from '../harness/outcome.js';
import { statement, step } from '../harness/part.js';
import type { Event } from '../harness/store-types.js';
import { KEYS, TEXTS } from './rows.js';

export const STREAMS = ['north', 'north-east'];

/** `no` tells the events of a program apart. */
export const Noted = t.strict({ no: t.number, person: t.string, text: t.string, amount: t.number });

/** An erasure leaves these events alone, unless the feature `personal fields` replaces the declaration. */
export const eventTypes = { Noted: event(Noted, { personal: [] }) };

export function expectEvents(found: readonly Event[], expected: readonly Event[]): void {
  const [a, b] = [found, expected].map((all) => all.map(({ data, position }) => ({ data, position })));
  expectMatch('the events of a stream', a, b);
}

export const events = feature({
  name: 'events',
  start(world, tookEffect) {
    const { model } = world;
    let drawn = 0;

    async function read(name: string): Promise<void> {
      const findsFloor = async (): Promise<boolean> =>
        (await attemptAsync(() => world.reader.stream(name).floor)).code !== 'OffsetCompacted';
      if (world.kind === 'read-only') await until('the reader notices that files were deleted', findsFloor);
      for (const store of world.stores) {
        const stream = store.stream(name);
        const readFrom = (from: number) => Array.fromAsync(world.readPast(() => stream.read({ from })));
        const floor = await world.readPast(() => stream.floor);
        const oldest = world.oldestRetained(store);
        const missing = model.streamOf(name).filter(({ offset, position }) => offset >= oldest && position! < floor);
        expectTrue('a stream lacks events of batches that are kept', missing.length === 0, missing);
        expectEvents(world.share(await readFrom(floor), 'copy'), model.eventsOf(name).slice(floor - 1));
        if (floor > 1)
          expectMatch('reading dropped events', (await attemptAsync(() => readFrom(1))).code, 'OffsetCompacted');
      }
    }

    return {
      options: () => ({ events: eventTypes }),
      statements: {
        emit: statement({
          weight: 4,
          draw: (random) => ({
            data: {
              no: ++drawn,
              person: random.pick(KEYS.people),
              text: random.pick(TEXTS),
              amount: random.between(1, 6),
            },
            ...(random.bool(0.8) && { stream: random.pick(STREAMS) }),
          }),
          run(tx, { data, ...options }) {
            const passed = { ...data };
            tx.emit('Noted', passed, options);
            world.share(passed, 'argument');
            tookEffect();
          },
        }),
        'stream head': statement({
          weight: 0.5,
          draw: (random) => random.pick(STREAMS),
          run: (tx, name) => tx.stream(name).head,
        }),
      },
      steps: { 'read a stream': step({ draw: (random) => random.pick(STREAMS), run: read }) },
      check() {
        for (const name of STREAMS)
          for (const store of world.stores)
            expectMatch('the head of a stream', store.stream(name).head, model.eventsOf(name).length);
      },
      async finish() {
        for (const name of STREAMS) await read(name);
      },
    };
  },
});
