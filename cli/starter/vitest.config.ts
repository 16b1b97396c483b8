import { defineConfig } from 'vitest/config';

// Without this file, Vitest would use the configuration of the surrounding project.
export default defineConfig({ cacheDir: '../node_modules/.vite', test: { testTimeout: 60_000 } });
