import { defineConfig } from 'vite';

// File names stay the same, so that a change of the sources is a change of the same built files. The addresses are relative: the
// admin endpoint may be behind another path.
export default defineConfig({
  base: './',
  build: {
    target: 'es2022',
    assetsInlineLimit: 0,
    modulePreload: false,
    rollupOptions: {
      output: { entryFileNames: 'dashboard/[name].js', assetFileNames: 'dashboard/[name][extname]' },
    },
  },
});
