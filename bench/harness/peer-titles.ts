export const MEMOIR = 'memoir';
export const MEMDB = 'go-memdb';
export const SQLITE = 'better-sqlite3';
export const UPSERTS = 'sqlite-upserts';
export const EMMETT = 'emmett';
/** The other ways to replay events: into a `Map`, and twice into an indexed table. */
export const REPLAY_PEERS: readonly string[] = [SQLITE, UPSERTS, EMMETT];

const TITLES: Readonly<Record<string, string>> = {
  [SQLITE]: 'SQLite',
  [UPSERTS]: 'upserts',
  [EMMETT]: 'Emmett',
};

/** The heading of a peer's column. */
export function peerTitle(peer: string): string {
  return TITLES[peer] ?? peer;
}
