import { printable, type Terminal } from '../output/terminal.js';
import { withBucket } from './bucket.js';

/** Names the holder of a backup's claim. `takeOver` lets a manual claim lapse. */
export async function lockS3(terminal: Terminal, url: string, takeOver: boolean, json: boolean): Promise<void> {
  const claim = await withBucket(url, {}, ({ s3, store }) => s3.findClaim(store, takeOver));
  if (json) return terminal.write(`${JSON.stringify({ writer: claim && { holder: claim.holder }, takeOver })}\n`);
  if (claim === undefined) return terminal.write(`${url} is free\n`);
  const lapse = takeOver ? '; the next program takes over unless that one renews its claim' : '';
  return terminal.write(`${url} is claimed by ${printable(claim.holder)}${lapse}\n`);
}
