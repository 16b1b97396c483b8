import { MODE_TITLES } from '../harness/mode.js';

/** The peers that are memoir in production mode and in the default mode. */
export const MEMOIRS: readonly string[] = ['memoir', 'memoir-default'];

const TITLES: Readonly<Record<string, string>> = {
  memoir: MODE_TITLES.production,
  'memoir-default': MODE_TITLES.development,
  'memoir-sync': 'production, `sync: true`',
  'native-map': '`Map`',
  'tanstack-db': 'TanStack DB',
  plain: 'JSON lines',
  lokijs: 'LokiJS',
};

/** The heading of a peer's column. */
export function peerTitle(peer: string): string {
  return TITLES[peer] ?? peer;
}
