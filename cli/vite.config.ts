import { defineConfig } from 'vite';

// The bundle has all dependencies of the command line, so that the package `memoir` needs none of them. It imports
// memoir itself by name, which Node resolves to the package around the files.
export default defineConfig({
  build: {
    ssr: 'src/memoir.ts',
    outDir: '../dist/cli',
    emptyOutDir: true,
    target: 'node20',
    minify: false,
    license: { fileName: 'licenses.md' },
    rolldownOptions: { external: /^memoir(\/|$)/, output: { chunkFileNames: '[name]-[hash].js' } },
  },
  ssr: { noExternal: true },
  logLevel: 'warn',
});
