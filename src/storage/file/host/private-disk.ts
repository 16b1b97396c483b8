import { PRIVATE_MODE } from '../../../log/stored/private-folders.js';
import { forwardingDisk, type Disk } from './disk.js';
import type { Host } from './host.js';
import { nodeHost } from './node-host.js';

/** A disk whose new folders only this user can open. */
export function privateDisk(disk: Disk): Disk {
  return { ...forwardingDisk(disk), makeDir: (path) => disk.makeDir(path, PRIVATE_MODE) };
}

/** The real host, for a value of the option `privateFolders`. */
export function hostFor(privateFolders = false): Host {
  const host = nodeHost();
  return privateFolders ? { ...host, disk: privateDisk(host.disk) } : host;
}

/** Returns a plan's `MAKE_PRIVATE` method, which replaces the disk of its host unless the plan has the option. */
export function privacySwitch(host: { disk: Disk }, privateFolders: boolean | undefined): () => void {
  let isDecided = privateFolders !== undefined;
  return () => {
    if (!isDecided) host.disk = privateDisk(host.disk);
    isDecided = true;
  };
}
