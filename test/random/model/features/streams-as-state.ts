// One of the two streams is part of the state: transactions can truncate it, and read it whatever retention drops.
import { decideOn, decider, forgetStream } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { statement } from '../harness/part.js';
import type { Event } from '../harness/store-types.js';
import { eventTypes, expectEvents } from './events.js';
import { withoutRecording } from '../../../../src/log/batches/command-record.js';

const STREAM = 'north-east';

/** Lists the numbers of the events, in a state that it modifies. The model folds the whole stream each time. */
export const listing = decider({
  initialState: (): unknown[] => [],
  evolve(numbers, { data }: { type: string; data: Event['data'] }) {
    numbers.push(data['no']);
    return numbers;
  },
  decide: () => [],
});

export const streamsAsState = feature({
  name: 'streams as state',
  start: (world, tookEffect) => ({
    options: () => ({ events: eventTypes, streamsAsState: ['north-'] }),
    statements: {
      'read the stream': statement({
        run(tx) {
          const numbers = Array.from(tx.stream(STREAM).read(), ({ data }) => data['no']);
          if (numbers.length > 0) tookEffect();
          return numbers;
        },
      }),
      'decide on the stream': statement({
        run: (tx) => decideOn(tx as never, STREAM, listing as never, undefined).state,
      }),
      'forget the stream': statement({ weight: 0.4, run: (tx) => forgetStream(tx as never, STREAM) }),
      'truncate the stream': statement({
        weight: 0.4,
        draw: (random) => random.below(3),
        run(tx, kept) {
          const stream = tx.stream(STREAM);
          if (kept === 0) stream.delete();
          else stream.truncate(Math.max(1, stream.head + 1 - kept));
        },
      }),
    },
    async check() {
      const { model } = world;
      const expected = model.streamOf(STREAM);
      for (const store of world.stores) {
        const stream = store.stream(STREAM);
        const found = world.share(await Array.fromAsync(stream.read()), 'copy');
        expectEvents(found, expected);
        expectMatch('the floor of a stream of the state', await stream.floor, model.last.starts[STREAM] ?? 1);
        // Also where the model allows any text, the copy in the state equals the event in the log.
        for (const [i, { offset, position }] of expected.entries()) {
          if (offset < world.oldestRetained(store)) continue;
          const { at, id, meta, events } = await store.batch(offset);
          const { type, data } = (events as readonly Event[]).find(
            (e) => e.stream === STREAM && e.position === position,
          )!;
          expectMatch('an event of the state', found[i], {
            offset,
            at,
            id,
            meta: withoutRecording(meta),
            type,
            data,
            position,
          });
        }
      }
    },
  }),
});
