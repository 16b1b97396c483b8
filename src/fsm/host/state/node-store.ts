import { MemoirError, type Tables } from '../../../core/facade.js';
import {
  ACTIVE_STORE,
  CONSUMER_ADMIN,
  IS_PAUSED,
  REGISTRY,
  type OpenFolder,
  type Projection,
  type ReadableStore,
} from '../../../store/facade.js';
import { ReadRefusals } from '../releases/inactive-reads.js';
import { inactiveStore } from '../releases/inactive-store.js';
import type { NodeRelease, Releases } from '../releases/releases.js';
import { resumingProjection } from '../resuming/projection.js';
import { resumingStore } from '../resuming/resuming-store.js';
import { StoreSwitch, type Generation } from '../resuming/store-switch.js';
import type { ClusterSubscriptions } from '../subscriptions/cluster-subscriptions.js';
import type { NodeMachine, NodeMachines } from './node-machines.js';

type Subscriptions = Pick<ClusterSubscriptions, 'has' | 'claim' | 'edit'>;
type Named = { readonly name?: unknown } | undefined;

/** `node.store` and `node.previous.store`. Each refuses what differs in the active release. */
export function nodeStores(
  machines: NodeMachines,
  shared: Subscriptions,
  isPaused: (wake: () => void) => boolean,
  releases: Releases,
): { readonly newest: ReadableStore<Tables>; readonly previous?: ReadableStore<Tables> } {
  const { newest, previous } = releases;
  const storeOf = (release?: NodeRelease): ReadableStore<Tables> =>
    nodeStore(machines, shared, isPaused, newest.encoder.setup.hosted, (machine) => {
      const refusals = release && ReadRefusals.of(releases, machine, release);
      return refusals === undefined ? machine.fsm.store : inactiveStore(machine.fsm.store, refusals);
    });
  if (previous === undefined) return { newest: storeOf() };
  return {
    newest: Object.defineProperty(storeOf(newest), ACTIVE_STORE, { value: storeOf() }),
    previous: storeOf(previous),
  };
}

/**
 * The store of a node: it reads the store of the current machine, and its streams continue when another machine
 * replaces that one. Call it while the current machine is open.
 *
 * @param isPaused whether subscriptions with `name` or `after` must deliver nothing
 * @param newest the newest release. It checks each subscription early, so that its activation does not end one.
 */
export function nodeStore(
  machines: Pick<NodeMachines, 'current' | 'replacements'>,
  shared: Subscriptions,
  isPaused: (wake: () => void) => boolean = () => false,
  newest?: { checkSubscription(options: object): void },
  storeOf = (machine: NodeMachine): ReadableStore<Tables> => machine.fsm.store,
): ReadableStore<Tables> {
  const generationOf = (machine: NodeMachine): Generation => ({ store: storeOf(machine), retired: machine.closing });
  const stores = new StoreSwitch(generationOf(machines.current));
  machines.replacements.subscribe({
    next: (machine) => stores.replace(generationOf(machine)),
    complete: () => stores.end(),
  });
  const store = resumingStore(stores, {
    consumers: () => (stores.current.store as { consumers?(): unknown }).consumers?.() ?? [],
    async removeConsumer(name: string): Promise<void> {
      await stores.settled();
      await (shared.has(name) ? shared.edit(name, () => 'remove') : folderOf(machines.current).consumers.remove(name));
    },
    [CONSUMER_ADMIN]: () => adminOf(folderOf(machines.current), shared),
    project: (projection: Projection, options?: object) => resumingProjection(stores, projection, options),
  });
  const { changes } = store as unknown as Record<'changes', (options?: object) => unknown>;
  return Object.assign(store, {
    changes(options: Named) {
      newest?.checkSubscription({ ...options });
      const isDurable = options?.name !== undefined || 'after' in { ...options };
      if (!isDurable) return changes(options);
      return changes({ ...options, [IS_PAUSED]: isPaused, ...(shared.has(options?.name) && { [REGISTRY]: shared }) });
    },
  });
}

function adminOf(folder: OpenFolder, shared: Subscriptions) {
  const { consumers } = folder;
  return folder.adminOf({
    read: () => consumers.read(),
    edit: (name, edit) => (shared.has(name) ? shared : consumers).edit(name, edit),
  });
}

function folderOf({ folder }: NodeMachine): OpenFolder {
  if (folder === undefined) throw new MemoirError('OptionInvalid', 'only a node with `log` has consumers');
  return folder;
}
