// How a member reads a history from the leader: that of its folder, or one that it offers in its place.

import { MemoirError } from '../../../core/facade.js';
import type { HistoryPart, HistorySource } from '../../../store/facade.js';
import type { NodeState } from '../node-state.js';
import { refused } from '../refusals.js';
import type { FolderListing, ListedHistory } from '../replication/cluster-snapshot.js';
import type { HistoryEnd } from '../replication/messages.js';
import type { Source, HistoryRequests } from '../requests/request-types.js';
import { askLeader, type RequestHost } from '../requests/requests.js';

export type ExchangeHost = RequestHost &
  Pick<NodeState, 'consensus' | 'log' | 'process'> & {
    readonly folder: {
      readonly isCurrent: boolean;
      readonly isOfOtherLineage: boolean;
      list(): Promise<FolderListing>;
    };
    readonly leadership: { readonly offer: Offer | undefined } | undefined;
  };

/** A history that the members are to store, so that they can switch to it. */
export interface Offer extends HistoryEnd {
  readonly id: string;
  readonly history: HistorySource;
}

/** The most attempts at each request for a chunk. */
const ATTEMPTS = 5;

/** @param offer the id of an offer; default: the leader's folder */
export async function leaderHistory(host: ExchangeHost, offer?: string): Promise<ListedHistory> {
  const { source, listing } = await askLeader(host, 'list-history', offer === undefined ? {} : { offer });
  const read = async (part: HistoryPart, at: number, attempt = 1): Promise<Uint8Array> => {
    try {
      return await askLeader(host, 'read-history', { source, part, at });
    } catch (error) {
      // A lost request must not make a long copy begin again.
      const isLost = !(error instanceof MemoirError) || error.code === 'OutcomeUnknown';
      if (!isLost || attempt === ATTEMPTS) throw error;
      return await read(part, at, attempt + 1);
    }
  };
  return { listing, read };
}

export async function listHistory(
  host: ExchangeHost,
  id: string | undefined,
): Promise<HistoryRequests['list-history'][1]> {
  if (id === undefined) {
    await host.consensus.readBarrier();
    if (!host.folder.isCurrent || host.folder.isOfOtherLineage) throw refused('the leader has not caught up');
    return { source: folderSource(host), listing: await host.folder.list() };
  }
  const { history, lineage, head } = offerOf(host, id);
  return { source: id, listing: { ...(await history.list()), lineage, head, schema: undefined, erased: undefined } };
}

export async function serveHistory(
  host: ExchangeHost,
  request: HistoryRequests['read-history'][0],
): Promise<Uint8Array> {
  const historyNow = (): HistorySource =>
    request.source === folderSource(host) ? host.log.source : offerOf(host, request.source).history;
  const bytes = await historyNow().read(request.part, request.at);
  // The files may have been replaced while they were read.
  historyNow();
  return bytes;
}

function folderSource({ process, log }: ExchangeHost): Source {
  return `${process} ${log.version}`;
}

function offerOf({ leadership }: ExchangeHost, id: string): Offer {
  const offer = leadership?.offer;
  if (offer?.id !== id) throw refused('the leader no longer has that history');
  return offer;
}
