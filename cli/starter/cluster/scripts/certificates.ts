// Issues the certificate that the nodes share, for a year. The first run also creates the cluster's own authority.
// Arguments name further hosts or IP addresses, which renewals keep. Needs OpenSSL 3.
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { chmodSync, copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';

const hosts = ['tasks-0', 'tasks-1', 'tasks-2'].flatMap((id) => [id, `${id}.tasks-raft`]); // Compose, and Kubernetes
const names = [...hosts, ...process.argv.slice(2)].map((host) => `${isIP(host) ? 'IP' : 'DNS'}:${host}`);
const dir = join(import.meta.dirname, '../tls');

function issue(name: string, options: string, extensions: readonly string[] = []): void {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout ${name}.key`;
  const args = `req -x509 ${key} -out ${name}.crt ${options}`.split(' ');
  execFileSync('openssl', [...args, ...extensions.flatMap((one) => ['-addext', one])], { stdio: 'pipe' });
}

function existingNames(): string[] {
  if (!existsSync('node/tls.crt')) return [];
  const { subjectAltName } = new X509Certificate(readFileSync('node/tls.crt'));
  return subjectAltName?.replaceAll('IP Address:', 'IP:').split(', ') ?? [];
}

process.umask(0o077);
mkdirSync(join(dir, 'node'), { recursive: true });
process.chdir(dir);
if (!existsSync('ca.crt')) issue('ca', '-subj /CN=tasks-authority -days 3650');
issue('node/tls', '-subj /CN=tasks -days 365 -CA ca.crt -CAkey ca.key', [
  'basicConstraints=critical,CA:FALSE',
  'extendedKeyUsage=serverAuth,clientAuth',
  `subjectAltName=${[...new Set([...existingNames(), ...names])].join(',')}`,
]);
copyFileSync('ca.crt', 'node/ca.crt');
// Compose mounts each file with its mode, and the container runs as another user. Here, the folder keeps them private.
for (const name of readdirSync('node')) chmodSync(join('node', name), 0o644);
console.log(`Give the nodes the files in ${join(dir, 'node')}. To renew them, you need ca.crt and ca.key in ${dir}.`);
