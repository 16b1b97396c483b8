import type { Tables } from '../../core/facade.js';
import type { EncodedCall } from '../../commands/command-runner.js';
import type { Call } from '../../commands/run-once.js';
import type { ReadableStore } from '../../store/facade.js';
import type { NodeHost } from './node-host.js';
import type { BuiltInInput, CallOutcome, CheckedInput } from './requests/calls.js';
import { runOnLeader } from './requests/run-command.js';
import type { Deadlines } from './runtime.js';
import type { NodeStatus } from './status-types.js';

/** The key of the `NodeInternals` of a node. */
export const NODE = Symbol.for('memoir.node');

/** What `serve` needs of a node. */
export interface NodeInternals {
  readonly store: ReadableStore<Tables>;
  /** The option of that name. */
  readonly record: unknown;
  hasCommand(name: string): boolean;
  /** `isReadable` is false while the data lack an upgrade of this release. */
  condition(): { readonly state: NodeStatus['state']; readonly halt: Error | undefined; readonly isReadable: boolean };
  /** Resolves when the node has caught up once, has stopped, or after the default timeout. */
  readonly whenStarted: () => Promise<void>;
  sync(): Promise<void>;
  /** @throws (rejects) `LogRefused` if the call was not run; `OutcomeUnknown` if it may have been */
  runCall(name: string, call: Call, input: CheckedInput): Promise<CallOutcome>;
  runBuiltIn(name: string, call: Call, input: BuiltInInput): Promise<CallOutcome>;
}

export function nodeInternals(host: NodeHost, deadlines: Deadlines): NodeInternals {
  const { parts, store } = host.opened;
  const run = async (encode: () => EncodedCall): Promise<CallOutcome> => {
    using deadline = deadlines.start({});
    return await runOnLeader(host, encode(), deadline);
  };
  return {
    store,
    record: host.settings.definitions.record,
    hasCommand: (name) => parts.settings.commands.has(name),
    condition: () => ({ state: host.health.state, halt: host.halted, isReadable: !host.opened.needsUpgrade }),
    async whenStarted() {
      if (host.freshness.hasStarted) return;
      using deadline = deadlines.start({});
      await host.whenStarted(deadline);
    },
    sync: host.sync,
    runCall: (name, call, input) => run(() => host.calls.encodeChecked(name, call, input)),
    runBuiltIn: (name, call, input) => run(() => host.calls.encodeBuiltIn(name, call, input)),
  };
}
