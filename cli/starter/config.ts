import { existsSync, realpathSync } from 'node:fs';
import { join, sep } from 'node:path';

export interface Config {
  /** False in development, true in production and staging. */
  readonly isDeployed: boolean;
  readonly environment: string;
  readonly dir: string;
  readonly host: string;
  readonly port: number;
  readonly secret: string;
  /** Bearer tokens, by user id. */
  readonly tokens: Readonly<Record<string, string>>;
  /** Names the deployed code and its settings: see code-version.ts. */
  readonly codeVersion?: string | undefined;
}

const DEVELOPMENT_DIR = join(import.meta.dirname, 'data');

/** Ignores DATA_DIR and HOST, so that development neither touches deployed data nor exposes its well-known tokens. */
export function developmentConfig(env = process.env): Config {
  if (env['NODE_ENV'] === 'production' || (env['APP_ENV'] ?? 'development') !== 'development')
    throw new Error('This script is only for development, but NODE_ENV or APP_ENV names another environment.');
  return {
    isDeployed: false,
    environment: 'development',
    dir: DEVELOPMENT_DIR,
    host: '127.0.0.1',
    port: Number(env['PORT'] ?? 3000),
    secret: 'this secret is only for development',
    tokens: { ada: 'ada', bob: 'bob' },
  };
}

/** For production and staging. A missing variable is an error: nothing falls back to a development value. */
export function deployedConfig(env = process.env): Config {
  const { APP_ENV, DATA_DIR, MEMOIR_SECRET, API_TOKENS, HOST = '0.0.0.0', PORT = 3000 } = env;
  if (!APP_ENV || !DATA_DIR || !MEMOIR_SECRET || !API_TOKENS)
    throw new Error('Set APP_ENV, DATA_DIR, MEMOIR_SECRET and API_TOKENS. For development, use "npm run dev".');
  if (!existsSync(DATA_DIR))
    throw new Error(`DATA_DIR does not exist: mount a volume at ${DATA_DIR}, restore a backup into it, or create it.`);
  const dir = realpathSync.native(DATA_DIR);
  if (existsSync(DEVELOPMENT_DIR) && (dir + sep).startsWith(realpathSync.native(DEVELOPMENT_DIR) + sep))
    throw new Error(`DATA_DIR must be outside ${DEVELOPMENT_DIR}, which holds disposable development data.`);
  return {
    isDeployed: true,
    environment: APP_ENV,
    dir,
    host: HOST,
    port: Number(PORT),
    secret: MEMOIR_SECRET,
    tokens: parseTokens(API_TOKENS),
  };
}

function parseTokens(list: string): Config['tokens'] {
  const pairs = list.split(',').map(parseToken);
  const tokens = Object.fromEntries(pairs);
  const distinct = new Set(Object.values(tokens));
  if (distinct.size < pairs.length) throw new Error('API_TOKENS must have each user and each token only once.');
  return tokens;
}

function parseToken(pair: string): [user: string, token: string] {
  const [, user, token] = /^([^:]+):(\S{32,})$/.exec(pair.trim()) ?? [];
  if (!user || !token) throw new Error('API_TOKENS must be "user:token,…", with tokens of at least 32 characters.');
  return [user, token];
}
