import { join } from 'node:path';

import { deployedConfig, developmentConfig, type Config } from '../config.ts';

export interface NodeConfig extends Config {
  readonly id: string;
  /** The address of each member's Raft, by id. */
  readonly members: Readonly<Record<string, string>>;
  readonly adminPort: number;
  readonly tlsDir?: string;
}

export function nodeConfig(isDevelopment: boolean, env = process.env): NodeConfig {
  const base = isDevelopment ? developmentConfig(env) : deployedConfig(env);
  const { NODE_ID: id = '', MEMBERS = '', TLS_DIR, ADMIN_PORT = 9400 } = env;
  const members = Object.fromEntries(MEMBERS.split(',').map(parseMember));
  if (!Object.hasOwn(members, id)) throw new Error(`NODE_ID must be one of ${Object.keys(members).join(', ')}.`);
  const config = { ...base, id, members, adminPort: Number(ADMIN_PORT) };
  if (isDevelopment) return { ...config, dir: join(base.dir, id) };
  if (!TLS_DIR) throw new Error('Set TLS_DIR to a folder with the files from "npm run certificates".');
  return { ...config, tlsDir: TLS_DIR };
}

function parseMember(pair: string): [id: string, address: string] {
  const [, id, address] = /^([^=]+)=(\S+:\d+)$/.exec(pair.trim()) ?? [];
  if (!id || !address) throw new Error('MEMBERS must be "id=host:port,…".');
  return [id, address];
}
