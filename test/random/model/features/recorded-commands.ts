// A server records a command that declares personal fields, leaves one out, and changes its input. The user has a text,
// which an erasure must search. With this feature, the servers of 'served commands' record, too.
import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { recordedCommand } from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { poster } from '../../../support/servers/served-bank.js';
import { feature } from '../harness/feature.js';
import { ERASABLE } from '../harness/kinds.js';
import { anyOf, expectMatch } from '../harness/match.js';
import { step } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import { drawKey, TEXTS } from './rows.js';

const Visit = t.intersection([
  t.strict({ person: t.string, miles: t.number, age: t.number, isRejected: t.boolean }),
  t.partial({ pin: t.number }),
]);

const visit = commandOn({})(
  Visit,
  (_tx, input) => {
    input.age++;
    if (input.isRejected) throw new Rejection('Planned', 'as planned');
  },
  {
    allow: true,
    omit: ['pin'],
    personal: { table: 'people', key: 'person', fields: { miles: 0, age: 0 }, from: { miles: 'city' } },
  },
);

export const recordedCommands = feature({
  name: 'recorded commands',
  kinds: ERASABLE,
  start(world, tookEffect) {
    const { model, transactions } = world;
    const sent = new Map<unknown, { input: Row; note: string; incomplete: string | undefined }>();

    async function send(input: t.TypeOf<typeof Visit>, note: string): Promise<void> {
      const id = `visit${sent.size}`;
      const authenticate = () => ({ user: { id: 'visitor', note } });
      const options = { commands: { visit }, authenticate, record: { user: ['note'] } };
      const handler = serve(world.writer as never, options as never);
      const { body } = await poster(handler)({ commands: [{ id, name: 'visit', input }] });
      handler.close();
      await world.catchUp();
      const { pin, ...recorded } = input;
      sent.set(id, { input: recorded, note, incomplete: pin === undefined ? undefined : 'omitted' });
      const meta = input.isRejected ? { code: 'Planned', outcome: 'rejected' } : { actor: 'visitor' };
      transactions.expectCommit(
        { value: { offset: body.outcomes[0].position.offset } },
        { now: world.time, meta: { ...meta, command: 'visit' }, outcome: { id, note }, body: () => undefined },
      );
      tookEffect();
    }

    return {
      commands: { visit },
      options: (tables) => ({ tables: { ...tables, ...sessionTables() } }),
      steps: {
        'send a recorded command': step({
          weight: 2,
          draw: (random) => ({
            person: drawKey(random, world, 'people'),
            note: random.pick(TEXTS),
            isRejected: random.bool(0.3),
            ...(random.bool(0.3) && { pin: 1234 }),
          }),
          run: ({ note, ...input }) => send({ ...input, miles: 5, age: 36 }, note),
        }),
      },
      stored: () => Array.from(sent.values(), ({ input }) => input['person']),
      eraseDeclared({ table, key, fields }) {
        if (table !== 'people' || (fields !== undefined && !('city' in fields))) return;
        for (const one of sent.values()) {
          if (one.input['person'] !== key) continue;
          one.input = { ...one.input, miles: 0, ...(fields === undefined && { age: 0, person: 'erased' }) };
          one.incomplete = 'erased';
        }
      },
      async check() {
        for (const store of new Set([world.writer, world.reader])) {
          for (let offset = store.retainedFrom; offset <= store.head; offset++) {
            const outcome = model.entries[offset]?.outcome;
            const one = sent.get(outcome?.['id']);
            if (one === undefined) continue;
            const { input, user, incomplete } = recordedCommand(await store.batch(offset))!;
            // An erasure may have changed the rest of the batch, which can delete expired rows.
            const isErasedLater = model.entries.slice(offset).some(({ erased }) => erased !== undefined);
            const unchanged = isErasedLater ? anyOf(one.incomplete, 'erased') : one.incomplete;
            expectMatch(
              'a recorded command',
              { input, note: user['note'], incomplete },
              {
                input: one.input,
                note: outcome!['note'],
                incomplete: user['note'] === one.note ? unchanged : 'erased',
              },
            );
          }
        }
      },
    };
  },
});
