/** The peers that are memoir in the default mode and in production mode. */
export const MEMOIRS: readonly string[] = ['memoir-default', 'memoir'];
export const MEMDB = 'go-memdb';
export const SQLITE = 'better-sqlite3';

const TITLES: Readonly<Record<string, string>> = {
  'memoir-default': 'default mode',
  memoir: 'production',
  'memoir-node': 'a node with a folder',
  [SQLITE]: 'SQLite',
};

/** The heading of a peer's column. */
export function peerTitle(peer: string): string {
  return TITLES[peer] ?? peer;
}
