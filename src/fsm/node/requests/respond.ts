// The leader's side of the requests.

import { MemoirError } from '../../../core/facade.js';
import { listHistory, serveHistory, type ExchangeHost } from '../history/history-exchange.js';
import { proposeDeletion, type RemovalsHost } from '../history/removals.js';
import type { Leadership } from '../leader/leadership.js';
import type { ClusterPositions } from '../member/cluster-positions.js';
import type { NodeState } from '../node-state.js';
import { isRefusal, refused } from '../refusals.js';
import { decodeMessage, encodeMessage } from '../replication/messages.js';
import type { Calls } from './calls.js';
import { operate, type OperationsHost } from './operations.js';
import { sentError, type AnyRequest, type Reply } from './requests.js';

type ResponseHost = ExchangeHost &
  OperationsHost &
  RemovalsHost &
  Pick<NodeState, 'halted' | 'isReadable' | 'state' | 'store'> & {
    readonly positions: Pick<ClusterPositions, 'propose'>;
    readonly calls: Pick<Calls, 'runForwarded'>;
    readonly leadership: Pick<Leadership, 'barrier' | 'isWritable' | 'notReady' | 'onReport'> | undefined;
  };

/** Implements `ConsensusListener.respond`. */
export async function respondTo(host: ResponseHost, bytes: Uint8Array): Promise<Uint8Array> {
  try {
    const { message, strings } = decodeMessage<AnyRequest>(bytes);
    const result = await resultOf(host, message, strings);
    return result instanceof Uint8Array ? encodeMessage({}, [result]) : encodeMessage({ result });
  } catch (error) {
    const code = error instanceof MemoirError ? error.code : isRefusal(error) ? 'LogRefused' : 'OutcomeUnknown';
    return encodeMessage({ error: sentError(error, code) } satisfies Reply);
  }
}

async function resultOf(host: ResponseHost, request: AnyRequest, strings: readonly Uint8Array[]): Promise<unknown> {
  const { leadership } = host;
  if (leadership === undefined) throw refused('the leader has changed');
  if (host.halted !== undefined && request.kind !== 'report') throw host.halted;
  switch (request.kind) {
    case 'report':
      return leadership.onReport(request);
    case 'read':
      await leadership.barrier();
      if (!host.isReadable) throw leadership.notReady();
      return host.state.entry;
    case 'calls':
      if (host.store === undefined || !leadership.isWritable) throw leadership.notReady();
      return await host.calls.runForwarded(request, strings);
    case 'list-history':
      return await listHistory(host, request.offer);
    case 'read-history':
      return await serveHistory(host, request);
    case 'delete-history':
      return await proposeDeletion(host, request);
    case 'positions':
      return await host.positions.propose(request);
    case 'operate':
      return await operate(host, request);
  }
}
