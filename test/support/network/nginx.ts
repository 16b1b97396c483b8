import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { onTestFinished, vi } from 'vitest';

import { freePorts } from '../databases/database-cluster.js';
import { testFolder } from '../folders/temporary-folders.js';
import { PATIENCE } from './board-checks.js';

/** Starts nginx until the end of the test. It passes `/api` on to a server, with its defaults. Returns that URL. */
export async function startNginx(target: string): Promise<string> {
  const dir = testFolder();
  // Another process can take the port first.
  for (let attempt = 0; attempt < 5; attempt++) {
    const port = (await freePorts(1))[0]!;
    writeFileSync(join(dir, 'nginx.conf'), configuration(port, target));
    const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` };
    const nginx = spawn('nginx', ['-p', dir, '-c', 'nginx.conf', '-e', 'stderr'], { env, stdio: 'inherit' });
    await once(nginx, 'spawn');
    const closed = once(nginx, 'close');
    onTestFinished(async () => void (nginx.kill('SIGKILL'), await closed));
    // It writes this file once it listens.
    await vi.waitUntil(() => nginx.exitCode !== null || existsSync(join(dir, 'nginx.pid')), PATIENCE);
    if (nginx.exitCode === null) return `http://127.0.0.1:${port}/api`;
  }
  throw new Error('nginx does not start');
}

/** One process, with all its files in one folder. Debian's configuration turns gzip on. */
function configuration(port: number, target: string): string {
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  return `
    daemon off;
    master_process off;
    pid nginx.pid;
    error_log stderr crit;
    events {}
    http {
      access_log off;
      ${folders.join(' ')}
      gzip on;
      server {
        listen 127.0.0.1:${port};
        location /api/ { proxy_pass ${target}/; }
      }
    }`;
}
