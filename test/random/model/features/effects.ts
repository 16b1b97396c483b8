// Each event of a committed batch is delivered, in the order of its stream, whatever the receiver has done before.
import { effects as defineEffects, MemoirError } from '../../../../src/entries/index.js';
import { isSameLog } from '../../../../src/log/lineage.js';
import { STORE_PARTS } from '../../../../src/store/store-reader.js';
import type { WritableStoreParts } from '../../../../src/store/writable-store.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync, signal, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import { goneTexts } from './erased-texts.js';
import { eventTypes } from './events.js';

/** A slow receiver answers with an error when it is set to something else. */
type Receiver = 'up' | 'down' | 'slow';

const FAILED = 'cannot send: ';

export const effects = feature({
  name: 'effects',
  kinds: WRITABLE,
  settings: (random) => ({ resumesLater: random.pick([false, true]) }),
  start(world, tookEffect, { resumesLater }) {
    const { model } = world;
    let [receiver, answer, erasures] = ['up' as Receiver, signal(), 0];
    let hasFailed = false;
    /** While the effect is paused: the log's lineage, and the keys that were due when it was restored. */
    let pause: { readonly lineage: string; readonly restored: ReadonlySet<string> } | undefined;
    const delivered = new Set<unknown>();
    const unchecked: { readonly data: Row; readonly erasures: number }[] = [];

    async function send({ data }: { data: Row }): Promise<void> {
      const copy = world.share(data, 'copy');
      if (receiver === 'up') return void unchecked.push({ data: copy, erasures });
      hasFailed = true;
      if (receiver === 'slow') await answer.promise;
      throw new Error(FAILED + String(copy['text']));
    }

    async function setReceiver(next: Receiver): Promise<void> {
      await endPause();
      receiver = next;
      answer.resolve();
      answer = signal();
      if (next === 'slow') return;
      // What was under way fails first.
      await world.settle();
      checkParked();
      if (next === 'down') return;
      for (const { key } of world.writer.effects.parked()) await world.writer.effects.retry(key);
    }

    /** Makes the due deliveries suspects, so that their attempts are marked in the log. None may be parked for that. */
    async function takeOver(): Promise<void> {
      await setReceiver('down');
      const { effects: processor } = (world.writer as unknown as { [STORE_PARTS](): WritableStoreParts })[
        STORE_PARTS
      ]();
      processor!.setActive(false);
      for (const { key } of world.writer.effects.parked()) await world.writer.effects.retry(key);
      receiver = 'up';
      processor!.setActive(true, true);
    }

    function checkDeliveries(): void {
      const all = model.events();
      for (const one of unchecked.splice(0)) {
        const event = all.find(({ data }) => data['no'] === one.data['no']);
        expectTrue('an event is delivered that was not committed', event !== undefined, one.data);
        if (one.erasures === erasures) expectMatch('a delivered event', one.data, event.data);
        const earlier = all
          .slice(0, all.indexOf(event))
          .filter(({ stream }) => stream !== undefined && stream === event.stream);
        expectTrue(
          'a delivery overtakes another',
          earlier.every(({ data }) => delivered.has(data['no'])),
          one.data,
        );
        delivered.add(one.data['no']);
        tookEffect();
      }
    }

    function checkAllDelivered(): void {
      const lost = model.events().filter(({ data }) => !delivered.has(data['no']));
      expectTrue('an event is never delivered', lost.length === 0, lost);
    }

    function checkParked(): void {
      for (const { event, parked } of world.share(world.writer.effects.parked(), 'copy')) {
        const { data } = model.events().find((one) => one.data['no'] === event.data['no'])!;
        expectMatch('a parked event', event.data, data);
        expectTrue('a delivery is parked without a crash', !parked!.error.includes('has crashed'), parked);
        const left = goneTexts(world).filter((text) => parked!.error.includes(text));
        expectTrue('the error of a parked event has an erased text', left.length === 0, left);
      }
    }

    /** After a restore, and in a store that starts from a snapshot, effects wait. */
    async function resume(): Promise<void> {
      const { effects: outbox, lineage } = world.writer;
      if (!resumesLater) return void (await attemptAsync(() => outbox.resume('mails', { from: 'earliest' })));
      if (world.writer.stats().effects[0]!.state !== 'waiting') pause = undefined;
      else if (pause === undefined || !isSameLog(pause.lineage, lineage))
        pause = { lineage, restored: new Set(outbox.due().map(({ key }) => key)) };
    }

    /** Only the deliveries from before the restore may be skipped. */
    async function endPause(): Promise<void> {
      if (pause === undefined) return;
      const { effects: outbox } = world.writer;
      for (const { key, event } of outbox.due()) if (pause.restored.has(key)) delivered.add(event.data['no']);
      pause = undefined;
      await outbox.resume('mails', { from: 'restore' });
    }

    return {
      needsEnvironment: true,
      options: () => ({
        events: eventTypes,
        effects: [defineEffects({ name: 'mails', events: eventTypes, on: { Noted: send }, retry: { times: 0 } })],
      }),
      steps: {
        'set the receiver': step({
          weight: 2,
          draw: (random) => random.pick<Receiver>(['up', 'down', 'slow']),
          run: setReceiver,
        }),
        'run the effect as after a crash': step({ weight: 2, run: takeOver }),
      },
      async settle() {
        if (receiver !== 'slow' && pause === undefined) await world.writer.effects.idle();
      },
      check() {
        checkDeliveries();
        checkParked();
      },
      async finish() {
        await setReceiver('up');
        await until('all events are delivered', () => world.writer.effects.due().length === 0);
        await world.check();
        checkAllDelivered();
      },
      onSlept() {
        checkDeliveries();
        if (!hasFailed && pause === undefined) checkAllDelivered();
      },
      onErased: () => void erasures++,
      onOpened: resume,
      onRestored: resume,
      onClosing() {
        if (receiver === 'slow') receiver = 'down';
        answer.resolve();
      },
      expectsError: (error) =>
        String(error).includes(FAILED) || (error instanceof MemoirError && /effect.*mails/.test(error.message)),
    };
  },
});
