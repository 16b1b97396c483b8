import type { ClientStatus } from './client-types.js';
import type { ClientReplica } from './local/replica.js';
import type { Receiver } from './network/receiver.js';
import { describe, type CommandQueue } from './queue/command-queue.js';
import type { Sender } from './queue/sender.js';

interface StatusParts {
  readonly queue: CommandQueue;
  readonly replica: ClientReplica;
  readonly sender: Sender;
  readonly receiver: Receiver;
}

export function statusOf(connection: ClientStatus['connection'], parts: StatusParts): ClientStatus {
  const { queue, replica, sender, receiver } = parts;
  const { problem, needs } = sender.loop.problem === undefined ? receiver.loop : sender.loop;
  const commands = queue.all;
  const { length } = commands;
  let waiting: ClientStatus['waiting'] | undefined;
  return {
    connection,
    position: replica.state?.position,
    // The list is built on demand, since thousands of commands may wait.
    get waiting() {
      return (waiting ??= Object.freeze(
        commands
          .slice(0, length)
          .filter((command) => queue.isUnanswered(command))
          .map((command) => describe(command, replica.needsServer(command))),
      ));
    },
    refused: queue.refused.list,
    problem,
    needs,
    ...(receiver.noStore !== undefined && { noStore: receiver.noStore }),
  };
}
