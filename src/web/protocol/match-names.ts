/** The tables of one side, or the fields of an object, each with its former names. */
export type Names = ReadonlyMap<string, readonly string[]>;

export interface Matched {
  /** The server's name for each name of the client that has exactly one. */
  readonly serverNames: Map<string, string>;
  /** The client's names that match several server names, or match the same one as another client name. */
  readonly ambiguous: readonly string[];
}

/** Matches the client's names to the server's, across renames. Either side can be the older release. */
export function matchNames(client: Names, server: Names): Matched {
  const pairs: { readonly ofClient: string; readonly ofServer: string }[] = [];
  // A side that has the new name knows of the rename, so the old name means something else there.
  for (const [ofServer, formerNames] of server) {
    const candidates = client.has(ofServer) ? [ofServer] : new Set(formerNames);
    for (const ofClient of candidates) if (client.has(ofClient)) pairs.push({ ofClient, ofServer });
  }
  for (const [ofClient, formerNames] of client) {
    if (server.has(ofClient)) continue;
    for (const ofServer of new Set(formerNames)) {
      const isPaired = !client.has(ofServer) && server.get(ofServer)?.includes(ofClient) === true;
      if (server.has(ofServer) && !isPaired) pairs.push({ ofClient, ofServer });
    }
  }
  const repeatedOfClient = repeated(pairs.map(({ ofClient }) => ofClient));
  const repeatedOfServer = repeated(pairs.map(({ ofServer }) => ofServer));
  const serverNames = new Map<string, string>();
  const ambiguous: string[] = [];
  for (const { ofClient, ofServer } of pairs) {
    if (repeatedOfClient.has(ofClient) || repeatedOfServer.has(ofServer)) ambiguous.push(ofClient);
    else serverNames.set(ofClient, ofServer);
  }
  return { serverNames, ambiguous };
}

function repeated(names: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const again = new Set<string>();
  for (const name of names) (seen.has(name) ? again : seen).add(name);
  return again;
}
