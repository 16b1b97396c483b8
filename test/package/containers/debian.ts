import { cpSync, existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { shell } from '../cluster/starter/project.js';

/** npm's default, with which `npm ci` needs only the tarballs from its cache. */
export const WITH_ADDRESSES = { npm_config_omit_lockfile_registry_resolved: 'false' };

/** Returns a script that fills a folder with Debian and this process's Node. npm installs only from /var/cache/npm. */
export function copyDebian(root: string): string {
  const { MEMOIR_DEBIAN } = process.env;
  if (!MEMOIR_DEBIAN) throw new Error('Run these tests with ".ci/run images systemd".');
  return `
    cp -a ${MEMOIR_DEBIAN}/. ${root}
    mkdir -p ${root}/usr/local/lib/node_modules
    cp -a ${dirname(process.execPath)}/{node,npm,npx} ${root}/usr/local/bin
    cp -a ${dirname(process.execPath)}/../lib/node_modules/npm ${root}/usr/local/lib/node_modules
    ln -s /usr/local/bin/node ${root}/usr/bin/node
    mkdir -p -m 1777 ${root}/var/cache/npm
    echo localhost > ${root}/etc/hostname
    echo 127.0.0.1 localhost > ${root}/etc/hosts
    printf '%s\\n' offline=true cache=/var/cache/npm > ${root}/usr/local/etc/npmrc`;
}

/** Copies the packages that a project has installed from npm's cache to a new one. The paths are those of cacache. */
export async function copyPackages(project: string, cache: string): Promise<void> {
  const source = (await shell('npm config get cache', project)).trim();
  const lock = readFileSync(join(project, 'package-lock.json'), 'utf8');
  for (const [digest] of lock.matchAll(/(?<="sha512-)[^"]+/g)) {
    const hex = Buffer.from(digest, 'base64').toString('hex');
    const path = join('_cacache/content-v2/sha512', hex.slice(0, 2), hex.slice(2, 4), hex.slice(4));
    if (existsSync(join(source, path))) cpSync(join(source, path), join(cache, path));
  }
}
