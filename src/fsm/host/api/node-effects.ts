import { MemoirError } from '../../../core/facade.js';
import type { StoreEffects } from '../../../store/facade.js';
import type { Host } from '../host.js';
import { Deadline } from '../runtime.js';

/** Implements `node.effects`, with the outbox of whichever machine the node has. */
export function nodeEffects(host: Host): StoreEffects {
  const { machines, releases, runtime } = host;
  const hasEffects = releases.all.some(({ encoder }) => encoder.setup.effects !== undefined);
  const control = (): StoreEffects | undefined => {
    if (hasEffects) return machines.current.fsm.setup.effects?.control;
    throw new MemoirError('OptionInvalid', 'the node has no effects: open it with { effects: [effects({ … })] }');
  };
  /** Catches up with the leader first, because the caller may have seen a delivery on another node. */
  const upToDate = async (): Promise<StoreEffects | undefined> => {
    using deadline = new Deadline(runtime);
    await host.reads.catchUp(deadline, 'the outbox cannot be read');
    return control();
  };
  const changeable = async (): Promise<StoreEffects> => {
    const found = await upToDate();
    if (found !== undefined) return found;
    throw new MemoirError('LogRefused', 'the active release has no effects', { reason: 'ReleaseInactive' });
  };
  const idle = async (): Promise<void> => {
    const found = await upToDate();
    const { retired } = machines.current;
    await found?.idle().catch((error: unknown) => (retired.aborted ? idle() : Promise.reject(error)));
  };
  return {
    due: (effect) => control()?.due(effect) ?? [],
    parked: (effect) => control()?.parked(effect) ?? [],
    retry: async (key) => (await changeable()).retry(key),
    skip: async (key) => (await changeable()).skip(key),
    resume: async (effect, options) => (await changeable()).resume(effect, options),
    idle,
  };
}
