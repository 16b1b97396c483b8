/** Throws if Node is too old for a peer. better-sqlite3 13 declares Node 22 in `engines`, and segfaults on 20. */
export function checkNodeFor(peer: string): void {
  if (peer === 'better-sqlite3' && Number.parseInt(process.versions.node, 10) < 22)
    throw new Error(`${peer} needs Node 22 or later, but this is ${process.version}`);
}
