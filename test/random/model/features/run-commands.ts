// `store.run` runs a script as a command. It commits like a transaction, and fails with the code of its error.
import * as t from 'io-ts';

import { commandOn, type RunMethod } from '../../../../src/entries/commands.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { step } from '../harness/part.js';
import type { Script } from '../harness/transactions.js';
import { drawScript } from './rows.js';

export const runCommands = feature({
  name: 'commands of a store',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { model, transactions } = world;
    const scripts: Script[] = [];
    const commands = { scripted: commandOn({})(t.number, (tx, n) => transactions.runCalls(tx as never, scripts[n]!)) };

    return {
      options: () => ({ commands }),
      steps: {
        'run a command': step({
          weight: 2,
          draw: (random) => drawScript(random, world),
          async run(script) {
            const store = world.writer as unknown as RunMethod<typeof commands>;
            const outcome = await store.run('scripted', scripts.push(script) - 1).then(
              async ({ value: result, offset }) => {
                const isOwn = offset > model.head && (await world.writer.batch(offset)).meta['command'] === 'scripted';
                return { value: { offset, result, ...(!isOwn && { appended: false as const }) } };
              },
              ({ code, message }: { code: string; message: string }) => ({ code, message }),
            );
            await world.catchUp();
            transactions.expectCommit(outcome, {
              now: world.time,
              meta: { actor: 'memoir.node', command: 'scripted' },
              body: (draft) => transactions.runCalls(draft.tx, script),
            });
            tookEffect();
          },
        }),
      },
    };
  },
});
