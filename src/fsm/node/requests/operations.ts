// The calls of an operator that any node passes to the leader's store.

import { copyPlain, MemoirError, plainToJson } from '../../../core/facade.js';
import { plainFromJson, type StoreEffects } from '../../../store/facade.js';
import type { NodeState } from '../node-state.js';
import type { RequestOptions } from '../node-types.js';
import { Deadline } from '../runtime.js';
import type { Operation } from './request-types.js';
import { insist, type RequestHost } from './requests.js';

export type OperationsHost = RequestHost &
  Pick<NodeState, 'leader' | 'openStore' | 'opened' | 'refusal' | 'runtime' | 'state' | 'sync' | 'until'>;

/** The leader's part. */
export async function operate(host: OperationsHost, operation: Operation): Promise<number> {
  const refusal = host.refusal();
  if (refusal !== undefined) throw refusal;
  const { store, parts } = host.openStore();
  if (operation.name === 'resume') await store.effects.resume(operation.effect, resumeOptions(operation.options));
  else if (operation.name !== 'confirm-environment') await store.effects[operation.name](operation.key);
  else if (operation.environment === parts.settings.environment) await store.confirmEnvironment();
  else throw new MemoirError('OptionInvalid', `the leader ${host.leader} has another environment than this node`);
  return host.state.entry;
}

function resumeOptions(text: string): Parameters<StoreEffects['resume']>[1] {
  return (plainFromJson(JSON.parse(text)) as { readonly options: never }).options;
}

/** Resolves when this node has applied what the leader has done. */
export async function operateOnLeader(host: OperationsHost, operation: Operation, options: RequestOptions = {}) {
  using deadline = new Deadline(host.runtime, options);
  const entry = await insist(host, deadline, 'nothing was changed', 'operate', operation);
  await host.until(() => host.state.entry >= entry, deadline).catch(() => undefined);
}

/** Implements `node.effects`. */
export function nodeEffects(host: OperationsHost): StoreEffects {
  const own = (): StoreEffects => {
    if (host.opened.parts.outbox !== undefined) return host.opened.store.effects;
    throw new MemoirError('OptionInvalid', 'the node has no effects: open it with { effects: [effects({ … })] }');
  };
  const onLeader = async (operation: Operation): Promise<void> => {
    own();
    await operateOnLeader(host, operation);
  };
  return {
    due: (effect) => own().due(effect),
    parked: (effect) => own().parked(effect),
    retry: (key) => onLeader({ name: 'retry', key }),
    skip: (key) => onLeader({ name: 'skip', key }),
    async resume(effect, options) {
      await onLeader({ name: 'resume', effect, options: plainToJson(copyPlain({ options }, 'OptionInvalid')) });
    },
    async idle() {
      const effects = own();
      await host.sync();
      await effects.idle();
    },
  };
}
