// Whatever a store retains, it has all events of these streams that were not truncated, as its log has them.
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { attempt } from '../harness/outcome.js';
import { statement } from '../harness/part.js';
import type { Event, Store } from '../harness/store-types.js';
import { eventTypes } from './events.js';
import { TEXTS } from './rows.js';

const LEDGERS = ['ledger-1', 'ledger-12'];

const contentOf = ({ data, position }: Event) => ({ data, position });

export const streamsAsState = feature({
  name: 'streams as state',
  start(world, tookEffect) {
    const { model } = world;
    let drawn = 0;

    function checkStream(store: Store, name: string): void {
      const stream = store.stream(name);
      const start = model.last.starts?.[name] ?? 1;
      const all = model.events().filter((event) => event.stream === name);
      const kept = all.slice(start - 1);
      const found = world.share([...stream.read()]);
      expectMatch('the bounds of a stream of the state', [stream.floor, stream.head], [start, all.length]);
      expectMatch('the events of a stream of the state', found.map(contentOf), kept.map(contentOf));
      for (const [i, { offset, position }] of kept.entries()) {
        if (offset < store.floor) continue;
        const { at, id, meta, events } = store.batch(offset);
        const { type, data } = (events as readonly Event[]).find(
          (one) => one.stream === name && one.position === position,
        )!;
        expectMatch('an event of the state', found[i], { offset, at, id, meta, type, data, position });
      }
      if (start > 1)
        expectMatch(
          'reading truncated events',
          attempt(() => stream.read({ from: start - 1 })).code,
          'OffsetCompacted',
        );
    }

    return {
      options: () => ({ events: eventTypes, streamsAsState: ['ledger-'] }),
      statements: {
        'emit into the state': statement({
          weight: 3,
          draw: (random) => ({
            // The numbers of other events are positive.
            data: { no: --drawn, text: random.pick(TEXTS), amount: random.between(1, 6) },
            stream: random.pick(LEDGERS),
          }),
          run(tx, { data, stream }) {
            const passed = { ...data };
            tx.emit('Noted', passed, { stream });
            world.share(passed, 'argument');
            tookEffect();
          },
        }),
        'read a stream of the state': statement({
          draw: (random) => random.pick(LEDGERS),
          run: (tx, name) => Array.from(tx.stream(name).read(), ({ data, position }) => [position, data['no']]),
        }),
        'truncate a stream': statement({
          weight: 1.5,
          draw: (random) => ({ name: random.pick(LEDGERS), left: random.below(3) }),
          run(tx, { name, left }) {
            const stream = tx.stream(name);
            stream.truncate(Math.max(1, stream.head + 1 - left));
          },
        }),
      },
      check() {
        for (const store of world.stores) for (const name of LEDGERS) checkStream(store, name);
      },
    };
  },
});
