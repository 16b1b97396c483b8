// `runServer` handles signals, health checks, deploys and the exit: see node_modules/memoir/docs/operate/go-live.md.
// Add routes in routes.ts, effects in schema.ts, and subscriptions in subscriptions.ts.
import { runServer } from 'memoir/server/node';

import { onError, openApp } from './app.ts';
import { logWithBackup } from './backup.ts';
import { withCodeVersion } from './code-version.ts';
import { deployedConfig, developmentConfig } from './config.ts';
import { createRoutes } from './routes.ts';
import { startSubscriptions } from './subscriptions.ts';

process.umask(0o077); // only this user can read the data
const config = withCodeVersion(process.argv.includes('--dev') ? developmentConfig() : deployedConfig());

// Connect to other services here, where a hang does not disturb the release that is serving.

await runServer({
  dir: config.dir,
  host: config.host,
  port: config.port,
  onError,
  backup: (options) => logWithBackup(config, options),
  async open({ log, standby }) {
    const app = await openApp(config, log, standby);
    // In a deploy, requests wait from here until this function returns.
    startSubscriptions(app);
    return { ...app, routes: createRoutes(app) };
  },
});
