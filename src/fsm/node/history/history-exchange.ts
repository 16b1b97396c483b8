// How a member reads a history from the leader: that of its folder, or one that it offers in its place.

import { MemoirError } from '../../../core/facade.js';
import type { HistoryPart, HistorySource } from '../../../store/facade.js';
import type { Offer } from '../leader/leadership.js';
import type { NodeHost } from '../node-host.js';
import { refused } from '../refusals.js';
import type { FolderListing, ListedHistory } from '../replication/cluster-snapshot.js';
import { askLeader } from '../requests/requests.js';

/** The most attempts at each request for a chunk. */
const ATTEMPTS = 5;

/** Identifies a history. It changes with the leader's process, and when its folder is swapped. */
type Source = string;

export interface HistoryRequests {
  readonly 'list-history': [{ readonly offer?: string }, { readonly source: Source; readonly listing: FolderListing }];
  readonly 'read-history': [{ readonly source: Source; readonly part: HistoryPart; readonly at: number }, Uint8Array];
}

/** @param offer the id of an offer; default: the leader's folder */
export async function leaderHistory(host: NodeHost, offer?: string): Promise<ListedHistory> {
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

export async function listHistory(host: NodeHost, id: string | undefined): Promise<HistoryRequests['list-history'][1]> {
  if (id === undefined) {
    await host.consensus.readBarrier();
    if (!host.folder.isCurrent || host.folder.isOfOtherLineage) throw refused('the leader has not caught up');
    return { source: folderSource(host), listing: await host.folder.list() };
  }
  const { history, lineage, head } = offerOf(host, id);
  return { source: id, listing: { ...(await history.list()), lineage, head, schema: undefined, erased: undefined } };
}

export async function serveHistory(host: NodeHost, request: HistoryRequests['read-history'][0]): Promise<Uint8Array> {
  const historyNow = (): HistorySource =>
    request.source === folderSource(host) ? host.log.source : offerOf(host, request.source).history;
  const bytes = await historyNow().read(request.part, request.at);
  // The files may have been replaced while they were read.
  historyNow();
  return bytes;
}

function folderSource({ process, log }: NodeHost): Source {
  return `${process} ${log.version}`;
}

function offerOf({ leadership }: NodeHost, id: string): Offer {
  const offer = leadership?.offer;
  if (offer?.id !== id) throw refused('the leader no longer has that history');
  return offer;
}
